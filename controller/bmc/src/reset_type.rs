//! Chooses among the reset types that a BMC allows. Pure.

use crate::{Class, ResetType};

/// The reset types to send, one after the other; `None` if the BMC allows nothing with that effect. `allowed` is `None`
/// if it declares no list.
pub(crate) fn choose(class: Class, wanted: ResetType, allowed: Option<&[&str]>) -> Option<&'static [&'static str]> {
    let is_allowed = |name: &&str| allowed.is_none_or(|allowed| allowed.contains(name));
    alternatives(class, wanted).iter().copied().find(|steps| steps.iter().all(is_allowed))
}

/// The best one first. What the operating system can ignore is the last substitute for a forced reset.
fn alternatives(class: Class, wanted: ResetType) -> &'static [&'static [&'static str]] {
    match wanted {
        // This is an iLO's warm reset.
        ResetType::ForceRestart if class == Class::Hpe => {
            &[&["GracefulRestart"], &["ForceRestart"], &["PowerCycle"], &["ForceOff", "On"]]
        }
        ResetType::ForceRestart => {
            &[&["ForceRestart"], &["PowerCycle"], &["ForceOff", "On"], &["ForceOff", "ForceOn"], &["GracefulRestart"]]
        }
        ResetType::GracefulRestart => &[&["GracefulRestart"], &["ForceRestart"], &["PowerCycle"], &["ForceOff", "On"]],
        ResetType::On => &[&["On"], &["ForceOn"]],
        ResetType::ForceOff => &[&["ForceOff"], &["GracefulShutdown"]],
        // A short press of the button asks a running system to shut down. Only the caller may decide to cut the power.
        ResetType::GracefulShutdown => &[&["GracefulShutdown"], &["PushPowerButton"]],
        // Callers check that the machine is off before they power it on.
        ResetType::PowerCycle => &[&["PowerCycle"]],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_reset_type_is_replaced_by_the_nearest_allowed_one() {
        for (wanted, allowed, sent) in [
            (ResetType::ForceRestart, "GracefulRestart PowerCycle ForceRestart", Some("ForceRestart")),
            (ResetType::ForceRestart, "On ForceOff GracefulRestart PowerCycle", Some("PowerCycle")),
            (ResetType::ForceRestart, "On ForceOff GracefulRestart", Some("ForceOff On")),
            (ResetType::ForceRestart, "On GracefulRestart", Some("GracefulRestart")),
            (ResetType::ForceRestart, "ForceOff Nmi", None),
            (ResetType::On, "ForceOn ForceOff", Some("ForceOn")),
            (ResetType::ForceOff, "On GracefulShutdown", Some("GracefulShutdown")),
            (ResetType::GracefulShutdown, "On ForceOff PushPowerButton", Some("PushPowerButton")),
            (ResetType::GracefulShutdown, "On ForceOff", None),
            (ResetType::PowerCycle, "On ForceOff ForceRestart", None),
        ] {
            let list: Vec<&str> = allowed.split(' ').collect();
            let chosen = choose(Class::Generic, wanted, Some(&list)).map(|steps| steps.join(" "));
            assert_eq!(chosen.as_deref(), sent, "{wanted:?} of {allowed}");
        }
        assert_eq!(choose(Class::Hpe, ResetType::ForceRestart, None), Some(["GracefulRestart"].as_slice()));
    }
}
