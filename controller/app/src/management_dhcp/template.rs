//! Renders a plan as Kea's configuration.

use std::{
    collections::BTreeMap,
    net::Ipv4Addr,
    path::{Path, PathBuf},
};

use fleet::{ClientKind, ManagementDhcp, ManagementSubnet};
use minijinja::{AutoEscape, Environment, Error, ErrorKind, Output, State, Value, value::Serde};
use serde::{Deserialize, Serialize};

use super::{lease_time::lease_time, plan::Plan};
use crate::templates::{Dialect, Templates};

const NAME: &str = "kea-dhcp4.json.j2";
const BUILT_IN: &str = include_str!("../../../../templates/management/kea-dhcp4.json.j2");
const MAX_BYTES: u64 = 1 << 20;

/// The built-in template takes about 30 steps for a reservation, and the largest sites have half a million.
const DIALECT: Dialect =
    Dialect { fuel: 200_000_000, trims_blocks: true, keeps_trailing_newline: false, extend: write_values_as_json };

/// The template of Kea's configuration, with the settings that it is filled with.
#[derive(Debug)]
pub struct KeaTemplate {
    templates: Templates,
    pub(super) settings: ManagementDhcp,
    /// The boot service, if hosts without DPUs boot from it.
    pub(super) host_boot: Option<String>,
}

#[derive(Serialize)]
struct Values<'a> {
    server_tag: &'a str,
    control_socket: &'a Path,
    lease_file: &'a Path,
    log_file: &'a Path,
    hooks_directory: String,
    interfaces: &'a [String],
    dns_servers: Vec<String>,
    ntp_servers: Vec<String>,
    boot_url: Option<&'a str>,
    ipxe_script_url: Option<&'a str>,
    lease_secs: BTreeMap<&'static str, u64>,
    suppressed: Vec<String>,
    host_boot: Option<HostBoot<'a>>,
    subnets: Vec<Subnet>,
}

#[derive(Serialize)]
struct HostBoot<'a> {
    url: &'a str,
    macs: Vec<String>,
}

#[derive(Serialize)]
struct Subnet {
    id: u32,
    prefix: String,
    gateway: Option<String>,
    relays: Vec<String>,
    pools: Vec<String>,
    reservations: Vec<Reserved>,
}

#[derive(Serialize)]
struct Reserved {
    mac: String,
    address: String,
    suppressed: bool,
    host_boot: bool,
}

/// The parts of a configuration without which the controller would lose track of Kea.
#[derive(Deserialize)]
struct Rendered {
    #[serde(rename = "Dhcp4")]
    server: Server,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Server {
    server_tag: String,
    control_socket: serde_json::Value,
}

impl KeaTemplate {
    /// Reads the template that the settings name, or takes the built-in one, and tries it.
    ///
    /// # Errors
    /// If it cannot be read or rendered.
    pub fn open(settings: &ManagementDhcp) -> Result<Self, String> {
        let text = match &settings.template {
            Some(path) => types::read_document(path, MAX_BYTES).map_err(|error| fault(settings, error))?,
            None => BUILT_IN.to_owned(),
        };
        let templates = Templates::parse(&DIALECT, [(NAME, text)]).map_err(|error| fault(settings, error.cause))?;
        let template = Self { templates, settings: settings.clone(), host_boot: None };
        template.render(&Plan::without_clients(settings), "check", &settings.control_socket)?;
        Ok(template)
    }

    /// Also sends the boot ports of hosts without DPUs to the boot service at this URL.
    ///
    /// # Errors
    /// If the template makes no use of that.
    pub fn booting_hosts_from(self, url: &str) -> Result<Self, String> {
        let (url, socket) = (url.trim_end_matches('/'), self.settings.control_socket.clone());
        let plan = Plan::without_clients(&self.settings);
        let before = self.render(&plan, "check", &socket)?;
        let template = Self { host_boot: Some(url.to_owned()), ..self };
        if template.render(&plan, "check", &socket)? == before {
            return Err(fault(&template.settings, "`boot.hosts_without_dpus` needs the parts with `host_boot`"));
        }
        Ok(template)
    }

    /// The name of the control socket in a configuration that is to replace `running`. Debian 13's has it without the
    /// directory. For any other spelling Kea makes a new socket, which its group may not write to.
    pub(super) fn socket_name(&self, running: &str) -> PathBuf {
        let running: serde_json::Value = serde_json::from_str(running).unwrap_or_default();
        let name = running["Dhcp4"]["control-socket"]["socket-name"].as_str().map(Path::new);
        let path = self.settings.control_socket.as_path();
        name.filter(|name| Some(name.as_os_str()) == path.file_name()).unwrap_or(path).to_owned()
    }

    /// The configuration, as JSON.
    pub(super) fn render(&self, plan: &Plan, server_tag: &str, socket_name: &Path) -> Result<String, String> {
        let settings = &self.settings;
        let values = Value::from(Serde(values(self, plan, server_tag, socket_name)));
        let text = self.templates.render(NAME, values).map_err(|error| fault(settings, error.cause))?;
        let Rendered { server } =
            serde_json::from_str(&text).map_err(|error| fault(settings, format!("in the rendered JSON: {error}")))?;
        let socket = server.control_socket["socket-name"].as_str().map(Path::new);
        if server.server_tag != server_tag
            || !socket.is_some_and(|it| it == socket_name || it == settings.control_socket)
        {
            return Err(fault(settings, "`server-tag` and `socket-name` have to be `server_tag` and `control_socket`"));
        }
        Ok(text)
    }
}

fn fault(settings: &ManagementDhcp, cause: impl std::fmt::Display) -> String {
    format!("management_dhcp.template: {}: {cause}", settings.template.as_deref().unwrap_or(Path::new(NAME)).display())
}

fn values<'a>(template: &'a KeaTemplate, plan: &Plan, server_tag: &'a str, control_socket: &'a Path) -> Values<'a> {
    let settings = &template.settings;
    let macs = plan.boot_ports.iter().map(ToString::to_string).collect();
    let debian = || format!("/usr/lib/{}-linux-gnu/kea/hooks", std::env::consts::ARCH);
    Values {
        server_tag,
        control_socket,
        lease_file: &settings.lease_file,
        log_file: &settings.log_file,
        hooks_directory: settings.hooks_directory.as_ref().map_or_else(debian, |path| path.display().to_string()),
        interfaces: &settings.interfaces,
        dns_servers: texts(&plan.dns_servers),
        ntp_servers: texts(&plan.ntp_servers),
        boot_url: settings.boot_url.as_deref(),
        ipxe_script_url: settings.ipxe_script_url.as_deref(),
        lease_secs: ClientKind::ALL.map(|kind| (kind.name(), lease_time(settings.lease_secs, kind))).into(),
        suppressed: plan.suppressed.iter().map(ToString::to_string).collect(),
        host_boot: template.host_boot.as_deref().map(|url| HostBoot { url, macs }),
        subnets: settings.subnets.iter().map(|it| subnet(it, plan)).collect(),
    }
}

fn subnet(subnet: &ManagementSubnet, plan: &Plan) -> Subnet {
    let reservations = plan.reservations.range(subnet.prefix.network()..=subnet.prefix.broadcast());
    let reservations = reservations.map(|(address, it)| Reserved {
        mac: it.mac.to_string(),
        address: address.to_string(),
        suppressed: plan.suppressed.contains(&it.mac),
        host_boot: plan.boot_ports.contains(&it.mac),
    });
    Subnet {
        // Leases name their subnet by its id, so that must not depend on the order of the subnets.
        id: subnet.prefix.network().to_bits(),
        prefix: subnet.prefix.to_string(),
        gateway: subnet.gateway.map(|address| address.to_string()),
        relays: texts(&subnet.relays),
        pools: plan.pools(subnet).iter().map(|pool| format!("{} - {}", pool.start(), pool.end())).collect(),
        reservations: reservations.collect(),
    }
}

fn texts(addresses: &[Ipv4Addr]) -> Vec<String> {
    addresses.iter().map(ToString::to_string).collect()
}

fn write_values_as_json(engine: &mut Environment<'static>) {
    engine.set_auto_escape_callback(|_| AutoEscape::Custom("json".into()));
    engine.set_formatter(write_json);
}

/// Writes the value of `{{ … }}` as JSON, unless it is the output of a macro.
fn write_json(out: &mut Output<'_>, _: &mut State<'_, '_>, value: &Value) -> Result<(), Error> {
    if value.is_undefined() {
        return Err(Error::from(ErrorKind::UndefinedError));
    }
    if value.is_safe() {
        return Ok(write!(out, "{value}")?);
    }
    let text =
        serde_json::to_string(value).map_err(|error| Error::new(ErrorKind::BadSerialization, error.to_string()))?;
    Ok(out.write_str(&text)?)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// The names are those of Debian 13's Kea 2.6.3 and Debian 12's Kea 2.2.
    #[test]
    fn the_control_socket_keeps_the_spelling_that_kea_has() {
        let template = KeaTemplate::open(&ManagementDhcp::default()).unwrap();
        let (bare, full) = ("kea4-ctrl-socket", "/run/kea/kea4-ctrl-socket");
        for (has, gets) in [(Some(bare), bare), (Some(full), full), (Some("other"), full), (None, full)] {
            let running = json!({ "Dhcp4": { "control-socket": { "socket-name": has } } }).to_string();
            let config = template.render(&Plan::default(), "tag", &template.socket_name(&running)).unwrap();
            let config: serde_json::Value = serde_json::from_str(&config).unwrap();
            assert_eq!(config["Dhcp4"]["control-socket"], json!({ "socket-type": "unix", "socket-name": gets }));
        }
    }
}
