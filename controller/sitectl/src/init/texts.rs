//! The files of a whole site, derived from the operator's answers. Pure.

use std::{fmt::Display, path::Path};

use serde_json::json;

use super::answers::Answers;

pub(super) const PACKAGED: &str = include_str!("../../../debian/site-controller.toml");
const AGENT: &str = include_str!("../../../../agent/bluefield/config.toml");

/// NVIDIA's files and the agent's package: their keys, and their names in the directory `dpu`.
pub(super) const DPU_FILES: [(&str, &str); 4] = [
    ("bundle", "bundle.bfb"),
    ("hbn_image", "hbn-image.tar"),
    ("hbn_configs", "hbn-configs.zip"),
    ("agent_package", "dpu-agent.deb"),
];

/// For /etc/systemd/system. Kea tightens its umask, so its socket is opened once it is there.
pub(super) const KEA_ACCESS: (&str, &str) = (
    "systemd/kea-dhcp4-server.service.d/site-controller.conf",
    "[Service]\nExecStartPre=/bin/rm -f /run/kea/kea4-ctrl-socket\n\
     ExecStartPost=/bin/sh -c 'until chmod g+w /run/kea/kea4-ctrl-socket; do sleep 1; done'\n",
);

const TRIAL_NOTE: &str =
    "# Hosts without DPUs do not use `asn` and the prefixes. Put yours there before you add a host with DPUs.\n";

/// A list as TOML and YAML both write it.
fn list(values: impl IntoIterator<Item = impl Display>) -> String {
    let quoted: Vec<_> = values.into_iter().map(|value| json!(value.to_string()).to_string()).collect();
    format!("[{}]", quoted.join(", "))
}

/// The package's settings with the site's parts. `state` is the directory that the controller writes to.
pub(super) fn settings(Answers { more, .. }: &Answers, state: &Path) -> String {
    let path = |name: &str| json!(state.join(name).display().to_string());
    let database = json!(format!("sqlite:{}", state.join("site.db").display()));
    let mut text = PACKAGED
        .replace("\nlisten = ", &format!("\nsite_name = \"{}\"\nlisten = ", more.name))
        .replace("\"sqlite:/var/lib/site-controller/site.db\"", &database.to_string())
        .replace("\"/var/lib/site-controller/bmc-logins.json\"", &path("bmc-logins.json").to_string())
        .replace("[sensors]\n", "[sensors]\npower_in_host_list = true\n")
        .replace("# uefi_password_file", "uefi_password_file")
        .replace("# dpu_bmc", "dpu_bmc");
    text += &format!("\n[boot]\nurl = \"http://controller_address:8080\"\ndirectory = {}\n", path("boot"));
    if more.without_dpus {
        text += "hosts_without_dpus = true\n";
    }
    if more.external_dpu_install {
        text += "external_dpu_install = true\n";
    } else {
        text += "\n[dpu_install]\nagent_config = \"dpu-agent.toml\"\n";
        text.extend(DPU_FILES.map(|(key, name)| format!("{key} = {}\n", path(&format!("dpu/{name}")))));
    }
    if let Some(prefix) = more.management_prefix {
        let interfaces = list(&more.management_interface);
        text += &format!("\n[management_dhcp]\ninterfaces = {interfaces}\n");
        text += &format!("\n[[management_dhcp.subnets]]\nprefix = \"{prefix}\"\n");
        text.extend(prefix.net().hosts().next().map(|gateway| format!("gateway = \"{gateway}\"\n")));
    }
    text
}

pub(super) fn site_file(Answers { address, host, asn, admin, loopback, tenants, more }: &Answers) -> String {
    let networks = [admin, loopback, tenants].into_iter().chain(&more.management_prefix).chain(&more.site_prefixes);
    let mut walled: Vec<_> = networks.map(|prefix| prefix.net()).collect();
    for server in [address].into_iter().chain(more.dns.iter().chain(&more.ntp).map(|server| &server.address)) {
        let server = std::net::IpAddr::from(*server);
        if !walled.iter().any(|prefix| prefix.contains(&server)) {
            walled.push(server.into());
        }
    }
    let walled = list(walled);
    let host = if *host == address.to_string() { "controller_address" } else { host };
    let dns = list(more.dns.iter().map(|server| server.address));
    let ntp = list(more.ntp.iter().map(|server| server.address));
    let route_servers = list(&more.route_servers);
    let note = if more.without_dpus { TRIAL_NOTE } else { "" };
    format!(
        "# The site's networks; docs/reference/site-file.md has all keys. Add hosts with `sitectl host create`.
{note}network:
  asn: {asn}
  loopback_prefix: {loopback}
  admin: {{prefix: {admin}, vlan: 16}}
  vni_pool: {{first: 10000, last: 19999}}
  vlan_pool: {{first: 100, last: 3999}}
  route_servers: {route_servers}
  # These reach the DPUs by `sitectl rollout apply --site-file`; see docs/rollouts.md.
  # The word `controller_address` stands for this address below, and in the controller's `boot.url`.
  controller_address: {address}
  controllers: [\"https://{host}:1079\"]
  nameservers: {dns}
  ntp_servers: {ntp}
  min_dpu_functioning_links: 2
  # Tenants reach nothing in these but their own VPC, the name and time servers, and the services below.
  site_fabric_prefixes: {walled}
  services:
    - {{name: boot, address: controller_address, protocol: tcp, ports: 8080}}
    - {{name: controller, address: controller_address, protocol: tcp, ports: 1079}}
"
    )
}

/// The agent's settings for all DPUs.
pub(super) fn agent(Answers { host, more, .. }: &Answers) -> String {
    let line = |line: &str| match line.split_once(" = ").map_or(line, |(key, _)| key) {
        "controller" if more.external_dpu_install => format!("controller = \"https://{host}:1079\"\n"),
        // The installation adds the first two, and the controller names its boot service.
        "controller" | "machine_id" | "provisioning_server" => String::new(),
        comment if comment.contains("yours") => String::new(),
        _ => format!("{line}\n"),
    };
    AGENT.lines().map(line).collect()
}
