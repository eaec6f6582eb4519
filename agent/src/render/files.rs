//! Renders all files for one configuration, with what health checks should find once it runs.

use std::{
    collections::BTreeSet,
    fmt,
    net::{IpAddr, SocketAddrV4},
};

use serde::{Deserialize, Serialize};

use super::{
    Acknowledgement, Environment, HbnVersion, Templates,
    config::{Network, NetworkConfig, Port, Underlay, Virtualization},
    dhcp::{self, Dhcp},
    error::RenderError,
    nvue,
    policy::{self, policy_for},
    proof::lost_by_policy_file,
};

/// All files for one configuration of a DPU, and what to expect once it runs.
#[derive(Clone, PartialEq, Eq)]
pub struct RenderedFiles {
    /// NVUE's file, for `nv config replace`. May hold a password: never log it.
    pub nvue: String,
    /// What the DHCP server should do.
    pub dhcp: Dhcp,
    /// What to report once both run; none for an isolated DPU, which has no version.
    pub acknowledge: Option<Acknowledgement>,
    /// What health checks should find.
    pub expected: Expectations,
}

impl fmt::Debug for RenderedFiles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RenderedFiles")
            .field("nvue", &format_args!("{} bytes", self.nvue.len()))
            .field("dhcp", &self.dhcp)
            .field("acknowledge", &self.acknowledge)
            .field("expected", &self.expected)
            .finish()
    }
}

/// What a healthy DPU shows once a configuration runs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Expectations {
    /// Uplinks with a BGP session to a ToR, in order: p0, p1.
    pub uplinks: Vec<String>,
    /// How many of them must work, at most the number of uplinks.
    pub min_links: usize,
    /// Whether EVPN runs over the uplinks: only if there are no route servers.
    pub evpn_on_uplinks: bool,
    /// Route servers, each of which must have an EVPN session.
    pub route_servers: BTreeSet<IpAddr>,
    /// Sessions that the host may open, in any state.
    pub tenant_peers: BTreeSet<TenantPeer>,
    /// Whether the DHCP server must run.
    pub dhcp_served: bool,
    /// Whether the DPU is isolated on purpose.
    pub isolated: bool,
}

/// A BGP session that the host behind the DPU may open.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct TenantPeer {
    /// VRF it is configured in: `default`, or `vpc_<vni>`.
    pub vrf: String,
    /// Address of the host.
    pub address: IpAddr,
}

/// Files that keep the site's walls, with the permitted ways that they lose.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct ProvedFiles {
    /// The rendered files.
    pub files: RenderedFiles,
    /// Each line names a way and why it is lost. The built-in templates lose none.
    pub lost_ways: Vec<String>,
}

/// The files for a configuration. [`proved_files`] also says which ways they lose.
///
/// # Errors
/// If a template fails or renders a text that NVUE or the DHCP server would not take.
pub fn files(
    config: &NetworkConfig,
    environment: &Environment,
    templates: &Templates,
) -> Result<RenderedFiles, RenderError> {
    Ok(nvue_and_dhcp(config, environment, templates)?.files)
}

/// Returns the files for a configuration, and the ways that they and the policy file lose. The agent serves metadata at
/// the addresses `metadata`.
///
/// # Errors
/// Fails as [`files`] does.
pub fn proved_files(
    config: &NetworkConfig,
    environment: &Environment,
    metadata: &[SocketAddrV4],
    templates: &Templates,
) -> Result<ProvedFiles, RenderError> {
    let mut proved = nvue_and_dhcp(config, environment, templates)?;
    if config.quarantined {
        return Ok(proved);
    }
    proved.lost_ways.extend(dhcp::lost_ways(&proved.files.dhcp, config, environment));
    // A policy file that fails is replaced by the built-in one, which loses nothing and can take long to render.
    if !templates.is_built_in(policy::TEMPLATE)
        && let Ok(policy) = policy_for(config, environment, metadata, templates)
    {
        proved.lost_ways.extend(lost_by_policy_file(&policy, config, metadata));
    }
    Ok(proved)
}

fn nvue_and_dhcp(
    config: &NetworkConfig,
    environment: &Environment,
    templates: &Templates,
) -> Result<ProvedFiles, RenderError> {
    without_password(config.underlay(), &|underlay| match underlay {
        None => all(config, environment, templates),
        Some(underlay) => all(&NetworkConfig { underlay, ..config.clone() }, environment, templates),
    })
}

fn all(config: &NetworkConfig, environment: &Environment, templates: &Templates) -> Result<ProvedFiles, RenderError> {
    let oldest = HbnVersion::oldest();
    if let Some(version) = environment.hbn_version.clone().filter(|version| *version < oldest) {
        return Err(RenderError::OldHbn { version, oldest });
    }
    let gateway = config.intercept.gateway();
    let peers = |port: &Port| {
        let vrf = match config.virtualization {
            Virtualization::Etv => "default".into(),
            Virtualization::Fnn => format!("vpc_{}", port.vpc_vni.unwrap_or_default()),
        };
        let addresses: Vec<IpAddr> = port.addresses().chain(gateway).collect();
        addresses.into_iter().map(move |address| TenantPeer { vrf: vrf.clone(), address })
    };
    let has_peers = config.virtualization == Virtualization::Fnn || config.network == Network::Tenant;
    let uplinks = environment.uplinks();
    let nvue = nvue::render(config, environment, templates)?;
    let dhcp = dhcp::render(config, environment, templates)?;
    let dhcp_served = matches!(dhcp, Dhcp::Serve(_));
    let files = RenderedFiles {
        nvue: nvue.text,
        dhcp,
        acknowledge: Some(config.acknowledge.clone()),
        expected: Expectations {
            min_links: config.min_links.min(uplinks.len()),
            uplinks,
            evpn_on_uplinks: config.underlay.route_servers.is_empty(),
            route_servers: config.underlay.route_servers.clone(),
            tenant_peers: config.ports.iter().filter(|_| has_peers).flat_map(peers).collect(),
            dhcp_served,
            isolated: false,
        },
    };
    Ok(ProvedFiles { files, lost_ways: nvue.lost_ways })
}

/// The files that isolate the host: no tenant networks, no routes of the host, no DHCP. The underlay stays up, as far
/// as it is known, so that the DPU can still reach the site.
///
/// # Errors
/// If a template fails or renders a text that NVUE or the DHCP server would not take.
pub fn isolated(
    environment: &Environment,
    underlay: Option<&Underlay>,
    templates: &Templates,
) -> Result<RenderedFiles, RenderError> {
    Ok(proved_isolation(environment, underlay, templates)?.files)
}

/// Returns the files that isolate the host, and what they lose of the DPU's own way to the site.
///
/// # Errors
/// Fails as [`isolated`] does.
pub fn proved_isolation(
    environment: &Environment,
    underlay: Option<&Underlay>,
    templates: &Templates,
) -> Result<ProvedFiles, RenderError> {
    let Some(known) = underlay else { return isolation(environment, None, templates) };
    without_password(known, &|masked| isolation(environment, masked.as_ref().or(underlay), templates))
}

fn isolation(
    environment: &Environment,
    underlay: Option<&Underlay>,
    templates: &Templates,
) -> Result<ProvedFiles, RenderError> {
    let nvue = nvue::isolated(environment, underlay, templates)?;
    let files = RenderedFiles {
        nvue: nvue.text,
        dhcp: dhcp::stopped(environment, templates)?,
        acknowledge: None,
        expected: Expectations {
            uplinks: underlay.map(|_| environment.uplinks()).unwrap_or_default(),
            isolated: true,
            ..Expectations::default()
        },
    };
    Ok(ProvedFiles { files, lost_ways: nvue.lost_ways })
}

/// Renders without revealing the password: a fault or a lost way is reported as it occurs with a dummy password. A
/// template can write the password in any form, so masking it in the text would not be safe.
fn without_password(
    underlay: &Underlay,
    render: &dyn Fn(Option<Underlay>) -> Result<ProvedFiles, RenderError>,
) -> Result<ProvedFiles, RenderError> {
    let Some(masked) = underlay.masked() else { return render(None) };
    let mut proved = match render(None) {
        Ok(proved) if proved.lost_ways.is_empty() => return Ok(proved),
        Ok(proved) => proved,
        Err(fault) => return Err(render(Some(masked)).err().unwrap_or_else(|| fault.of_password())),
    };
    proved.lost_ways = render(Some(masked)).map(|masked| masked.lost_ways).unwrap_or_default();
    if proved.lost_ways.is_empty() {
        proved.lost_ways.push("between the DPU and the site: the template alters this password".to_owned());
    }
    Ok(proved)
}
