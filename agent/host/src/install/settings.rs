//! The texts that are written into an installed system.

use types::installer::{PHONE_HOME_PATH, Seed};

use super::job::Job;

pub(super) const SCRIPT_FILE: &str = "etc/cloud/rackgate-first-boot";

/// Paths and contents. Links in `.wants` would not survive the presets that systemd applies at a first boot.
pub(super) const UNITS: [(&str, &str); 3] = [
    (
        "etc/systemd/system/rackgate-first-boot.service",
        "[Unit]\nDescription=Tell the site that this system is up\nDefaultDependencies=no\n\
         After=local-fs.target network.target\nConflicts=shutdown.target\nBefore=shutdown.target\n\n\
         [Service]\nExecStart=/bin/sh /etc/cloud/rackgate-first-boot\nKillMode=mixed\n",
    ),
    ("etc/systemd/system/multi-user.target.d/rackgate.conf", "[Unit]\nWants=rackgate-first-boot.service\n"),
    (
        "etc/systemd/system/cloud-init.target.d/rackgate.conf",
        "[Unit]\nWants=cloud-init-main.service cloud-init-local.service cloud-init-network.service cloud-init.service\n\
         Wants=cloud-config.service cloud-final.service\n",
    ),
];

/// Kernel arguments that switch cloud-init off, or send it elsewhere. Installers copy them from their own command line.
const KERNEL_ARGUMENTS: [&str; 6] =
    ["cloud-init=disabled", "network-config=", "ds=", "ci.ds=", "ci.datasource=", "ci.di.policy="];

/// cloud-init's settings beside a config drive. It merges maps with those of the image's files, but not into `null`. With
/// `manual_cache_clean`, the system stays the same instance even if the drive is deleted.
pub(super) fn for_config_drive(seed: &Seed) -> String {
    let hostname = if seed.hostname.is_empty() { "" } else { "preserve_hostname: false\n" };
    format!(
        "# Written when this system was installed. Its network, keys and user data are on the partition CIDATA.\n\
         datasource_list: [ NoCloud ]\ndatasource:\n  NoCloud: null\nnetwork: null\nmanual_cache_clean: true\n\
         allow_userdata: true\nallow_public_ssh_keys: true\n{hostname}"
    )
}

/// Without a config drive. On bare metal cloud-init detects no cloud, and would configure the first port that it finds.
pub(super) fn for_metadata_service(Job { metadata, mac, .. }: &Job<'_>) -> String {
    format!(
        r#"# Written when this system was installed.
datasource_list: [ Ec2 ]
datasource:
  Ec2:
    strict_id: false
    metadata_urls: ["{metadata}"]
    max_wait: 300
    timeout: 10
manual_cache_clean: true
network:
  version: 2
  ethernets:
    boot0:
      match:
        macaddress: "{mac}"
      set-name: boot0
      dhcp4: true
phone_home:
  url: "{metadata}{PHONE_HOME_PATH}"
  post: [instance_id]
  tries: 100
"#
    )
}

/// A name for a file of `cloud.cfg.d` that comes after all of these, and so overrides them.
pub(super) fn last_name<'a>(names: impl Iterator<Item = &'a String>) -> String {
    const USUAL: &str = "zz-rackgate.cfg";
    let later = names.filter(|name| name.ends_with(".cfg") && name.as_str() > USUAL).max();
    later.map_or(USUAL.to_owned(), |name| format!("{name}.{USUAL}"))
}

/// The serial console in the image's own kernel arguments, such as `ttyS1,115200`: the port that the BMC redirects.
pub(super) fn serial_console(arguments: &str) -> Option<&str> {
    let is_plain = |value: &&str| value.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b',');
    arguments
        .split_whitespace()
        .filter_map(|word| word.strip_prefix("console="))
        .filter(is_plain)
        .rfind(|it| is_serial(it))
}

fn is_serial(console: &str) -> bool {
    console.starts_with("ttyS") || console.starts_with("ttyAMA")
}

fn port_of(console: &str) -> &str {
    console.split([',', ' ', '\t', '"', '\'', '\n']).next().unwrap_or_default()
}

/// The path and content of what starts a login on that console.
pub(super) fn login_on(console: &str) -> (&'static str, String) {
    (
        "etc/systemd/system/getty.target.d/rackgate.conf",
        format!("[Unit]\nWants=serial-getty@{}.service\n", port_of(console)),
    )
}

/// A boot loader's settings, with the kernel arguments that keep cloud-init from the config drive renamed, and with the
/// port of `console` in place of any other serial one.
pub(super) fn with_kernel_arguments(text: &str, console: Option<&str>) -> String {
    let change_word = |word: &str| match (word.strip_prefix("console=").filter(|it| is_serial(it)), console) {
        (Some(own), Some(console)) => word.replacen(port_of(own), port_of(console), 1),
        _ if KERNEL_ARGUMENTS.iter().any(|start| word.starts_with(start)) => format!("was-{word}"),
        _ => word.to_owned(),
    };
    let change = |line: &str| {
        let starts = ["linux", "options", "GRUB_CMDLINE_LINUX", "set kernelopts"];
        if !starts.iter().any(|start| line.trim_start().starts_with(start)) {
            return line.to_owned();
        }
        line.split_inclusive([' ', '\t', '"', '\'']).map(change_word).collect()
    };
    text.split_inclusive('\n').map(change).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_system_gets_the_serial_port_of_the_image_that_installs_it() {
        let console = serial_console("console=tty0 console=ttyS1,115200 quiet");
        let text = "linux /vmlinuz console=tty0 console=ttyS0,115200n8 ro\nGRUB_CMDLINE_LINUX=\"console=ttyS0\"\n";
        assert_eq!(with_kernel_arguments(text, console), text.replace("ttyS0", "ttyS1"));
        assert_eq!(with_kernel_arguments(text, serial_console("console=tty0")), text);
        assert_eq!(login_on(console.unwrap()).1, "[Unit]\nWants=serial-getty@ttyS1.service\n");
    }
}
