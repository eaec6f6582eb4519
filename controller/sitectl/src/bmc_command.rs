//! `sitectl bmc`: the passwords, TLS keys and accounts of BMCs, and actions that BMCs have refused.

use std::time::SystemTime;

use clap::Subcommand;
use proto::site::{
    AcceptBmcAccountsRequest, AcceptBmcKeyRequest, BmcKey, BmcLoginRequest, HostEvent, HostRef, ListBmcKeysRequest,
    ListHostsRequest,
};
use rules::Purpose;
use types::one_line;

use crate::{
    bmc_accounts, bmc_check,
    connect::{Controller, ControllerArgs},
    failure::Failure,
    output::{Format, ago, table},
    purpose::is_in_state_for,
};

#[derive(Subcommand)]
pub(crate) enum BmcCommand {
    /// Tells what a setup would change on a host, and whether it would work; only reads, and needs no controller
    #[command(after_help = "Example:\n  sitectl bmc check 198.51.100.7 --user root --record r760")]
    Check(Box<bmc_check::CheckArgs>),
    #[command(flatten)]
    Site(SiteCommand),
}

#[derive(Subcommand)]
pub(crate) enum SiteCommand {
    /// Lists the TLS keys that BMCs have presented
    #[command(after_help = "Example:\n  sitectl bmc keys --changed")]
    Keys {
        /// Only those of this host and its DPUs, by machine id or name
        host: Option<String>,
        /// Only BMCs that present another key than the trusted one
        #[arg(long)]
        changed: bool,
    },
    /// Trusts the changed TLS key of a BMC, which then gets its password again
    #[command(after_help = "Example:\n  sitectl bmc accept-key host-1 --reason 'mainboard replaced'")]
    AcceptKey {
        /// The host or DPU, by machine id or name
        machine: String,
        /// The SHA-256 fingerprint of the public key that you have verified; any other is refused
        #[arg(long)]
        fingerprint: Option<String>,
    },
    /// Has a BMC's accounts read again, and trusts those of the alert BmcAccountsChanged that it still has
    #[command(after_help = "Example:\n  sitectl bmc accept-accounts host-3 --reason 'deleted the new account'")]
    AcceptAccounts {
        /// The host, by machine id or name
        #[arg(required_unless_present = "selector")]
        host: Option<String>,
        /// All hosts that match, as in `host list`, and have no other change than that of `--account`
        #[arg(long, short = 'l', conflicts_with = "host", requires = "accounts")]
        #[arg(value_parser = clap::builder::NonEmptyStringValueParser::new())]
        selector: Option<String>,
        /// Accepts a host only if no other account has changed than these
        #[arg(long = "account", value_name = "NAME")]
        accounts: Vec<String>,
    },
    /// Prints the address, user and password of a BMC; the audit log records that
    #[command(after_help = "Example:\n  sitectl bmc login host-3 --reason 'opening its web page'")]
    Login {
        /// The host or DPU, by machine id or name
        machine: String,
    },
    /// Marks passwords as due; each host rotates them when it is free
    #[command(
        after_help = "Examples:\n  sitectl bmc rotate host-3\n  sitectl bmc rotate --selector rack=r2 --what bmc,host-uefi"
    )]
    Rotate {
        /// The host, by machine id or name
        #[arg(required_unless_present = "selector")]
        host: Option<String>,
        /// All hosts that match, as in `host list`
        #[arg(long, short = 'l', conflicts_with = "host")]
        #[arg(value_parser = clap::builder::NonEmptyStringValueParser::new())]
        selector: Option<String>,
        /// Which passwords or keys; without `site.supernic_lock`, `nic-lockdown` waits for a service
        #[arg(long, value_delimiter = ',', default_value = "bmc", value_parser = ["bmc", "host-uefi", "dpu-uefi", "nic-lockdown"])]
        what: Vec<String>,
    },
    /// Retries the failed actions of a host at its BMCs now, also those that were given up
    #[command(after_help = "Example:\n  sitectl bmc retry host-1")]
    Retry {
        /// The host, by machine id or name
        host: String,
    },
}

pub(crate) async fn run(command: BmcCommand, controller: &ControllerArgs, format: Format) -> Result<String, Failure> {
    match command {
        BmcCommand::Check(args) => bmc_check::run(*args, format).await,
        BmcCommand::Site(command) => run_at_site(command, controller.connect().await?, format).await,
    }
}

async fn run_at_site(command: SiteCommand, mut controller: Controller, format: Format) -> Result<String, Failure> {
    let failure = controller.failure();
    match command {
        SiteCommand::Keys { host, changed } => {
            let request = ListBmcKeysRequest { host: host.unwrap_or_default(), changed, ..Default::default() };
            let answer = controller.site.list_bmc_keys(request).await.map_err(failure)?.into_inner();
            let none = if changed { "no BMC presents a changed key" } else { "no BMC has presented a key" };
            format.answer(&answer, |answer| {
                table(["MACHINE", "BMC", "STATUS", "SINCE", "KEY"], answer.keys.iter().map(row).collect(), none)
            })
        }
        SiteCommand::AcceptKey { machine, fingerprint } => {
            let request = AcceptBmcKeyRequest { machine, key: fingerprint.unwrap_or_default() };
            let answer = controller.site.accept_bmc_key(request).await.map_err(failure)?.into_inner();
            format.answer(&answer, |key| match key.trusted.as_str() {
                "" => format!("the BMC of {} gets its password at its new address", one_line(&key.machine)),
                trusted => format!("the BMC of {} is trusted with {trusted}", one_line(&key.machine)),
            })
        }
        SiteCommand::AcceptAccounts { host: None, selector, accounts } => {
            bmc_accounts::accept_on_many(controller, selector.unwrap_or_default(), &accounts, format).await
        }
        SiteCommand::AcceptAccounts { host: Some(host), accounts, .. } => {
            let request = HostRef { host: host.clone() };
            if accounts.is_empty() {
                controller.site.accept_bmc_accounts(request.clone()).await.map_err(failure)?;
            } else {
                let named = AcceptBmcAccountsRequest { host, only: accounts };
                controller.site.accept_named_bmc_accounts(named).await.map_err(failure)?;
            }
            format.answer(&request, |request| {
                format!(
                    "the BMC of {} is read again: each account of the alert that it still has is then trusted",
                    one_line(&request.host)
                )
            })
        }
        SiteCommand::Login { machine } => {
            let answer =
                controller.site.show_bmc_login(BmcLoginRequest { machine }).await.map_err(failure)?.into_inner();
            format.answer(&answer, |login| format!("{}\n{}\n{}", login.url, login.username, login.password))
        }
        SiteCommand::Rotate { host, selector, what } => {
            let hosts = match (host, selector) {
                (Some(host), _) => {
                    let host = controller.site.get_host(HostRef { host }).await.map_err(failure)?.into_inner();
                    Vec::from_iter(host.summary)
                }
                (None, selector) => {
                    let request = ListHostsRequest { selector: selector.unwrap_or_default(), ..Default::default() };
                    let hosts = controller.matching_hosts(&request).await?;
                    if hosts.is_empty() {
                        return Err(Failure::NotFound(format!("no host matches `{}`", request.selector)));
                    }
                    hosts
                }
            };
            let (leaving, hosts): (Vec<_>, Vec<_>) =
                hosts.into_iter().partition(|host| is_in_state_for(host, Purpose::Decommissioning));
            leaving.iter().for_each(|host| crate::terminal::warn(&format!("{} is left out", one_line(&host.name))));
            let hosts: Vec<_> = hosts.into_iter().map(|host| host.name).collect();
            if hosts.is_empty() {
                return Err(Failure::Refused("a host that leaves the site gets no new passwords".to_owned()));
            }
            for (host, what) in hosts.iter().flat_map(|host| what.iter().map(move |what| (host.clone(), what))) {
                let (kind, failure) = (format!("credentials.{}", what.replace('-', "_")), controller.failure());
                let event = HostEvent { host, kind, arguments: [("value".to_owned(), "due".to_owned())].into() };
                controller.site.report_host_event(event).await.map_err(failure)?;
            }
            format.answer(&hosts, |hosts| format!("{} due on {}", what.join(", "), one_line(&hosts.join(", "))))
        }
        SiteCommand::Retry { host } => {
            let request = HostRef { host };
            controller.site.retry_bmc_actions(request.clone()).await.map_err(failure)?;
            format.answer(&request, |request| format!("failed actions of {} are retried", one_line(&request.host)))
        }
    }
}

/// It shows the key that the BMC has presented last.
fn row(key: &BmcKey) -> [String; 5] {
    let (status, since, shown) = match key.presented.as_str() {
        "" => ("trusted", &key.trusted_at, &key.trusted),
        _ => ("changed", &key.presented_at, &key.presented),
    };
    [key.machine.clone(), key.url.clone(), status.to_owned(), ago(since, SystemTime::now()), shown.clone()]
}
