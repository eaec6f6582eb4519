//! Renders and proves DPUs' configurations for a plan, with the agent's own code.
//!
//! An operator's template can use up the memory or the stack, so the program renders those in a process of its own.

use std::{
    io,
    process::{Command, ExitCode, Stdio},
    sync::atomic::{AtomicBool, Ordering},
};

use agent::render::{self, DhcpServer, Environment, NetworkConfig, Templates};
use proto::forge::{ManagedHostNetworkConfigResponse, TemplateSet};
use rustix::process::{Resource, Rlimit, setrlimit};

/// The only argument of that process.
pub const RENDER_SAMPLES: &str = "--render-samples";

const MAX_MEMORY: u64 = 4 << 30;
const MAX_CPU_SECS: u64 = 60;

static IS_APART: AtomicBool = AtomicBool::new(false);

/// The fault of each response, or that of the templates as a whole.
type Faults = Result<Vec<Option<String>>, String>;

/// Says that this program calls [`render_samples`] when it gets [`RENDER_SAMPLES`]. Otherwise plans render in this process.
pub fn render_samples_apart() {
    IS_APART.store(true, Ordering::Relaxed);
}

/// Renders what is on standard input, and prints the faults.
#[must_use]
pub fn render_samples() -> ExitCode {
    for (resource, most) in [(Resource::As, MAX_MEMORY), (Resource::Cpu, MAX_CPU_SECS), (Resource::Core, 0)] {
        // It fails only where the limit is lower already.
        let _ = setrlimit(resource, Rlimit { current: Some(most), maximum: Some(most) });
    }
    let input: serde_json::Result<(TemplateSet, Vec<_>)> = serde_json::from_reader(io::stdin().lock());
    let printed = input.and_then(|(set, responses)| serde_json::to_writer(io::stdout(), &here(&set, &responses)));
    if printed.is_ok() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

pub(super) fn faults(templates: Option<&TemplateSet>, responses: &[ManagedHostNetworkConfigResponse]) -> Faults {
    match templates {
        Some(set) if IS_APART.load(Ordering::Relaxed) => {
            apart(set, responses).unwrap_or_else(|error| Err(format!("the templates cannot be rendered: {error}")))
        }
        set => here(set.unwrap_or(&TemplateSet::default()), responses),
    }
}

fn apart(set: &TemplateSet, responses: &[ManagedHostNetworkConfigResponse]) -> io::Result<Faults> {
    // The program's file may have been replaced by an upgrade.
    let mut command = Command::new("/proc/self/exe");
    let mut child =
        command.arg(RENDER_SAMPLES).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
    let sent = child.stdin.take().map(|input| serde_json::to_writer(io::BufWriter::new(input), &(set, responses)));
    let output = child.wait_with_output()?;
    if !output.status.success() {
        return Err(io::Error::other(format!("they take too much memory or time ({})", output.status)));
    }
    sent.transpose()?;
    Ok(serde_json::from_slice(&output.stdout)?)
}

fn here(set: &TemplateSet, responses: &[ManagedHostNetworkConfigResponse]) -> Faults {
    let files = set.files.iter().map(|file| (file.name.clone(), file.text.clone())).collect();
    let templates = Templates::from_files(files).map_err(|fault| fault.to_string())?;
    // Which server a DPU has is its own setting.
    let own_dhcp = set.files.iter().any(|file| file.name.starts_with("dhcp/"));
    let servers: &[_] = if own_dhcp { &[DhcpServer::Kea, DhcpServer::Dhcpd] } else { &[DhcpServer::Kea] };
    let environments = servers.iter().map(|server| {
        let mut environment = Environment::default();
        (environment.dhcp.server, environment.dhcp.ipv6) = (*server, true);
        environment
    });
    let environments: Vec<Environment> = environments.collect();
    render::policy(&[], &templates).map_err(|fault| fault.to_string())?;
    render::isolated(&Environment::default(), None, &templates).map_err(|fault| fault.to_string())?;
    let render = |response: &ManagedHostNetworkConfigResponse| -> Result<(), Box<dyn std::error::Error>> {
        let config = NetworkConfig::try_from(response)?;
        for environment in &environments {
            render::files(&config, environment, &templates)?;
        }
        render::isolated(&Environment::default(), Some(config.underlay()), &templates)?;
        Ok(render::policy_for(&config, &Environment::default(), &[], &templates).map(drop)?)
    };
    // The site's next tenant may need a template that no DPU uses now.
    for (kind, is_routed) in [("bridged", false), ("routed", true)].into_iter().filter(|_| !set.files.is_empty()) {
        let rendered = example(is_routed).map_err(Into::into).and_then(|example| render(&example));
        rendered.map_err(|fault| format!("for an example of a {kind} VPC: {fault}"))?;
    }
    Ok(responses.iter().map(|response| render(response).err().map(|fault| fault.to_string())).collect())
}

/// The configuration of a DPU whose tenant has one port.
fn example(is_routed: bool) -> serde_json::Result<ManagedHostNetworkConfigResponse> {
    serde_json::from_value(serde_json::json!({
        "asn": 65_001, "datacenter_asn": 65_001, "managed_host_config": { "loopback_ip": "192.0.2.1" },
        "managed_host_config_version": "V1-T1", "is_primary_dpu": true, "vpc_isolation_behavior": 1,
        "network_virtualization_type": if is_routed { 5 } else { 0 }, "site_fabric_prefixes": ["198.51.100.0/24"],
        "tenant_interfaces": [{
            "vlan_id": 100, "vni": 10_001, "vpc_vni": 10_000, "is_l2_segment": !is_routed, "source_check": true,
            "gateway": if is_routed { "198.51.100.2/31" } else { "198.51.100.1/25" }, "ip": "198.51.100.3", "vpc_prefixes": ["198.51.100.0/25"],
            "vpc_routing_profile": {},
        }],
    }))
}
