//! A rule can make the site forget that a tenant's system has called home, which a system does only when it boots.

use std::time::Duration;

use crate::{bmc::Machine, site::Site, violation::Check};

/// What a tenant has last seen can be older than its system's call by this time.
const GRACE: Duration = Duration::from_secs(60);
/// This long after the rollback, a tenant restarts a server that is still not shown as ready.
const PATIENCE: Duration = Duration::from_secs(5 * 60);

pub(super) fn judge(site: &Site) {
    let since_rollback = site.clock.elapsed().saturating_sub(site.world.rule_edits.noticed_at);
    if site.setup.edited.is_empty() || since_rollback > PATIENCE * 2 {
        return;
    }
    for server in site.world.tenants.servers.iter().filter(|server| server.shown.details.contains("call home")) {
        let rental = site.careless.as_ref().and_then(|careless| careless.rentals.get(&server.id));
        if !rental.is_some_and(|rental| rental.runs()) || site.running_system(server.at).is_none() {
            continue;
        }
        let subject = format!("the call home of {}", server.title());
        let text = format!("the site waits for {subject}, which it had before the rules were edited");
        site.suspect(Check::Ready, &subject, GRACE, text);
        if since_rollback > PATIENCE {
            site.say(&format!("the tenant of {} restarts it", server.title()), "");
            site.machines.with(&site.hosts[server.at].bmc, Machine::restart_itself);
        }
    }
}
