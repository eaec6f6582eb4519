//! What is refused in `[boot]`, and what `check-config` warns of.

use std::{fs, path::Path};

use controller::{Checked, Config, check_config};

use super::{boot_table, write_files};
use crate::support::{config, refused};

#[test]
fn invalid_settings_are_named() {
    const TLS: &str = "[tls]\ncert = 'a'\nkey = 'b'\n";
    let with_url = |url: &str| format!("[boot]\nurl = '{url}'\ndirectory = 'boot'\nexternal_dpu_install = true");
    for (text, error) in [
        (with_url("10.0.0.1:8080"), "expected a URL like"),
        (with_url("tftp://boot"), "neither http nor https"),
        (with_url("https://boot"), "boot.url: has to begin with http://"),
        (with_url("http://boot/path"), "more than a host and a port"),
        (with_url("http://user@boot"), "more than a host and a port"),
        (with_url("http://0.0.0.0:8080"), "no client can connect"),
        (with_url("http://a$b"), "no client can connect"),
        (boot_table("restart_grace_secs = 4000"), "boot.restart_grace_secs: 4000 is not within"),
        (boot_table(TLS), "boot.ca: is missing"),
        (boot_table(&format!("{TLS}client_ca = 'c'")), "[boot] needs [issuer]"),
        (boot_table(&format!("ca = 'c'\ncontroller_url = 'http://c'\n{TLS}")), "boot.controller_url: has to begin"),
        ("site.boot_service = true".to_owned(), "is set by the table [boot], which is missing"),
    ] {
        let message = Config::parse("c", &text).unwrap_err().to_string();
        assert!(message.contains(error), "{text}: {message}");
    }
    let config = Config::parse("c", &with_url("HTTP://[2001:DB8::1]:8080/")).unwrap();
    assert!(config.site.boot_service && !Config::default().site.boot_service);
    assert_eq!(config.boot.unwrap().url.to_string(), "http://[2001:db8::1]:8080");
}

/// What the check says about `[boot]`.
async fn checked(dir: &Path, settings: &str) -> String {
    findings(dir, &config(dir, &boot_table(&format!("listen = '127.0.0.1:0'\n{settings}")))).await
}

async fn findings(dir: &Path, config: &Config) -> String {
    let of_boot = check_config(config).await.into_iter().filter(|(part, _)| part.starts_with("boot"));
    let lines = of_boot.map(|(_, checked)| match checked {
        Checked::Wrong(error) => format!("error: {error}\n"),
        Checked::Warning(warning) => format!("warning: {warning}\n"),
        Checked::Fine(_) | Checked::Skipped(_) => String::new(),
    });
    lines.collect::<String>().replace(&format!("{}/", dir.display()), "")
}

/// Files of the right formats for `[dpu_install]`.
const DPU_FILES: [(&str, &str); 5] =
    [("bfb", "Bf"), ("tar", "x"), ("zip", "PK"), ("deb", "!<arch>\n"), ("agent", "controller = 'http://c'")];

/// A configuration with `[dpu_install]`, and its files. Its directory of templates is empty.
fn installing_dpus(dir: &Path) -> Config {
    write_files(dir);
    fs::create_dir(dir.join("own")).unwrap();
    for (name, content) in DPU_FILES {
        fs::write(dir.join(name), content).unwrap();
    }
    let text = "metrics_listen = '127.0.0.1:18090'\n\
        [boot]\nlisten = '127.0.0.1:18090'\nurl = 'http://127.0.0.1:18091'\ndirectory = 'boot'\n\
        [dpu_install]\nbundle = 'bfb'\nhbn_image = 'tar'\nhbn_configs = 'zip'\nagent_package = 'deb'\nagent_config = 'agent'\n\
        templates = 'own'";
    fs::write(dir.join("controller.toml"), text).unwrap();
    Config::read(&dir.join("controller.toml")).unwrap()
}

#[tokio::test]
async fn the_check_names_misspelt_and_invalid_templates_of_the_dpus_installation() {
    let home = testbed::test_dir();
    let (dir, config) = (home.path(), installing_dpus(home.path()));
    let endless = "{% for a in range(9999) %}{% for b in range(9999) %}{% endfor %}{% endfor %}";
    let ignoring = "warning: dpu_install.templates: ignoring template";
    for (name, template, start, end) in [
        ("bf.cgf.j2", "{% if", ignoring, "did you mean `bf.cfg.j2`?"),
        ("dpu_install.sh", "", ignoring, "did you mean `dpu-install.sh`?"),
        ("bf.cfg.j2", "{{ token }}{{ tokn }}", "error: ", "`tokn` is undefined (in bf.cfg.j2:1)"),
        ("bf.cfg.j2", endless, "error: ", "ran out of fuel (in bf.cfg.j2:1)"),
    ] {
        fs::write(dir.join("own").join(name), template).unwrap();
        let text = findings(dir, &config).await;
        assert!(text.lines().any(|line| line.starts_with(start) && line.ends_with(end)), "{text}");
        assert_eq!(text.contains("error: [boot]"), start != ignoring, "{text}");
        fs::remove_file(dir.join("own").join(name)).unwrap();
    }
    fs::write(dir.join("own/.bf.cfg.j2.swp"), "").unwrap();
    fs::write(dir.join("own/dpu-install.sh"), "echo {{ not a template").unwrap();
    let text = findings(dir, &config).await;
    assert!(!text.contains("template"), "{text}");
}

#[tokio::test]
async fn the_check_names_files_that_cannot_install_a_dpu() {
    let home = testbed::test_dir();
    let (dir, config, right) = (home.path(), installing_dpus(home.path()), DPU_FILES);
    for (wrong, expected) in [
        (("bfb", "<!DOCTYPE html>"), "bfb: it is a web page"),
        (("tar", ""), "tar: it is empty"),
        (("zip", "text"), "zip: it is not a zip archive"),
        (("deb", "PK"), "deb: it is not a Debian package"),
        (right[0], "boot.url names port 18091, and boot.listen port 18090"),
        (right[0], "`metrics_listen` has that port"),
    ] {
        for (name, content) in right.into_iter().chain([wrong]) {
            fs::write(dir.join(name), content).unwrap();
        }
        let text = findings(dir, &config).await;
        assert!(text.contains(expected), "{text}");
    }
}

#[tokio::test]
async fn the_check_names_missing_files_and_invalid_templates() {
    let home = testbed::test_dir();
    let dir = home.path();
    assert!(checked(dir, "").await.starts_with("warning: hosts cannot boot without boot/x86_64/ipxe.efi: "));

    write_files(dir);
    fs::remove_file(dir.join("boot/x86_64/initrd.img")).unwrap();
    fs::create_dir(dir.join("boot/aarch64")).unwrap();
    let text = checked(dir, "").await;
    for warning in [
        "hosts cannot boot without boot/x86_64/initrd.img: ",
        "hosts cannot boot without boot/aarch64/vmlinuz: ",
        "discovery images cannot reach 127.0.0.1:0",
        "hosts of tenants cannot reach the boot server 10.180.61.80",
    ] {
        assert!(text.contains(&format!("warning: {warning}")), "{text}");
    }
    assert!(!text.contains("x86_64/vmlinuz") && !text.contains("error: "), "{text}");

    fs::create_dir(dir.join("templates")).unwrap();
    for (name, template, error) in [
        ("imgae.ipxe.j2", "", "did you mean `image.ipxe.j2`?"),
        ("image.ipxe.j2", "#!ipxe\n{% if token %}{{ tokn }}{% endif %}", "undefined"),
        ("disk.ipxe.j2", "exit", "does not begin with `#!ipxe`"),
        ("wait.ipxe.j2", "{% if", "syntax error"),
    ] {
        fs::write(dir.join("templates").join(name), template).unwrap();
        let text = checked(dir, "templates = 'templates'").await;
        assert!(text.starts_with(&format!("error: [boot]: template {name}: ")) && text.contains(error), "{text}");
        fs::remove_file(dir.join("templates").join(name)).unwrap();
    }
    fs::write(dir.join("templates/image.ipxe"), "").unwrap();
    let text = checked(dir, "templates = 'templates'").await;
    assert!(
        text.contains("warning: boot.templates: ignoring template image.ipxe: ") && !text.contains("error: "),
        "{text}"
    );
}

#[tokio::test]
async fn a_directory_with_the_sites_secrets_is_not_served() {
    let dir = testbed::test_dir();
    let error = refused(config(dir.path(), &boot_table("listen = '127.0.0.1:0'").replace("'boot'", "'.'"))).await;
    assert!(error.contains("site.yaml, which anybody could download"), "{error}");
}
