//! The kernel arguments that the boot service gives to the image.

use anyhow::{Context, Result, anyhow, ensure};
use types::{MacAddress, MachineId};

/// The `rackgate.*` arguments.
pub(crate) struct Arguments {
    /// The port that the host has booted from.
    pub(crate) mac: MacAddress,
    pub(crate) network: Network,
}

/// Where the host is, which decides whom the image talks to.
pub(crate) enum Network {
    Admin(Admin),
    Tenant { metadata: String },
}

/// How to reach the controller. Not `Debug`, because of the token.
pub(crate) struct Admin {
    pub(crate) controller: String,
    pub(crate) boot: String,
    pub(crate) machine_id: MachineId,
    /// Present if the controller has TLS.
    pub(crate) ca_sha256: Option<String>,
    /// Present if the controller requires client certificates.
    pub(crate) token: Option<String>,
}

impl Arguments {
    /// `None` if the command line has no `rackgate.*` argument.
    pub(crate) fn parse(command_line: &str) -> Result<Option<Self>> {
        let ours: Vec<(&str, &str)> = command_line
            .split_whitespace()
            .filter_map(|word| word.strip_prefix("rackgate.")?.split_once('='))
            .collect();
        if ours.is_empty() {
            return Ok(None);
        }
        let optional = |name: &str| ours.iter().rfind(|(key, _)| *key == name).map(|(_, value)| *value);
        let required =
            |name: &str| optional(name).with_context(|| format!("the kernel argument rackgate.{name} is missing"));
        let url = |name: &str| -> Result<String> {
            let url = required(name)?;
            ensure!(url.starts_with("http://") || url.starts_with("https://"), "rackgate.{name}: is not an HTTP URL");
            Ok(url.trim_end_matches('/').to_owned())
        };
        let mac = required("mac")?.parse::<MacAddress>().map_err(|error| anyhow!("rackgate.mac: {error}"))?;
        if optional("metadata").is_some() {
            return Ok(Some(Self { mac, network: Network::Tenant { metadata: url("metadata")? } }));
        }
        let controller = url("controller")?;
        let machine_id = required("machine_id")?.parse::<MachineId>();
        let admin = Admin {
            ca_sha256: controller
                .starts_with("https://")
                .then(|| required("ca_sha256"))
                .transpose()?
                .map(str::to_lowercase),
            controller,
            boot: url("boot")?,
            machine_id: machine_id.map_err(|error| anyhow!("rackgate.machine_id: {error}"))?,
            token: optional("token").map(str::to_owned),
        };
        Ok(Some(Self { mac, network: Network::Admin(admin) }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake::ID;

    fn admin_line() -> String {
        format!(
            "quiet rackgate.mac=02-00-5e-00-00-01 rackgate.controller=https://site:1079 rackgate.boot=http://site:8080/ \
             rackgate.ca_sha256=AB rackgate.machine_id={ID} rackgate.token=secret==\n"
        )
    }

    #[test]
    fn the_arguments_tell_the_network() {
        let Network::Admin(admin) = Arguments::parse(&admin_line()).unwrap().unwrap().network else { panic!() };
        assert_eq!(
            (admin.boot.as_str(), admin.ca_sha256.as_deref(), admin.token.as_deref()),
            ("http://site:8080", Some("ab"), Some("secret=="))
        );
        let tenant = Arguments::parse("rackgate.mac=02:00:5e:00:00:01 rackgate.metadata=http://dpu").unwrap().unwrap();
        assert!(matches!(tenant.network, Network::Tenant { metadata } if metadata == "http://dpu"));
    }

    #[test]
    fn a_missing_or_invalid_argument_is_named() {
        for (from, to, expected) in [
            ("rackgate.ca_sha256", "other", "rackgate.ca_sha256 is missing"),
            ("rackgate.machine_id", "other", "rackgate.machine_id is missing"),
            ("02-00", "zz-00", "rackgate.mac: is not a MAC address"),
            ("http://site", "site", "rackgate.boot: is not an HTTP URL"),
        ] {
            let error = Arguments::parse(&admin_line().replace(from, to)).err().unwrap().to_string();
            assert!(error.contains(expected) && !error.contains("secret"), "{error}");
        }
    }
}
