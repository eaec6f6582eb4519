//! The area `updates`, from what the driver of that name has stored.

use std::collections::BTreeSet;

use fleet::{
    HostRecord, Request,
    RequestKind::{DpuReprovision, HostReprovision},
    hardware::Standing,
};

use crate::firmware::reboot;

/// What was stored before the site turned the driver off counts for nothing.
pub(super) fn updates(record: &HostRecord, site: &rules::Site) -> rules::Updates {
    let standing = site.firmware_check.then(|| Standing::of(record)).flatten().unwrap_or_default();
    let outdated = |of_dpu: bool| {
        let names = standing.outdated().filter(|one| one.of_dpu == of_dpu).map(|one| one.component.clone());
        Vec::from_iter(names.collect::<BTreeSet<_>>())
    };
    let is_own = |kind| record.request(kind).is_some_and(|request| request.argument(Request::AUTOMATIC).is_some());
    // What a tenant is offered is not for the rules to begin.
    let may_begin = |kind| record.instance.is_none() && standing.offers(record, kind);
    let awaits_boot = site.firmware_check
        && (reboot::awaited_since(record, site).is_some() || reboot::untried_since(record, &standing, site).is_some());
    let is_first = standing.first_trials().next().is_some();
    let is_free = record.instance.is_none();
    rules::Updates {
        host_outdated: outdated(false),
        dpus_outdated: outdated(true),
        unread: site.firmware_check && !(standing.is_fresh(record) && standing.unknown.is_empty()),
        host_may_begin: may_begin(HostReprovision),
        dpus_may_begin: may_begin(DpuReprovision),
        host_requested: is_own(HostReprovision),
        dpus_requested: is_own(DpuReprovision),
        unproven: is_free && (awaits_boot || is_first),
        awaits_boot: is_free && awaits_boot,
        restart_due: is_free && standing.is_restart_due && standing.is_fresh(record),
    }
}
