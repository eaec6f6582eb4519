//! The built-in server, Kea and dhcpd: their files are rendered with the same values, which list networks.

use std::net::{Ipv4Addr, Ipv6Addr};

use serde::Serialize;

use super::{
    Ipv6Network,
    files::{ConfigFile, DhcpFiles},
    networks::DhcpNetwork,
    options::SiteOptions,
};
use crate::{
    parse::DhcpFile,
    render::{DhcpServer, Environment, TemplateError, Templates, config::NetworkConfig, error::RenderError},
};

#[derive(Serialize)]
struct Context<'a> {
    networks: &'a [DhcpNetwork],
    nameservers: &'a [Ipv4Addr],
    ipv6_networks: &'a [Ipv6Network],
    ipv6_nameservers: &'a [Ipv6Addr],
    ntp_servers: &'a [Ipv4Addr],
    ipv6_ntp_servers: &'a [Ipv6Addr],
    dhcpv6_preference: Option<u8>,
    provisioning_server: Option<Ipv4Addr>,
    kea_hooks: Option<&'a str>,
    kea_leases: Option<&'a str>,
    lease_secs: u64,
    renew_secs: u64,
    rebind_secs: u64,
}

/// The configuration files; without networks, the server answers nobody.
pub(super) fn render(
    config: Option<&NetworkConfig>,
    networks: &[DhcpNetwork],
    ipv6_networks: &[Ipv6Network],
    environment: &Environment,
    templates: &Templates,
) -> Result<DhcpFiles, RenderError> {
    let settings = &environment.dhcp;
    let options = SiteOptions::of(config, environment);
    let context = Context {
        networks,
        nameservers: &options.nameservers,
        ipv6_networks,
        ipv6_nameservers: &options.ipv6_nameservers,
        ntp_servers: &options.ntp_servers,
        ipv6_ntp_servers: &options.ipv6_ntp_servers,
        dhcpv6_preference: options.dhcpv6_preference,
        provisioning_server: settings.provisioning_server,
        kea_hooks: settings.kea_hooks.as_deref(),
        kea_leases: settings.kea_leases.as_deref(),
        lease_secs: settings.lease.as_secs(),
        renew_secs: settings.renew.as_secs(),
        rebind_secs: settings.rebind.as_secs(),
    };
    let config = match settings.server {
        DhcpServer::Builtin => return builtin(&context, templates),
        DhcpServer::Dhcpd => templates.render("dhcp/dhcpd.conf.j2", &context)?,
        _ => templates.json("dhcp/kea-dhcp4.json.j2", &context)?,
    };
    let mut beside = Vec::new();
    if settings.ipv6 && settings.server == DhcpServer::Dhcpd {
        beside.push(ConfigFile { name: "dhcpd6.conf", text: templates.render("dhcp/dhcpd6.conf.j2", &context)? });
    } else if settings.ipv6 {
        beside.push(ConfigFile { name: "kea-dhcp6.conf", text: templates.json("dhcp/kea-dhcp6.json.j2", &context)? });
    }
    Ok(DhcpFiles { config, beside })
}

/// The server reads its file with the same code, so one that it would refuse is never written.
fn builtin(context: &Context<'_>, templates: &Templates) -> Result<DhcpFiles, RenderError> {
    const TEMPLATE: &str = "dhcp/builtin.yaml.j2";
    let config = templates.yaml(TEMPLATE, context)?;
    DhcpFile::parse(&config).map_err(|error| TemplateError {
        file: TEMPLATE.to_owned(),
        line: 0,
        fault: format!("renders to a file that the DHCP server refuses: {error}"),
    })?;
    Ok(DhcpFiles { config, beside: Vec::new() })
}
