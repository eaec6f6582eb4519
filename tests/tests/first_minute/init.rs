//! The built-in rules, and `sitectl init`.

use std::{fs, path::Path, process::Command};

use anyhow::{Result, ensure};
use controller::SiteFile;
use testbed::{Binaries, Process, SECS, until, workspace};

use super::programs::run;

/// The output of a command that has to succeed.
fn must(folder: &Path, line: &str) -> Result<String> {
    let (code, output) = run(folder, line)?;
    ensure!(code == Some(0), "{line}: {output}");
    Ok(output)
}

/// The hash of the pack that `sitectl rules check` finds in a folder.
fn hash(folder: &Path) -> Result<String> {
    let checked: serde_json::Value = serde_json::from_str(&must(folder, "sitectl rules check -o json")?)?;
    Ok(checked["hash"].as_str().unwrap_or_default().to_owned())
}

/// Runs a controller in a folder, and returns the history of its rules.
async fn rules_of_controller(folder: &Path, config: &str) -> Result<String> {
    let mut command = Command::new(Binaries::ready(false)?.path("site-controller"));
    command.args(["--config", config, "--listen", "127.0.0.1:0"]).current_dir(folder);
    let mut controller = Process::new("controller", command, folder.join("log"));
    let file = folder.join(config).with_file_name("controller.address");
    let _ = fs::remove_file(&file);
    controller.start()?;
    let address = until("the address", SECS, async || Ok(Some(fs::read_to_string(&file)?))).await;
    let address = address.map_err(|error| error.context(controller.log()))?;
    let history = must(folder, &format!("sitectl rules history -o json --controller http://{}", address.trim()))?;
    ensure!(controller.stop().await, "{}", controller.log());
    Ok(history)
}

#[test]
fn rule_tools_use_the_built_in_pack_only_where_there_is_no_other() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let folder = folder.path();
    assert_eq!(hash(folder)?, hash(workspace())?);
    assert!(must(folder, "sitectl rules check")?.starts_with("the built-in pack: "));
    assert!(must(folder, "sitectl rules test")?.contains("the built-in pack is tested"));
    assert!(must(folder, "sitectl rules graph --top Assigned")?.contains("WaitingForNetworkConfig"));
    for line in ["sitectl rules fmt", "sitectl rules test --watch"] {
        let (code, output) = run(folder, line)?;
        assert!(code == Some(2) && output.contains("sitectl rules new DIR"), "{line}: {output}");
    }
    assert_eq!(run(folder, "sitectl rules check misspelt")?.0, Some(1));
    assert_eq!(fs::read_dir(folder)?.count(), 0);

    must(folder, "sitectl init .")?;
    fs::write(folder.join("rules/ready.rhai"), "state(")?;
    for place in [folder, &folder.join("rules")] {
        let (code, output) = run(place, "sitectl rules check")?;
        assert!(code == Some(1) && output.contains("ready.rhai"), "{output}");
    }
    Ok(())
}

#[tokio::test]
async fn a_site_starts_with_the_built_in_rules_and_keeps_its_own() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let folder = folder.path();
    for site in ["plain", "own"] {
        fs::create_dir(folder.join(site))?;
        fs::write(folder.join(site).join("c.toml"), "address_file = 'controller.address'")?;
    }
    let built_in = hash(folder)?;
    must(folder, "site-controller --config plain/c.toml --listen 127.0.0.1:0 check-config")?;
    assert!(rules_of_controller(folder, "plain/c.toml").await?.contains(&built_in));

    must(folder, "sitectl init edited")?;
    let ready = folder.join("edited/rules/ready.rhai");
    fs::write(&ready, fs::read_to_string(&ready)?.replace("Nothing is requested", "Idle"))?;
    must(folder, "site-controller --config own/c.toml --listen 127.0.0.1:0 --rules edited/rules init")?;
    let history = rules_of_controller(folder, "own/c.toml").await?;
    assert!(history.contains(&hash(&folder.join("edited"))?) && !history.contains(&built_in), "{history}");
    Ok(())
}

#[tokio::test]
async fn init_writes_a_site_that_starts() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let folder = folder.path();
    must(folder, "sitectl init new/site")?;
    let config = folder.join("new/site/site-controller.toml");
    assert_eq!(controller::Config::read(&config)?.rules, Some(folder.join("new/site/rules")));
    assert!(SiteFile::read(folder.join("new/site/site.yaml"))?.hosts.is_empty());
    must(folder, "sitectl rules test new/site/rules")?;
    let text = fs::read_to_string(&config)?;
    fs::write(&config, [":1079", ":1080", ":1081"].iter().fold(text, |text, port| text.replace(port, ":0")))?;
    must(folder, "site-controller --config new/site/site-controller.toml check-config")?;
    assert!(rules_of_controller(folder, "new/site/site-controller.toml").await?.contains(&hash(folder)?));
    Ok(())
}

#[test]
fn a_new_site_extends_the_shipped_rules_unless_a_script_does_not_say_so() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let folder = folder.path();
    assert!(must(folder, "sitectl init silent")?.contains("`--rules site`"));
    assert!(folder.join("silent/rules/ready.rhai").exists());

    assert!(!must(folder, "sitectl init new --rules site")?.contains("--rules"));
    assert!(must(folder, "sitectl rules check new/rules")?.contains("extends the shipped rules"));
    must(folder, "site-controller --config new/site-controller.toml --listen 127.0.0.1:0 --new-site check-config")?;
    Ok(())
}

#[test]
fn a_file_that_looks_like_rules_or_tests_and_is_not_read_is_named() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let folder = folder.path();
    must(folder, "sitectl rules new rules")?;
    let before = hash(folder)?;
    let unread = ["keep.RHAI", "keep.rhai.txt", "tests/keep.rhai", "tests/keep.yml", ".hidden.rhai"];
    for name in unread.into_iter().chain(["._main.rhai", "README.md"]) {
        fs::write(folder.join("rules").join(name), "\0not rules")?;
    }
    let checked = must(folder, "sitectl rules check rules")?;
    assert!(checked.contains(&before), "{checked}");
    assert_eq!(checked.matches("this file is not read").count(), unread.len(), "{checked}");
    assert!(unread.iter().all(|name| checked.contains(name)), "{checked}");
    Ok(())
}

#[test]
fn init_overwrites_nothing() -> Result<()> {
    for name in ["site-controller.toml", "site.yaml", "rules"] {
        let folder = tempfile::tempdir()?;
        fs::write(folder.path().join(name), "mine")?;
        let (code, output) = run(folder.path(), "sitectl init .")?;
        assert!(code == Some(1) && output.contains(&format!("already has {name}:")), "{output}");
        assert_eq!(fs::read_to_string(folder.path().join(name))?, "mine");
        assert_eq!(fs::read_dir(folder.path())?.count(), 1);
    }
    Ok(())
}

#[test]
fn the_example_site_names_no_bmc() -> Result<()> {
    for host in SiteFile::read(workspace().join("controller/site.example.yaml"))?.hosts {
        assert!(host.bmc.is_none() && host.dpus.iter().all(|dpu| dpu.bmc.is_none()), "{}", host.name);
    }
    Ok(())
}

/// The options of the command on the page for a first rack.
fn first_rack_options() -> Result<String> {
    let page = fs::read_to_string(workspace().join("docs/first-rack.md"))?.replace("\\\n", "");
    let line = page.lines().find_map(|line| line.trim().strip_prefix("sitectl init /etc/site-controller"));
    Ok(line.unwrap_or_default().split_whitespace().collect::<Vec<_>>().join(" "))
}

/// Nothing is started, so nothing is sent to the page's addresses.
#[test]
fn the_first_racks_site_passes_its_check_and_a_part_that_does_not_fit_is_named() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let (folder, check) = (folder.path(), "site-controller --config site/site-controller.toml check-config");
    let edit = |name: &str, old: &str, new: &str| -> Result<()> {
        let (file, text) = (folder.join("site").join(name), fs::read_to_string(folder.join("site").join(name))?);
        ensure!(text.contains(old), "{name} lacks {old}");
        Ok(fs::write(file, text.replace(old, new))?)
    };
    assert!(must(folder, &format!("sitectl init site {}", first_rack_options()?))?.contains("build-image"));
    assert!(controller::Config::read(&folder.join("site/site-controller.toml"))?.sensors.power_in_host_list);
    for port in ["0.0.0.0:1079", "127.0.0.1:1080", "127.0.0.1:1081"] {
        edit("site-controller.toml", port, "127.0.0.1:0")?;
    }
    edit("site-controller.toml", "[boot]\n", "[boot]\nlisten = '127.0.0.1:0'\n")?;
    edit("site-controller.toml", "[management_dhcp]\n", "[management_dhcp]\ncontrol_socket = '/nonexistent/kea'\n")?;
    assert!(run(folder, check)?.1.contains("dpu_install.bundle: cannot use"));
    for (name, text) in
        [("bundle.bfb", "Bf"), ("hbn-image.tar", "a"), ("hbn-configs.zip", "PK"), ("dpu-agent.deb", "!<arch>")]
    {
        fs::write(folder.join("site/dpu").join(name), text)?;
    }
    let checked = must(folder, check)?;
    assert!(!checked.contains("example's value") && !checked.contains("wait until"), "{checked}");
    assert!(checked.contains("10.180.61.80, but this machine lacks that address"), "{checked}");
    assert!(!checked.contains("--replace localhost"), "{checked}");

    must(folder, "sitectl pki issue controller --replace 10.180.61.80")?;
    for file in ["pki/controller.pem", "pki/controller.key"] {
        fs::copy(folder.join(file), folder.join("site").join(file))?;
    }
    fs::create_dir(folder.join("site/boot/x86_64"))?;
    fs::write(folder.join("site/boot/x86_64/vmlinuz"), "")?;

    edit("dpu-agent.toml", "[dhcp]\n", "[dhcp]\nnameservers = ['192.0.2.53']\n")?;
    edit("site.yaml", "https://controller_address", "https://moved.site.example")?;
    let checked = must(folder, check)?;
    for warning in [
        "still has the example's value",
        "before `network.nameservers`",
        "--replace moved.site.example",
        "--replace localhost",
        "vmlinuz: it is empty",
    ] {
        assert!(checked.contains(warning), "{warning}: {checked}");
    }
    edit("site.yaml", "  controllers:", "  # controllers:")?;
    edit("site.yaml", "controller_address: 10.180.61.80", "controller_address: 10.180.61.81")?;
    let (code, output) = run(folder, check)?;
    assert!(code == Some(1) && output.contains("sitectl pki issue controller --replace 10.180.61.81"), "{output}");
    assert!(output.contains("new DPUs need `controller`"), "{output}");
    assert!(output.contains("hosts boot from http://10.180.61.81:8080"), "{output}");
    edit("site.yaml", "  controller_address:", "  # controller_address:")?;
    assert!(run(folder, check)?.1.contains("services[0].address: needs `network.controller_address`"));
    edit("site.yaml", "address: controller_address", "address: 10.180.61.80")?;
    assert!(run(folder, check)?.1.contains("boot.url: needs `network.controller_address`"));
    Ok(())
}

#[test]
fn only_the_site_file_names_the_controller_and_the_servers() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let options = first_rack_options()?.replace("--address ", "--address head.site.example=");
    assert!(must(folder.path(), &format!("sitectl init site {options}"))?.contains("https://head.site.example:1079"));
    for file in ["site.yaml", "site-controller.toml", "dpu-agent.toml"] {
        let text = fs::read_to_string(folder.path().join("site").join(file))?;
        for value in ["head.site.example", "10.180.61.53", "10.180.61.123"] {
            assert_eq!(text.contains(value), file == "site.yaml", "{value} in {file}");
        }
    }
    Ok(())
}

#[test]
fn init_writes_nothing_for_values_that_are_missing_or_do_not_fit() -> Result<()> {
    let options = first_rack_options()?;
    for (options, fault) in [
        ("--address 10.0.1".to_owned(), "expected an IPv4 address, a name"),
        ("--address 10.0.0.1".to_owned(), "--asn is missing"),
        (options.replace("10.180.62.0/24", "10.180.60.0/25"), "--loopback-prefix overlaps --admin-prefix"),
        (options.replace("10.180.62.0/24", "10.180.62.1/32"), "needs an address for each DPU"),
        (format!("{options} --without-dpus"), "this machine's address in --management-prefix"),
        (format!("{options} --operator ca"), "--operator: one of"),
        (options.replace("10.180.61.80", "10.20.0.9"), "--address is in --tenant-prefix"),
    ] {
        let folder = tempfile::tempdir()?;
        let (code, output) = run(folder.path(), &format!("sitectl init site {options}"))?;
        assert!(code == Some(2) && output.contains(fault), "{output}");
        assert_eq!(fs::read_dir(folder.path())?.count(), 0);
    }
    Ok(())
}

#[test]
fn a_prefix_that_does_not_fit_is_asked_for_again() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let answers = "192.0.2.1\n65000\n10.1.0.0/24\n10.1.0.0/25\n10.2.0.0/24\n192.0.0.0/16\n10.3.0.0/16\n198.51.100.53\n\n\n10.3.1.0/24\n\nn\n172.16.0.0/20\n";
    fs::write(folder.path().join("answers"), answers)?;
    let line = format!("{} init site", Binaries::ready(false)?.path("sitectl").display());
    let mut on_terminal = Command::new("script");
    on_terminal.args(["-qec", &line, "/dev/null"]).current_dir(folder.path()).env("SITECTL_PROFILE", "none");
    let done = on_terminal.stdin(fs::File::open(folder.path().join("answers"))?).output()?;
    let shown = String::from_utf8(done.stdout)?;
    for fault in [
        "--loopback-prefix overlaps --admin-prefix",
        "--address is in --tenant-prefix",
        "--management-prefix overlaps --tenant-prefix",
    ] {
        assert!(done.status.success() && shown.contains(fault), "{fault}: {shown}");
    }
    let site = fs::read_to_string(folder.path().join("site/site.yaml"))?;
    assert!(
        ["10.1.0.0/24", "10.2.0.0/24", "10.3.0.0/16", "172.16.0.0/20", "198.51.100.53/32"]
            .iter()
            .all(|prefix| site.contains(prefix)),
        "{site}"
    );
    Ok(())
}
