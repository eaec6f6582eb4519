//! The verbs that each make one kind of request. The rules decide if and when a request is carried out.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use fleet::RequestKind;
use proto::site::{HostRef, HostRequest};

use super::{
    bulk::Plan,
    completion::is_decommissioned,
    expected,
    harm::harm,
    request::{Manner, one},
    several::Several,
};
use crate::{
    connect::Controller,
    events::{check_reason, seconds},
    failure::Failure,
    output::Format,
    question::Consent,
    terminal,
};

#[derive(clap::Subcommand)]
pub(crate) enum RequestVerb {
    /// Deletes the records of a host or an expected host; decommission a host first if it still works
    #[command(after_help = "Example:\n  sitectl host delete host-7 --reason scrapped")]
    Delete {
        #[command(flatten)]
        options: Options,
        /// Also if the host has an instance, which loses its network at once
        #[arg(long)]
        force: bool,
    },
    /// Unlocks a free host and resets it to factory settings, so that it can leave the site
    #[command(after_help = "Examples:
  sitectl host decommission host-7 --reason sold --wait
  sitectl host decommission --rack r7 --dry-run --plan r7.json
  sitectl host decommission --plan r7.json")]
    Decommission(Options),
    /// Sets a host up again from the start of its lifecycle; to restart it, see `reboot`
    #[command(after_help = "Example:\n  sitectl host reset host-1 --reason 'new mainboard'")]
    Reset(Options),
    /// Retries the step at which a host has failed
    #[command(after_help = "Example:\n  sitectl host retry host-1")]
    Retry(Options),
    /// Updates a host's firmware to the wanted versions
    #[command(after_help = "Example:\n  sitectl host update-firmware --rack r7")]
    UpdateFirmware {
        #[command(flatten)]
        options: Options,
        /// Does not wait for the consent of its tenant, whose instance is restarted
        #[arg(long, conflicts_with = "withdraw")]
        force: bool,
        /// Leaves the update to an external service that updates whole racks
        #[arg(long, conflicts_with = "withdraw")]
        by_rack_service: bool,
    },
    /// Confirms that you have made the manual firmware update for which a host waits
    #[command(after_help = "Example:\n  sitectl host confirm-firmware host-1")]
    ConfirmFirmware(Options),
    /// Installs a host's DPUs again
    #[command(after_help = "Example:\n  sitectl host reinstall-dpus host-1 --wait")]
    ReinstallDpus {
        #[command(flatten)]
        options: Options,
        /// Does not wait for the consent of its tenant, whose instance is restarted
        #[arg(long, conflicts_with = "withdraw")]
        force: bool,
        /// Only this DPU; may be repeated
        #[arg(long = "dpu", value_name = "NAME", conflicts_with = "withdraw")]
        dpus: Vec<String>,
        /// Starts an installation that is under way again from its beginning
        #[arg(long, conflicts_with_all = ["force", "dpus"])]
        restart: bool,
    },
    /// Runs the validation tests on a host once it is free
    #[command(after_help = "Example:\n  sitectl host validate host-1 --test memory")]
    Validate {
        #[command(flatten)]
        options: Options,
        /// Only this test
        #[arg(long, conflicts_with = "withdraw")]
        test: Option<String>,
    },
    /// Compares a host's hardware with its SKU again
    #[command(after_help = "Example:\n  sitectl host verify-sku host-1")]
    VerifySku(Options),
    /// Makes a host boot from a newly chosen interface
    #[command(after_help = "Example:\n  sitectl host configure-boot host-1")]
    ConfigureBoot(Options),
    /// Installs the image or script of a host's instance again, which overwrites the tenant's disk
    #[command(after_help = "Example:\n  sitectl host reinstall host-1 --reason 'the tenant asked for it'")]
    Reinstall(Options),
}

#[derive(clap::Args)]
pub(crate) struct Options {
    /// Machine id or name
    #[arg(required_unless_present_any = ["rack", "selector", "plan"], conflicts_with_all = ["several", "plan"])]
    host: Option<String>,
    #[command(flatten)]
    several: Several,
    /// Withdraws the request instead
    #[arg(long)]
    withdraw: bool,
    /// Only shows which hosts would accept the request
    #[arg(long)]
    dry_run: bool,
    /// With --dry-run and --rack or --selector, writes those hosts to this file; alone, makes the request for them
    #[arg(long, value_name = "FILE")]
    plan: Option<PathBuf>,
    #[command(flatten)]
    consent: Consent,
    /// Waits until the work is done, and fails if the host stops for an operator
    #[arg(long, conflicts_with_all = ["several", "plan", "dry_run", "withdraw"])]
    wait: bool,
    /// With --wait, fails after this time; the work goes on
    #[arg(long, value_name = "TIME", default_value = "30m", value_parser = seconds, requires = "wait")]
    timeout: u64,
}

/// What a verb and its options ask for.
struct Order {
    /// These words after `sitectl host` carry out a plan of this order.
    verb: &'static str,
    kind: RequestKind,
    arguments: Vec<(&'static str, String)>,
    refuses_rented: bool,
    options: Options,
}

impl RequestVerb {
    pub(super) async fn run(
        self,
        controller: Controller,
        needs_reason: bool,
        format: Format,
    ) -> Result<String, Failure> {
        let order = self.into_order();
        if needs_reason && !order.options.dry_run {
            check_reason(controller.why.as_deref())?;
        }
        match (&order.options.host, order.options.several.selector(), &order.options.plan) {
            (Some(host), ..) => order.for_host(host, controller, format).await,
            (None, Some(selector), _) => order.for_selector(selector, controller, format).await,
            (None, None, Some(file)) => order.for_plan(file, controller, format).await,
            (None, None, None) => Err(Failure::Usage("name a host, a --rack or a --selector".to_owned())),
        }
    }

    fn into_order(self) -> Order {
        let order = |verb, kind, options| Order { verb, kind, arguments: Vec::new(), refuses_rented: false, options };
        match self {
            Self::Delete { options, force: true } => order("delete --force", RequestKind::ForceDelete, options),
            Self::Delete { options, force: false } => {
                Order { refuses_rented: !options.withdraw, ..order("delete", RequestKind::ForceDelete, options) }
            }
            Self::Decommission(options) => order("decommission", RequestKind::Decommission, options),
            Self::Reset(options) => order("reset", RequestKind::Reset, options),
            Self::Retry(options) => order("retry", RequestKind::Retry, options),
            Self::UpdateFirmware { options, force, by_rack_service } => {
                order("update-firmware", RequestKind::HostReprovision, options)
                    .with_flag("approved", force)
                    .with_flag("rack", by_rack_service)
            }
            Self::ConfirmFirmware(options) => order("confirm-firmware", RequestKind::ManualUpgradeDone, options),
            Self::ReinstallDpus { options, restart: true, .. } => {
                order("reinstall-dpus --restart", RequestKind::DpuReprovisionRestart, options)
            }
            Self::ReinstallDpus { options, force, dpus, .. } => {
                order("reinstall-dpus", RequestKind::DpuReprovision, options)
                    .with_flag("approved", force)
                    .with_list("dpus", &dpus)
            }
            Self::Validate { options, test } => {
                order("validate", RequestKind::MachineValidation, options).with_list("test", test.as_slice())
            }
            Self::VerifySku(options) => order("verify-sku", RequestKind::BomValidation, options),
            Self::ConfigureBoot(options) => order("configure-boot", RequestKind::BootConfiguration, options),
            Self::Reinstall(options) => order("reinstall", RequestKind::CustomIpxe, options),
        }
    }
}

impl Order {
    fn with_flag(mut self, name: &'static str, is_set: bool) -> Self {
        if is_set {
            self.arguments.push((name, "true".to_owned()));
        }
        self
    }

    fn with_list(mut self, name: &'static str, values: &[String]) -> Self {
        if !values.is_empty() {
            self.arguments.push((name, values.join(",")));
        }
        self
    }

    fn request(&self, host: &str) -> HostRequest {
        HostRequest {
            host: host.to_owned(),
            kind: self.kind.to_string(),
            withdraw: self.options.withdraw,
            arguments: self.arguments.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect(),
        }
    }

    async fn for_host(&self, name: &str, mut controller: Controller, format: Format) -> Result<String, Failure> {
        let Options { withdraw, dry_run, consent, wait, timeout, .. } = self.options;
        if self.kind == RequestKind::ForceDelete && !withdraw {
            let found = controller.site.get_host(HostRef { host: name.to_owned() }).await;
            let host = match found.map_err(controller.failure()) {
                Err(unknown @ Failure::NotFound(_)) => {
                    return expected::delete(&mut controller, name, dry_run, format).await?.ok_or(unknown);
                }
                found => found?.into_inner().summary.unwrap_or_default(),
            };
            if host.instance_id.is_empty() && !is_decommissioned(&mut controller, &host, &mut None).await {
                terminal::warn(&format!(
                    "{name} is not decommissioned, so it keeps any lockdown and passwords that the site has set"
                ));
            }
        }
        let wait = wait.then_some(Duration::from_secs(timeout));
        let manner = Manner { verb: Some(self.verb), dry_run, consent, wait, refuses_rented: self.refuses_rented };
        match one(self.request(name), manner, controller.clone(), format).await {
            Err(failure) => Err(expected::instead_of(failure, name, &mut controller).await),
            done => done,
        }
    }

    async fn for_selector(
        &self,
        selector: String,
        mut controller: Controller,
        format: Format,
    ) -> Result<String, Failure> {
        let request = self.request("");
        let file = self.options.plan.as_deref();
        let needs_plan = harm(&request).is_some_and(|harm| harm.needs_plan);
        if !self.options.dry_run && (needs_plan || file.is_some()) {
            return Err(Failure::Usage(format!(
                "first write a saved selection with `--dry-run --plan FILE`, read the answer, and then run \
                 `sitectl host {} --plan FILE`",
                self.verb
            )));
        }
        let plan = Plan::select(&mut controller, selector, request).await?;
        self.follow(plan, file, controller, format).await
    }

    async fn for_plan(&self, file: &Path, controller: Controller, format: Format) -> Result<String, Failure> {
        if self.options.withdraw || !self.arguments.is_empty() {
            return Err(Failure::Usage(
                "a saved selection has the options with which it was written: leave them out".to_owned(),
            ));
        }
        let plan = Plan::read(file)?;
        if plan.kind() != self.kind.to_string() {
            return Err(Failure::Usage(format!(
                "the saved selection is for `{}`, not for `{}`",
                plan.kind(),
                self.kind
            )));
        }
        self.follow(plan, None, controller, format).await
    }

    /// Carries a plan out. A dry run only tries it, and writes it to `output`.
    async fn follow(
        &self,
        plan: Plan,
        output: Option<&Path>,
        mut controller: Controller,
        format: Format,
    ) -> Result<String, Failure> {
        let plan = plan.for_verb(self.verb);
        if self.refuses_rented {
            plan.check_none_rented()?;
        }
        if self.options.dry_run {
            plan.try_out(&mut controller, output, format).await
        } else {
            plan.carry_out(&mut controller, self.options.consent, format).await
        }
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;

    #[derive(clap::Parser)]
    struct Line {
        #[command(subcommand)]
        verb: RequestVerb,
    }

    #[test]
    fn each_verb_makes_its_request() {
        for (line, request) in [
            ("delete", "force_delete"),
            ("delete --force", "force_delete"),
            ("decommission", "decommission"),
            ("reset", "reset"),
            ("retry", "retry"),
            ("update-firmware", "host_reprovision"),
            ("update-firmware --force --by-rack-service", "host_reprovision approved=true rack=true"),
            ("confirm-firmware", "manual_upgrade_done"),
            ("reinstall-dpus --force --dpu a --dpu b", "dpu_reprovision approved=true dpus=a,b"),
            ("reinstall-dpus --restart", "dpu_reprovision_restart"),
            ("validate --test memory", "machine_validation test=memory"),
            ("verify-sku", "bom_validation"),
            ("configure-boot", "boot_configuration"),
            ("reinstall", "custom_ipxe"),
        ] {
            let order = Line::try_parse_from(format!("host {line} host-1").split(' ')).unwrap().verb.into_order();
            let mut words = vec![order.kind.to_string()];
            words.extend(order.arguments.iter().map(|(name, value)| format!("{name}={value}")));
            assert_eq!(words.join(" "), request);
            assert!(line.starts_with(order.verb), "{line}");
        }
    }
}
