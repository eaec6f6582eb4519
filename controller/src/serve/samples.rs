//! Renders and proves DPUs' configurations for a plan, with the agent's own code.
//!
//! An operator's template can use up the memory or the stack, so the program renders those in a process of its own.

use std::{
    error::Error,
    io,
    net::{Ipv4Addr, Ipv6Addr, SocketAddrV4},
    process::{Command, ExitCode, Stdio},
    sync::atomic::{AtomicBool, Ordering},
};

use agent::render::{self, DhcpServer, Environment, NetworkConfig, Templates};
use app::rollout::SampleProofs;
use proto::forge::{ManagedHostNetworkConfigResponse, TemplateSet};
use rustix::process::{Resource, Rlimit, setrlimit};

use super::example_dpus;

/// The only argument of that process.
pub const RENDER_SAMPLES: &str = "--render-samples";

const MAX_MEMORY: u64 = 4 << 30;
const MAX_CPU_SECS: u64 = 60;
/// The limits above hold for this many responses. Further ones get another process.
const RESPONSES_PER_PROCESS: usize = 32;

/// These stand for the servers that a DPU's own settings name.
const EXAMPLE_SERVER: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 80);
const EXAMPLE_TIME_SERVER: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 123);
const EXAMPLE_IPV6_SERVER: Ipv6Addr = Ipv6Addr::new(0x2001, 0xdb8, 0xf, 0, 0, 0, 0, 0x53);

static IS_APART: AtomicBool = AtomicBool::new(false);

/// The error is a fault of the templates as a whole.
type Proofs = Result<SampleProofs, String>;

/// Says that this program calls [`render_samples`] when it gets [`RENDER_SAMPLES`]. Otherwise plans render in this process.
pub fn render_samples_apart() {
    IS_APART.store(true, Ordering::Relaxed);
}

/// Renders what is on standard input, and prints the proofs.
pub fn render_samples() -> ExitCode {
    for (resource, most) in [(Resource::As, MAX_MEMORY), (Resource::Cpu, MAX_CPU_SECS), (Resource::Core, 0)] {
        // It fails only where the limit is lower already.
        let _ = setrlimit(resource, Rlimit { current: Some(most), maximum: Some(most) });
    }
    let input: serde_json::Result<(TemplateSet, Vec<_>)> = serde_json::from_reader(io::stdin().lock());
    let printed = input.and_then(|(set, responses)| serde_json::to_writer(io::stdout(), &here(&set, &responses)));
    if printed.is_ok() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

pub(super) fn proofs(templates: Option<&TemplateSet>, responses: &[ManagedHostNetworkConfigResponse]) -> Proofs {
    match templates {
        Some(set) if IS_APART.load(Ordering::Relaxed) => {
            let prove =
                |batch| apart(set, batch).map_err(|error| format!("the templates cannot be rendered: {error}"))?;
            let mut batches = responses.chunks(RESPONSES_PER_PROCESS);
            let mut proofs = prove(batches.next().unwrap_or_default())?;
            for batch in batches {
                proofs.responses.extend(prove(batch)?.responses);
            }
            Ok(proofs)
        }
        set => here(set.unwrap_or(&TemplateSet::default()), responses),
    }
}

fn apart(set: &TemplateSet, responses: &[ManagedHostNetworkConfigResponse]) -> io::Result<Proofs> {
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

fn here(set: &TemplateSet, responses: &[ManagedHostNetworkConfigResponse]) -> Proofs {
    let files = set.files.iter().map(|file| (file.name.clone(), file.text.clone())).collect();
    let templates = Templates::from_files(files).map_err(|fault| fault.to_string())?;
    render::policy(&[], &templates).map_err(|fault| fault.to_string())?;
    render::isolated(&Environment::default(), None, &templates).map_err(|fault| fault.to_string())?;
    // Which server a DPU has is its own setting.
    let has_own = |start: &str| set.files.iter().any(|file| file.name.starts_with(start));
    let mut environments = vec![environment_with(DhcpServer::Kea)];
    if has_own("dhcp/") {
        environments.extend([DhcpServer::Builtin, DhcpServer::Dhcpd].map(environment_with));
    }
    let mut proofs = SampleProofs::default();
    for response in responses {
        proofs.responses.push(lost_ways(response, &environments, &[], &templates).map_err(|fault| fault.to_string()));
    }
    if set.files.is_empty() {
        return Ok(proofs);
    }

    let mut equipped: Vec<Environment> = environments.iter().cloned().map(with_all_settings).collect();
    if has_own("dhcp/nico/") {
        equipped.push(with_all_settings(environment_with(DhcpServer::Nico)));
    }
    for (kind, is_routed) in [("bridged", false), ("routed", true)] {
        let name = format!("an example of a {kind} VPC");
        let plain = example_dpus::plain(is_routed).map_err(|fault| fault.to_string())?;
        let mut lost =
            lost_ways(&plain, &environments, &[], &templates).map_err(|fault| format!("for {name}: {fault}"))?;
        let full = example_dpus::with_all_features(is_routed).map_err(|fault| fault.to_string())?;
        match lost_ways(&full, &equipped, &[SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 80)], &templates) {
            Ok(more) => add_new(&mut lost, more),
            // The site may never use the feature that fails, so an operator can agree to this.
            Err(fault) => lost.push(format!("a DPU refuses a tenant that uses all features: {fault}")),
        }
        proofs.examples.insert(name, lost);
    }
    Ok(proofs)
}

fn environment_with(server: DhcpServer) -> Environment {
    let mut environment = Environment::default();
    environment.dhcp.server = server;
    environment.dhcp.ipv6 = true;
    environment
}

fn with_all_settings(mut environment: Environment) -> Environment {
    environment.dhcp.nameservers = vec![EXAMPLE_SERVER];
    environment.dhcp.ipv6_nameservers = vec![EXAMPLE_IPV6_SERVER];
    environment.dhcp.ntp_servers = vec![EXAMPLE_TIME_SERVER];
    environment.dhcp.provisioning_server = Some(EXAMPLE_SERVER);
    environment.dhcp.kea_hooks = Some("/usr/lib/kea/hooks".to_owned());
    environment
}

/// Renders all files of a response, and returns the permitted ways that they lose in any of the environments.
fn lost_ways(
    response: &ManagedHostNetworkConfigResponse,
    environments: &[Environment],
    metadata: &[SocketAddrV4],
    templates: &Templates,
) -> Result<Vec<String>, Box<dyn Error>> {
    let config = NetworkConfig::try_from(response)?;
    let mut lost = Vec::new();
    for environment in environments {
        add_new(&mut lost, render::proved_files(&config, environment, metadata, templates)?.lost_ways);
    }
    let isolation = render::proved_isolation(&Environment::default(), Some(config.underlay()), templates)?;
    lost.extend(isolation.lost_ways.iter().map(|way| format!("while it is isolated, {way}")));
    render::policy_for(&config, &Environment::default(), &[], templates)?;
    Ok(lost)
}

fn add_new(known: &mut Vec<String>, mut more: Vec<String>) {
    more.retain(|way| !known.contains(way));
    known.append(&mut more);
}
