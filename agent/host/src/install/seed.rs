//! The files of the config drive, for cloud-init's data source NoCloud.
//!
//! User data overrides every setting of cloud-init, so the call home is not left to its module. `first-boot.sh` makes it.

use std::fmt::Write;

use data_encoding::{BASE64_MIME, HEXLOWER};
use serde_json::json;
use sha2::{Digest, Sha256};
use types::{
    MacAddress,
    installer::{PHONE_HOME_PATH, Port, Seed},
};

use super::job::Job;

/// How user data that cloud-init acts on begins, unless it is a MIME message.
const CLOUD_INIT_FORMATS: [&str; 5] = ["#!", "#cloud-", "#include", "#part-handler", "## template:"];
const BOOT_PORT_METRIC: usize = 100;

/// What starts `first-boot.sh`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Start {
    /// A boot hook of cloud-init, for a system whose files cannot be reached.
    Hook,
    /// Nothing on the drive: systemd does, or the system has no cloud-init.
    Elsewhere,
}

/// Names and contents.
pub(super) fn files(job: &Job<'_>, seed: &Seed, start: Start) -> Vec<(&'static str, String)> {
    let mut files = vec![("meta-data", meta_data(seed)), ("network-config", network(job.mac, seed))];
    let mut user_data = seed.user_data.clone().unwrap_or_default();
    if start == Start::Hook {
        let hook = boot_hook(&first_boot(job, seed));
        // Vendor data can be switched off, but user data for another program has to stay as it is.
        match with_hook(&hook, &user_data) {
            Some(both) => user_data = both,
            None => files.push(("vendor-data", hook)),
        }
    }
    files.push(("user-data", user_data));
    files
}

/// The script with its values.
pub(super) fn first_boot(job: &Job<'_>, seed: &Seed) -> String {
    let quoted = |text: &str| format!("'{}'", plain(text).replace('\'', r"'\''"));
    let url = quoted(&format!("{}{PHONE_HOME_PATH}", job.metadata));
    let installation = quoted(&format!("{} {}", seed.instance_id, job.task.attempt));
    let keys: Vec<String> = seed.ssh_keys.iter().map(|key| quoted(key)).collect();
    let values = format!("url={url} installation={installation}\nset -- {}", keys.join(" "));
    include_str!("first-boot.sh").replacen("# VALUES", &values, 1)
}

/// Without the characters that YAML forbids, or takes for the end of a line.
fn plain(text: &str) -> String {
    let is_special = |letter: char| letter.is_control() || "\u{2028}\u{2029}\u{fffe}\u{ffff}".contains(letter);
    text.trim().replace(is_special, " ")
}

/// As JSON, which is also YAML.
fn meta_data(seed: &Seed) -> String {
    let keys: Vec<String> = seed.ssh_keys.iter().map(|key| plain(key)).collect();
    let mut values = json!({"instance-id": plain(&seed.instance_id), "public-keys": keys});
    if !seed.hostname.is_empty() {
        values["local-hostname"] = plain(&seed.hostname).into();
    }
    format!("{values:#}\n")
}

/// Only the boot port is renamed and waited for: cloud-init gives up if a port that it has to rename is missing.
fn network(boot: MacAddress, seed: &Seed) -> String {
    let ports = &seed.ports;
    let first = Port::new(boot, true, ports.iter().any(|port| port.mac == boot && port.ipv6));
    let others = ports.iter().filter(|port| port.mac != boot && (port.ipv4 || port.ipv6));
    let mut text = "version: 2\nethernets:\n".to_owned();
    for (index, port) in [&first].into_iter().chain(others).enumerate() {
        let (name, role) = if index == 0 {
            ("boot0".to_owned(), "set-name: boot0")
        } else {
            (format!("port{index}"), "optional: true")
        };
        let _ = writeln!(text, "  {name}:\n    match:\n      macaddress: \"{}\"\n    {role}", port.mac);
        if index == 0 && !seed.public_addresses.is_empty() {
            let addresses = Vec::from_iter(seed.public_addresses.iter().map(|address| format!("{address}/32")));
            let _ = writeln!(text, "    addresses: [{}]", addresses.join(", "));
        }
        // The lowest metric has the default route.
        let metric = BOOT_PORT_METRIC * (index + 1);
        for (family, _) in [(4, port.ipv4), (6, port.ipv6)].into_iter().filter(|(_, has)| *has) {
            let _ = writeln!(text, "    dhcp{family}: true\n    dhcp{family}-overrides:\n      route-metric: {metric}");
        }
    }
    text
}

/// Starts the script in the background, and where systemd runs, outside cloud-init's own unit.
fn boot_hook(script: &str) -> String {
    format!(
        r#"#cloud-boothook
#!/bin/sh
file=/run/rackgate-first-boot
[ ! -e $file ] || exit 0
(umask 077 && cat >$file) <<'END_OF_SCRIPT'
{script}END_OF_SCRIPT
systemd-run --no-block --unit=rackgate-first-boot -p KillMode=mixed -p After=network.target /bin/sh $file 2>/dev/null ||
    setsid /bin/sh $file </dev/null >/dev/null 2>&1 &
"#
    )
}

/// A MIME message of both; `None` if the user data is not for cloud-init.
fn with_hook(hook: &str, user_data: &str) -> Option<String> {
    let part = |name: &str, content: &str| {
        format!(
            "Content-Type: text/plain; charset=\"utf-8\"\nContent-Disposition: attachment; filename=\"{name}\"\n\
             Content-Transfer-Encoding: base64\n\n{}",
            BASE64_MIME.encode(content.as_bytes()).replace('\r', "")
        )
    };
    // cloud-init tells the formats in this way.
    let head = user_data.get(..user_data.floor_char_boundary(4096)).unwrap_or_default().to_lowercase();
    let mut parts = vec![part("rackgate-first-boot", hook)];
    if head.contains("mime-version:") {
        parts.push(user_data.to_owned());
    } else if CLOUD_INIT_FORMATS.iter().any(|start| head.trim_start().starts_with(start)) {
        parts.push(part("part-001", user_data));
    } else if !user_data.trim().is_empty() {
        return None;
    }
    let boundary = HEXLOWER.encode(&Sha256::digest(user_data));
    let parts = parts.join(&format!("\n--{boundary}\n"));
    Some(format!(
        "Content-Type: multipart/mixed; boundary=\"{boundary}\"\nMIME-Version: 1.0\n\n\
         --{boundary}\n{parts}\n--{boundary}--\n"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_boot_port_gets_the_public_addresses_and_keeps_its_lease() {
        let boot = "02:00:5e:00:00:01".parse().unwrap();
        let mut seed = Seed::default();
        seed.ports = vec![Port::new("02:00:5e:00:00:02".parse().unwrap(), true, false)];
        let private = network(boot, &seed);
        seed.public_addresses = vec![[203, 0, 113, 7].into(), [203, 0, 113, 8].into()];
        let added = "set-name: boot0\n    addresses: [203.0.113.7/32, 203.0.113.8/32]";
        assert_eq!(network(boot, &seed), private.replace("set-name: boot0", added));
    }
}
