//! The command line.

use clap::{Parser, Subcommand};

use crate::{
    address, api_token, backup, bmc_command, claim, connect::ControllerArgs, dpu, driver, events, extension_service,
    failure::Failure, firmware, health, host, infiniband, init, instance, interlock, lease, named_item, output::Format,
    pki, pool, public_address, retention, rollout, rules, security_group, segment, server, tenant, ui, vpc, work,
};

/// Operates a site: its hosts, DPUs, instances, VPCs, security groups, health reports and rules.
///
/// Exit codes: 0 success, 1 refused or failed, 2 wrong usage, 3 not found, 4 controller unreachable.
#[derive(Parser)]
#[command(name = "sitectl", version, propagate_version = true, after_help = EXAMPLES)]
pub(super) struct Cli {
    #[command(flatten)]
    pub(crate) controller: ControllerArgs,
    /// Output format
    #[arg(long, short, global = true, value_enum, default_value = "table")]
    pub(crate) output: Format,
    /// Shows times in UTC instead of the local zone
    #[arg(long, global = true)]
    pub(crate) utc: bool,
    #[command(subcommand)]
    pub(crate) command: Command,
}

#[derive(Subcommand)]
pub(super) enum Command {
    /// Adds, lists, inspects and changes hosts
    #[command(subcommand)]
    Host(host::HostCommand),
    /// Live overview: states, hosts that need attention, recent transitions; arrows move, Enter opens, q quits
    Top(host::FilterArgs),
    /// Allocates, updates and releases tenants' instances
    #[command(subcommand)]
    Instance(instance::InstanceCommand),
    /// VPCs and their prefixes
    #[command(subcommand)]
    Vpc(vpc::VpcCommand),
    /// Layer-2 segments of VPCs
    #[command(subcommand)]
    Segment(segment::SegmentCommand),
    /// Security groups: firewall rules of instances
    #[command(subcommand)]
    SecurityGroup(security_group::SecurityGroupCommand),
    /// Extension services: tenants' pods on DPUs
    #[command(subcommand)]
    ExtensionService(extension_service::ServiceCommand),
    /// Health reports and alerts of hosts, DPUs and racks
    #[command(subcommand)]
    Health(health::HealthCommand),
    /// DPUs, with their desired and applied versions
    #[command(subcommand)]
    Dpu(dpu::DpuCommand),
    /// Tenants, their quotas and their address blocks
    #[command(subcommand)]
    Tenant(tenant::TenantCommand),
    /// Instances by names, several at once
    #[command(subcommand)]
    Server(server::ServerCommand),
    /// Images that servers are created with
    #[command(subcommand)]
    Image(named_item::ImageCommand),
    /// Public keys that servers are created with
    #[command(subcommand)]
    SshKey(named_item::KeyCommand),
    /// Addresses at which servers are reached from outside
    #[command(subcommand)]
    PublicAddress(public_address::PublicAddressCommand),
    /// InfiniBand partitions and ports
    #[command(subcommand)]
    Ib(infiniband::IbCommand),
    /// Checks a server; passwords and TLS keys of BMCs, and actions that BMCs have refused
    #[command(subcommand)]
    Bmc(bmc_command::BmcCommand),
    /// Installed firmware, and its automatic updates
    #[command(subcommand)]
    Firmware(firmware::FirmwareCommand),
    /// Network settings, templates and the agent, for all DPUs in stages
    #[command(subcommand)]
    Rollout(rollout::RolloutCommand),
    /// What no rule can do: hosts that are held, and how they go on
    #[command(subcommand)]
    Interlock(interlock::InterlockCommand),
    /// Work orders for external services
    #[command(subcommand)]
    Work(work::WorkCommand),
    /// Allocated IP addresses
    #[command(subcommand)]
    Address(address::AddressCommand),
    /// DHCP leases of BMCs and DPUs
    #[command(subcommand)]
    Lease(lease::LeaseCommand),
    /// The controller's background work
    #[command(subcommand)]
    Driver(driver::DriverCommand),
    /// Audit log: who changed what, and why
    Events(events::EventsArgs),
    /// For how long audit events, work orders and rule packs are kept
    #[command(subcommand)]
    Retention(retention::RetentionCommand),
    /// The controller's web UI
    #[command(subcommand)]
    Ui(ui::UiCommand),
    /// Who holds an address or a number, and what has two holders
    #[command(subcommand)]
    Claim(claim::ClaimCommand),
    /// Pools of addresses, VNIs, VLANs and AS numbers
    #[command(subcommand)]
    Pool(pool::PoolCommand),
    /// Rule packs: check, test, canary, apply and roll back
    #[command(subcommand)]
    Rules(rules::RulesCommand),
    /// Backs up the SQLite database and the BMC credentials while the controller runs; run it on the controller's
    /// machine
    Backup(backup::BackupArgs),
    /// Restores a backup for a stopped controller, and pauses the site
    Restore(backup::RestoreArgs),
    /// Ends the pause after a restore, once all DPUs have confirmed the restored state
    Resume(backup::ResumeArgs),
    /// API tokens for people and scripts without a certificate; for DPUs, see `dpu token`
    #[command(subcommand)]
    Token(api_token::TokenCommand),
    /// Creates CAs, and issues certificates for the controller, operators, viewers, services and DPUs
    Pki(pki::PkiArgs),
    /// Writes the files of a new site: settings, site file, rules and certificates; overwrites nothing of yours
    Init(init::InitArgs),
    /// Writes the manual pages into a directory
    Man {
        /// The directory, e.g. /usr/local/share/man/man1
        dir: std::path::PathBuf,
    },
    /// Prints a shell completion script, which also completes host names
    #[command(after_help = "Example:\n  source <(sitectl completions bash)")]
    Completions {
        /// The shell
        shell: clap_complete::Shell,
    },
}

impl Command {
    /// Refuses a format that only another command writes.
    pub(crate) fn check_format(&self, format: Format) -> Result<(), Failure> {
        use crate::rules::RulesCommand::{Check, Graph, Test};
        let (fits, told) = match format {
            Format::Table | Format::Wide | Format::Json | Format::Yaml => return Ok(()),
            Format::Csv if matches!(self, Self::Host(host::HostCommand::Wipes(_))) => return Ok(()),
            Format::Csv if matches!(self, Self::Tenant(tenant::TenantCommand::Usage { .. })) => return Ok(()),
            Format::Csv | Format::Name => (
                matches!(self, Self::Host(host::HostCommand::List(_))),
                "csv and name are for `host list`, csv also for `host wipes` and `tenant usage`",
            ),
            Format::Dot | Format::Svg | Format::Mermaid => {
                (matches!(self, Self::Rules(Graph(_))), "dot, svg and mermaid are for `rules graph`")
            }
            Format::Ansible => {
                (matches!(self, Self::Host(host::HostCommand::List(_))), "ansible is for `host list` only")
            }
            Format::Junit => (matches!(self, Self::Rules(Test(_))), "junit is for `rules test` only"),
            Format::Sarif => (matches!(self, Self::Rules(Check(_))), "sarif is for `rules check` only"),
        };
        if fits { Ok(()) } else { Err(Failure::Usage(format!("--output {told}"))) }
    }
}

pub(crate) const EXAMPLES: &str = "\
Examples:
  sitectl top                                  # the site at a glance
  sitectl host list --group-by reason          # what hosts wait for
  sitectl host explain host-1                  # why this one does
  sitectl events --since 24h                   # who changed what
  sitectl instance create --host any --vpc blue --name web";

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;

    #[test]
    fn the_command_line_is_well_formed() {
        Cli::command().debug_assert();
    }

    #[test]
    fn every_verb_of_the_site_parses() {
        for line in [
            "host list --state Assigned",
            "host list --label pool=a --selector rack=r7",
            "host label host-1 pool=a --remove model",
            "host show host-1",
            "host explain host-1 --output json",
            "host history host-1 --limit 5",
            "host request host-1 decommission",
            "host request host-1 host_reprovision --withdraw",
            "host event host-1 rebooted --argument boot=disk",
            "host add --file site.yaml",
            "host restore host-1",
            "dpu accept host-1-dpu0",
            "dpu token host-1-dpu0 host-2 --for 2h",
            "dpu token --selector rack=r7 --revoke",
            "instance create --host any --vpc blue --vf 0 --vf 1 --hostname web --tenant acme --name web",
            "instance create --host host-1 --vpc-prefix 10.0.0.0/24",
            "instance update web --vf 0",
            "instance delete web --wait",
            "instance show web --wait-for ready --timeout 60",
            "instance list",
            "instance history web",
            "vpc create blue --tenant acme --prefix 10.0.0.0/24 --virtualization fnn",
            "vpc list",
            "vpc delete blue",
            "health insert host-1 --source operator --probe Broken --classification PreventAllocations --mode replace",
            "health remove host-1 --source operator",
            "health list host-1",
            "dpu status",
            "dpu forget host-1-dpu0",
            "work list host-1",
            "work follow",
            "work show 3fa2b1c0",
            "work take 3fa2b1c0 --as me --for 60",
            "work done 3fa2b1c0 --fact dpu.dpf_phase=ready --fact host-1-dpu1/dpu.dpf_phase=ready",
            "work fail 3fa2b1c0 broken",
            "address list",
            "lease list host-1",
            "driver list",
            "firmware resume --component uefi",
            "rollout apply --site-file site.yaml --templates t --agent a --allow-openings --wait --yes",
            "interlock pass host-1 tenant --yes",
            "events --host host-1 --who ada --since 24h --limit 5",
            "host request host-1 reset --reason broken",
            "pki init oslo-1 --dir pki",
            "pki issue controller controller.example.net 10.0.0.5",
            "pki issue operator ada --days 90 --replace",
            "pki issue viewer bob",
            "token create dpf --role service --action dpf.* --for 90d",
            "token list --token-file token",
            "token revoke dpf",
            "ui login",
            "pool list",
            "instance create --host host-9 --auto --tenant acme",
            "completions bash",
            "rules check",
            "rules test rules/managed_host --covered",
            "rules facts bmc",
            "rules explain --snapshot host.yaml",
            "rules snapshot-example Ready --fact instance.present=true",
            "rules apply rules/managed_host --yes --force",
            "rules rollback 3fa2 --dry-run",
            "rules history",
            "rules apply new --canary --selector rack=r7 --for 30m --patience 2m --tolerate 0",
            "rules canary",
            "rules canary abort --reason slow",
            "rules graph --top Assigned -o svg --site",
            "rules diff old new",
            "rules replay --from history.json",
            "rules replay --since 24h --against new --host host-1",
            "rules test --filter ready --watch",
            "rules test new --record host-1",
            "rules actions redfish",
            "rules lsp --stdio",
            "rules fmt --check",
            "host history host-1 --snapshots --output json",
        ] {
            let words = std::iter::once("sitectl").chain(line.split(' '));
            assert!(Cli::try_parse_from(words).is_ok(), "{line}");
        }
        for line in [
            "instance create --host any",
            "health insert host-1 --source x",
            "host frobnicate",
            "token create dpf --role service",
            "token create dpu --role machine",
            "host list --token secret",
            "rules apply --canary --for 30m",
            "rules apply --selector rack=r7 --for 30m",
            "rules apply --tolerate 5",
            "rules replay --since 24h --from history.json",
        ] {
            let words = std::iter::once("sitectl").chain(line.split(' '));
            assert!(Cli::try_parse_from(words).is_err(), "{line}");
        }
    }
}
