//! Finds out whether the host could boot over HTTP from its boot port.

use std::collections::BTreeSet;

use types::MacAddress;

use super::report::CheckReport;
use crate::{
    BmcError, Class, boot,
    identity::{bmc_macs, links_to_bmc},
    lenovo_nics::NicOrder,
    machine::Machine,
    manager,
    wire::DryRun,
};

const TOPIC: &str = "boot order";

/// The network ports that a BMC shows, as far as they can be read. MAC addresses are in lower case.
#[derive(Default)]
struct Ports {
    /// The host may be able to boot from these.
    of_host: BTreeSet<String>,
    /// These are the BMC's own, or lead to it.
    of_bmc: BTreeSet<String>,
    /// The host has boot options for the network, but none of them for HTTP.
    lacks_http: bool,
}

impl Ports {
    async fn read(machine: &Machine<'_>) -> Result<Self, BmcError> {
        let system = machine.system().await?;
        let options = boot::network_options(machine, &system).await.unwrap_or_default();
        let links = links_to_bmc(machine).await.unwrap_or_default();
        let mut of_bmc: BTreeSet<String> = links.iter().map(MacAddress::to_string).collect();
        of_bmc.extend(options.iter().filter(|option| option.is_usb).map(|option| option.mac.clone()));

        let mut of_host = BTreeSet::from_iter(manager::nic_macs(machine).await.unwrap_or_default());
        of_host.extend(options.iter().map(|option| option.mac.clone()));
        if machine.class == Class::LenovoXcc
            && let Ok(order) = NicOrder::read(machine, &system).await
        {
            of_host.extend(order.macs());
        }
        of_host.retain(|mac| !of_bmc.contains(mac));

        let own = bmc_macs(machine).await.unwrap_or_default();
        of_bmc.extend(own.iter().map(MacAddress::to_string).filter(|mac| !of_host.contains(mac)));
        let lacks_http = !options.is_empty() && !options.iter().any(|option| option.is_http);
        Ok(Self { of_host, of_bmc, lacks_http })
    }

    fn hint(&self) -> String {
        if self.of_host.is_empty() {
            return String::new();
        }
        format!("; the BMC lists {}", Vec::from_iter(self.of_host.iter().map(String::as_str)).join(", "))
    }
}

/// Rehearses putting the boot port first. `may_get_options` says that a setup of the BIOS can bring new boot options.
pub(super) async fn rehearse(machine: &Machine<'_>, dry_run: &DryRun, may_get_options: bool, report: &mut CheckReport) {
    const NO_HTTP: &str = "the host shows no way to boot over HTTP: all its boot options for the network use PXE";
    let ports = Ports::read(machine).await.unwrap_or_default();
    let hint = ports.hint();
    let cannot_boot = ports.lacks_http && !may_get_options;
    let Some(mac) = report.boot_mac.clone() else {
        report.note_not_checked(TOPIC, &format!("the boot port is not known: give it with --mac{hint}"));
        if cannot_boot {
            report.note_missing(TOPIC, NO_HTTP);
        }
        return;
    };
    if ports.of_bmc.contains(&mac) {
        report.note_missing(TOPIC, &format!("{mac} belongs to the BMC or its link to the host: give another{hint}"));
        return;
    }

    let result = Box::pin(boot::put_first(machine, Some(&mac))).await;
    let changes = dry_run.take_changes();
    let is_listed = dry_run.has_seen_any(&[":", "", "_", "-"].map(|separator| mac.replace(':', separator)));
    if !is_listed {
        report.note_not_checked(TOPIC, &format!("the BMC lists {mac} nowhere, so --mac may be mistyped{hint}"));
    }
    let has_no_option = result == Err(boot::no_option(machine, &mac));
    if has_no_option && cannot_boot {
        report.note_missing(TOPIC, NO_HTTP);
    } else if has_no_option && may_get_options {
        let why = format!("{mac} has no HTTP boot option yet, which may come with the BIOS's new settings");
        report.note_not_checked(TOPIC, &why);
    } else if report.require(TOPIC, result).is_some() {
        report.setup.boot_order = Some(changes);
    }
}
