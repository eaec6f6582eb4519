//! Whether the services and programs that a configuration relies on are there, for `check-config`. The controller starts
//! without them, so each is only a warning.

use std::process::{Command, Stdio};

use fleet::Config;

use super::{checked::Checked, identities};

pub(super) async fn check(config: &Config) -> Vec<(&'static str, Checked)> {
    let mut found = Vec::new();
    // A CA that cannot be read is a fault of `clients`.
    if let Ok(Some(issuer)) = identities::key_reader(config, identities::verifier(config).as_ref()) {
        found.push(match issuer.check().await {
            Ok(()) => ("oidc", Checked::Fine("the issuer gives its keys".to_owned())),
            Err(error) => {
                let warning = format!("nobody can sign in: {error:#}; check `oidc.issuer` and `oidc.ca`");
                ("oidc", Checked::Warning(warning))
            }
        });
    }
    if config.consoles.enabled && Command::new("ipmitool").arg("-V").stdout(Stdio::null()).status().is_err() {
        found.push(("consoles", Checked::Warning("most BMCs' consoles need the package ipmitool".to_owned())));
    }
    found
}
