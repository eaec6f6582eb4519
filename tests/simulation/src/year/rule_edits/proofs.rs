//! Holds the proofs against the interlocks: a pack that is called safe is never held for a tenant or a wipe.

use app::Interlock;

use crate::{site::Site, violation::Check};

pub(super) fn judge(site: &Site) {
    if site.world.rule_edits.has_run_unproved_pack {
        return;
    }
    for (at, (interlock, action)) in &site.holds {
        // docs/invariants.md: a proof says nothing of a host that another pack has moved.
        let was_moved_by_other_pack = site.is_misled(*at) && !site.has_edited_rules();
        if was_moved_by_other_pack || !matches!(interlock, Interlock::Tenant | Interlock::Wipe) {
            continue;
        }
        let name = &site.hosts[*at].name;
        let circumstances = site.circumstances(*at);
        let text = format!("the rules are called safe, but `{interlock}` holds {action} for {name}{circumstances}");
        site.violation(Check::Proof, name, text);
    }
}
