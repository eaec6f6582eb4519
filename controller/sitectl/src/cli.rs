//! The command line.

use clap::{ArgMatches, CommandFactory as _, FromArgMatches as _, Parser, Subcommand};

use crate::{
    address, api_token, backup, bmc_command, claim, connect::ControllerArgs, dpu, driver, events, extension_service,
    failure::Failure, firmware, health, help, host, image, infiniband, init, instance, interlock, lease,
    output::Format, pki, pool, public_address, retention, rollout, rules, security_group, segment, server, ssh_key,
    tenant, ui, vpc, work,
};

/// Operates a site: its hosts, DPUs, instances, VPCs, security groups, health reports and rules.
///
/// A command is a noun and a verb. The usual verbs are list, show, create, update and delete.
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
    /// The command's noun and verb, such as `host list`.
    #[arg(skip)]
    words: String,
}

#[derive(Subcommand)]
pub(super) enum Command {
    /// Hosts: the physical machines, each with its DPUs
    #[command(subcommand)]
    Host(host::HostCommand),
    /// Live overview: states, hosts that need attention, recent transitions; arrows move, Enter opens, q quits
    #[command(after_help = "Example:\n  sitectl top --rack r1")]
    Top(host::FilterArgs),
    /// Instances: the hosts that tenants rent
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
    /// Hosts that are kept for a tenant, by their number
    #[command(subcommand)]
    Reservation(crate::reservation::ReservationCommand),
    /// Counts the hosts by type and rack: rented, reserved, free, being released and out of service; also as CSV
    #[command(after_help = "Example:\n  sitectl capacity -o csv")]
    Capacity,
    /// The released spelling of some verbs of `instance`
    #[command(subcommand, hide = true)]
    Server(server::ServerCommand),
    /// Images that instances are created with
    #[command(subcommand)]
    Image(image::ImageCommand),
    /// Public keys that instances are created with
    #[command(subcommand)]
    SshKey(ssh_key::KeyCommand),
    /// Addresses at which instances are reached from outside
    #[command(subcommand)]
    PublicAddress(public_address::PublicAddressCommand),
    /// InfiniBand partitions and ports
    #[command(subcommand)]
    Ib(infiniband::IbCommand),
    /// BMCs: their passwords, TLS keys and failed actions, and the check of a new model
    #[command(subcommand)]
    Bmc(bmc_command::BmcCommand),
    /// Installed firmware, and its automatic updates
    #[command(subcommand)]
    Firmware(firmware::FirmwareCommand),
    /// Network settings, templates and the agent, for all DPUs in stages
    #[command(subcommand)]
    Rollout(rollout::RolloutCommand),
    /// Interlocks: the safety limits on rules, and the hosts that they hold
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
    #[command(subcommand)]
    Event(events::EventCommand),
    /// The released spelling of `event list`
    #[command(hide = true)]
    Events(events::EventsArgs),
    /// For how long audit events, work orders and rule packs are kept
    #[command(subcommand)]
    Retention(retention::RetentionCommand),
    /// The controller's web UI
    #[command(subcommand)]
    Ui(ui::UiCommand),
    /// The owners of addresses and numbers, and conflicts between them
    #[command(subcommand)]
    Claim(claim::ClaimCommand),
    /// Pools of addresses, VNIs, VLANs and AS numbers
    #[command(subcommand)]
    Pool(pool::PoolCommand),
    /// Rule packs: check, test, canary, apply and roll back
    #[command(subcommand)]
    Rules(rules::RulesCommand),
    /// Backups of the database and the BMC credentials
    Backup(backup::BackupArgs),
    /// Restores a backup for a stopped controller, and pauses the site
    #[command(after_help = "Example:\n  sitectl restore /var/backups/site-2026-11-01")]
    Restore(backup::RestoreArgs),
    /// Ends the pause after a restore, once all DPUs have confirmed the restored state
    #[command(after_help = "Examples:\n  sitectl resume --dry-run\n  sitectl resume")]
    Resume(backup::ResumeArgs),
    /// API tokens for people and scripts without a certificate; for DPUs, see `dpu token`
    #[command(subcommand)]
    Token(api_token::TokenCommand),
    /// Creates CAs, and issues certificates for the controller, operators, viewers, services and DPUs
    Pki(pki::PkiArgs),
    /// Writes the files of a new site: settings, site file, rules and certificates; overwrites nothing of yours
    Init(init::InitArgs),
    /// Writes the manual pages into a directory
    #[command(after_help = "Example:\n  sitectl man /usr/local/share/man/man1")]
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

impl Cli {
    /// Parses the arguments of the process. It exits after the help, and after an error of usage.
    pub(crate) fn read() -> Self {
        let arguments: Vec<_> = std::env::args_os().collect();
        let mut root = help::lay_out(Self::command());
        let matches = match root.try_get_matches_from_mut(&arguments) {
            Ok(matches) => matches,
            Err(error) => help::with_choices(error, &root, &arguments).exit(),
        };
        let cli = Self::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
        Self { words: words(&matches), ..cli }
    }

    /// Refuses a format that only other commands write.
    pub(crate) fn check_format(&self) -> Result<(), Failure> {
        let words = self.words.as_str();
        let is_list = words.ends_with(" list");
        let refusal = match self.output {
            Format::Name if !is_list => "name is for `host list` and every other `list`",
            Format::Csv
                if !is_list && !matches!(words, "host wipes" | "tenant usage" | "capacity" | "instance types") =>
            {
                "csv and name are for `host list` and every other `list`, csv also for `host wipes`, `tenant usage`, \
                 `instance types` and `capacity`"
            }
            Format::Dot | Format::Svg | Format::Mermaid if words != "rules graph" => {
                "dot, svg and mermaid are for `rules graph`"
            }
            Format::Ansible if words != "host list" => "ansible is for `host list` only",
            Format::Junit if words != "rules test" => "junit is for `rules test` only",
            Format::Sarif if words != "rules check" => "sarif is for `rules check` only",
            _ => return Ok(()),
        };
        Err(Failure::Usage(format!("--output {refusal}")))
    }
}

/// Returns the names of the chosen subcommands. An alias counts as the name for which it stands.
pub(crate) fn words(matches: &ArgMatches) -> String {
    let chosen = std::iter::successors(matches.subcommand(), |(_, inner)| inner.subcommand());
    chosen.map(|(name, _)| name).collect::<Vec<_>>().join(" ")
}

pub(crate) const EXAMPLES: &str = "\
Examples:
  sitectl top                                  # the site at a glance
  sitectl host list --group-by reason          # what hosts wait for
  sitectl host explain host-1                  # why this one does
  sitectl event list --since 24h               # who changed what
  sitectl instance create web --host any --vpc blue";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_line_is_well_formed() {
        Cli::command().debug_assert();
        help::lay_out(Cli::command()).debug_assert();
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
