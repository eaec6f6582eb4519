//! One difference in what two packs do to a host: how grave it is, and its words.

use super::effect::{Effect, ImpactOf, impact};
use crate::ir::{pack::Pack, purpose::Purpose, signature::Impact, view::Prevented};

/// An effect that only one of two packs has for some hosts.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Change {
    /// It is the new pack that has the effect.
    pub(super) is_new: bool,
    pub(super) effect: Effect,
}

/// The order in which changes are told.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Gravity {
    Retires,
    Destroys,
    Interrupts,
    Offers,
    HoldsUp,
    Withholds,
    Acts,
    Begins,
    Ceases,
    Other,
}

/// What is known of the hosts to which a change happens.
pub(super) struct Affected<'a> {
    /// A tenant uses one of them, and has not released it.
    pub(super) are_used: bool,
    /// The states that they are in.
    pub(super) states: Vec<&'a str>,
}

fn is_for(pack: &Pack, purposes: &[Purpose], state: &str) -> bool {
    purposes.iter().any(|purpose| pack.purposes.includes(*purpose, state))
}

impl Change {
    /// An action counts as destroying or interrupting only where a tenant would lose something by it.
    pub(super) fn gravity(&self, pack: &Pack, impacts: ImpactOf, hosts: &Affected<'_>) -> Gravity {
        let is_retiring = |state: &str| is_for(pack, &[Purpose::Decommissioning, Purpose::Deletion], state);
        let has_failed = |state: &&str| is_for(pack, &[Purpose::Failed, Purpose::PhaseFailed], state);
        match (&self.effect, self.is_new) {
            (Effect::Decides(_), _) => Gravity::Other,
            (Effect::Deletes, true) => Gravity::Retires,
            (Effect::Enters(to), true) if is_retiring(to) && !hosts.states.iter().all(|from| is_retiring(from)) => {
                Gravity::Retires
            }
            (Effect::Enters(to), true) if is_for(pack, &[Purpose::Free], to) && hosts.states.iter().any(has_failed) => {
                Gravity::Offers
            }
            (Effect::Boots(_), true) if hosts.are_used => Gravity::Destroys,
            (Effect::Does(action), true) => match impact(pack, impacts, action) {
                Impact::Destroys if hosts.are_used => Gravity::Destroys,
                Impact::Interrupts if hosts.are_used => Gravity::Interrupts,
                _ => Gravity::Acts,
            },
            (Effect::Allocatable, true) => Gravity::Offers,
            (Effect::HoldsUp, true) => Gravity::HoldsUp,
            (Effect::Allows(what), false) if *what == Prevented::Release.name() => Gravity::HoldsUp,
            (Effect::Allocatable, false) => Gravity::Withholds,
            (Effect::Boots(_), _) => Gravity::Acts,
            (_, true) => Gravity::Begins,
            (_, false) => Gravity::Ceases,
        }
    }

    /// Returns the words for `Comparison::consequences`. Scripts match them, so they stay as they were released.
    pub(super) fn listed_as(&self, gravity: Gravity) -> String {
        match (&self.effect, gravity) {
            (Effect::Does(action), Gravity::Destroys) if !action.starts_with("instance.release") => {
                format!("can now erase or destroy, by {action}")
            }
            (Effect::Does(action), Gravity::Interrupts) => format!("can now restart or interrupt, by {action}"),
            (Effect::Deletes, Gravity::Retires) => "can now delete a host".to_owned(),
            (Effect::Enters(_), Gravity::Offers) => self.describe(Gravity::Begins),
            _ => self.describe(gravity),
        }
    }

    pub(super) fn describe(&self, gravity: Gravity) -> String {
        match (&self.effect, gravity) {
            (Effect::Does(action), _) if self.is_new && action.starts_with("instance.release") => {
                format!("can now end an instance, by {action}")
            }
            (Effect::Does(action), Gravity::Destroys) => format!("can now destroy or erase, by {action}"),
            (Effect::Does(action), Gravity::Interrupts) => format!("can now interrupt or restart, by {action}"),
            (Effect::Enters(state), Gravity::Retires) => format!("can now destroy a host, by sending it to {state}"),
            (Effect::Enters(state), Gravity::Offers) => {
                format!("can now offer a host that has failed, by sending it to {state}")
            }
            (Effect::Deletes, Gravity::Retires) => "can now destroy a host, by deleting it".to_owned(),
            (Effect::Allows(_), Gravity::HoldsUp) => "can now refuse a tenant's release".to_owned(),
            (_, Gravity::Withholds) => "can now withhold a host from tenants".to_owned(),
            (effect, _) if self.is_new => format!("can now {}", effect.describe()),
            (effect, _) => format!("may no longer {}", effect.describe()),
        }
    }
}
