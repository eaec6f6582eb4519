//! Which script a host gets for what its rules choose. Pure.
//!
//! These guards hold whatever the rules say: a tenant's installer goes only through the host's DPU, and an identity only
//! to the admin address of a host on which no tenant's system can still run. A host without DPUs has one address for both.

use fleet::{HostRecord, boot::BootRecord, network::unconfirmed_network};
use proto::forge::instance_operating_system_config::Variant;
use rules::{BootTarget, Purpose, RuleSet, StatePath};
use types::Timestamp;

use super::service::BootService;
use crate::interlocks::Possession;

/// How a request is known to be a host's.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Route {
    /// It is from the host's admin address.
    AdminAddress,
    /// It is from an address of the host's instance, which other hosts of the VPC can use, too.
    InstanceAddress,
    /// A DPU of the host has relayed it.
    Dpu,
    /// It is from the address that a host without DPUs has leased.
    Lease,
}

/// A host's request for its script.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Request {
    pub(crate) route: Route,
    /// What the rules choose.
    pub(crate) choice: Option<BootTarget>,
    /// Whether the rules have any `boots` line.
    pub(crate) declares_boots: bool,
    /// The answer of [`has_no_tenant`] for the host.
    pub(crate) has_no_tenant: bool,
    /// Whether the site is paused after a restore.
    pub(crate) paused: bool,
    pub(crate) now: Timestamp,
}

/// The kind of script that a host gets. Reasons are for its console, where a tenant may read them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Plan<'a> {
    /// The discovery image, with the host's identity.
    Discovery,
    /// The image without an identity: it asks the DPU for its task.
    RelayedImage(BootTarget),
    /// The tenant's own script.
    TenantScript(&'a str),
    /// Ask the DPU.
    AskDpu,
    /// Boot the disk.
    Disk,
    /// Leave iPXE, because the service is not in charge of the host.
    Leave(&'static str),
    /// Ask again.
    Wait(&'static str),
}

const UNCONFIRMED: &str = "the DPUs have not confirmed the network of this host";

/// What to answer.
pub(crate) fn plan<'a>(service: &BootService, record: &'a HostRecord, request: Request) -> Plan<'a> {
    if !request.declares_boots {
        return Plan::Leave("the rules of the site do not say what hosts boot");
    }
    if record.dpu_positions().is_none() && request.route != Route::Lease {
        return Plan::Leave("the boot service cannot identify a host without DPUs");
    }
    match request.choice {
        None => Plan::Wait("the rules choose nothing in the present state"),
        // The database has gone back to before a release, after which the DPU has left the tenant's network.
        Some(BootTarget::Disk) if request.route == Route::AdminAddress && may_have_tenants_system(record) => {
            Plan::Wait("this host has asked from the admin network, where no tenant's system may run")
        }
        Some(BootTarget::Disk) => Plan::Disk,
        // The backup may be from before an installation or an allocation.
        Some(_) if request.paused => Plan::Wait("the site is paused"),
        Some(BootTarget::Installer) => installer(record, request.route),
        Some(BootTarget::Discovery) if record.instance.is_some() && !request.has_no_tenant => {
            Plan::RelayedImage(BootTarget::Discovery)
        }
        Some(BootTarget::Discovery) => identity_refusal(service, record, request).map_or(Plan::Discovery, Plan::Wait),
    }
}

fn may_have_tenants_system(record: &HostRecord) -> bool {
    !record.host.use_admin_network || record.fenced_dpu().is_some()
}

/// Whether the host is meant to be on the admin network, and has no instance, or one that waits for its first hand-over
/// while the rules do other work, such as wiping a new disk.
pub(crate) fn has_no_tenant(record: &HostRecord, rules: &RuleSet) -> bool {
    let is_prepared = || !Possession::of(record).is_handed_over() && is_other_work(&record.life.state, rules);
    record.host.use_admin_network && (record.instance.is_none() || is_prepared())
}

/// True if a state is known to be neither `free` nor `assigned`. The default names count beside the declared ones, and
/// nothing is known under a pack that has no state for `assigned`.
fn is_other_work(state: &StatePath, rules: &RuleSet) -> bool {
    let may_be_for = |purpose: Purpose| purpose.is_default_of(state.as_str()) || rules.is_for(purpose, state);
    !may_be_for(Purpose::Free) && !may_be_for(Purpose::Assigned) && rules.first_state_for(Purpose::Assigned).is_some()
}

fn installer(record: &HostRecord, route: Route) -> Plan<'_> {
    let Some(instance) = record.instance.as_ref().filter(|_| !record.host.use_admin_network) else {
        return Plan::Wait("this host is not on the network of a tenant");
    };
    if unconfirmed_network(record).is_some() {
        return Plan::Wait(UNCONFIRMED);
    }
    match (route, instance.config.os.as_ref().and_then(|os| os.variant.as_ref())) {
        (Route::AdminAddress | Route::InstanceAddress, _) => Plan::AskDpu,
        (Route::Dpu | Route::Lease, Some(Variant::Ipxe(inline))) => Plan::TenantScript(&inline.ipxe_script),
        (Route::Dpu | Route::Lease, _) => Plan::RelayedImage(BootTarget::Installer),
    }
}

/// Why whatever runs on the host may not get the identity of its discovery image.
fn identity_refusal(service: &BootService, record: &HostRecord, request: Request) -> Option<&'static str> {
    if !matches!(request.route, Route::AdminAddress | Route::Lease) || !request.has_no_tenant {
        return Some("this host has not asked from its address on the admin network");
    }
    if record.lacks_primary_dpu() || unconfirmed_network(record).is_some() {
        return Some(UNCONFIRMED);
    }
    if !record.is_cleaning_due() || !service.issues_tokens() {
        return None;
    }
    let (restarted, trusted) = (record.started_at(), BootRecord::of(record).booted_from_network_at());
    let left_tenant = record.network_changed_at();
    match restarted {
        _ if trusted > restarted => None,
        Some(restarted) if trusted.is_some() || restarted > left_tenant => {
            if restarted < service.started_at && service.started_at <= request.now {
                // Firmware that finds no boot service boots the disk.
                Some("the boot service was down when this host restarted, so it has to be restarted again")
            } else {
                (request.now < restarted.after(service.restart_grace)).then_some("this host is being restarted")
            }
        }
        _ => Some("this host has not been restarted since it left its tenant"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_or_wrong_purpose_does_not_make_a_tenants_state_other_work() {
        let states = r#"
            initial("Rented");
            state("Rented").no_sla().go("Wiping");
            state("Wiping").terminal().no_sla().wait("End");"#;
        let declared = r#"purpose("assigned", "Rented"); purpose("free", []);"#;
        for (purposes, state, expected) in [
            (declared, "Wiping", true),
            (declared, "Rented", false),
            (declared, "Assigned/Init", false),
            (declared, "Ready", false),
            ("", "Rented", false),
        ] {
            let files = [("a.rhai".to_owned(), format!("{states}{purposes}"))];
            let rules = rules::load_files(files, &rules::LoadOptions::default()).unwrap();
            assert_eq!(is_other_work(&state.into(), &rules), expected, "{purposes} {state}");
        }
    }
}
