//! One difference in what two packs do to a host: how grave it is, and its words.

use super::effect::{Effect, ImpactOf, impact};
use crate::ir::{pack::Pack, purpose::Purpose, signature::Impact};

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
    Withholds,
    Acts,
    Begins,
    Ceases,
    Other,
}

/// True if the hosts in this state are leaving the site for good.
pub(super) fn is_retiring(pack: &Pack, state: &str) -> bool {
    [Purpose::Decommissioning, Purpose::Deletion].into_iter().any(|purpose| pack.purposes.includes(purpose, state))
}

impl Change {
    pub(super) fn gravity(&self, pack: &Pack, impacts: ImpactOf) -> Gravity {
        match (&self.effect, self.is_new) {
            (Effect::Decides(_), _) => Gravity::Other,
            (Effect::Deletes, true) => Gravity::Retires,
            (Effect::Boots(_), true) => Gravity::Destroys,
            (Effect::Does(action), true) => match impact(pack, impacts, action) {
                Impact::Destroys => Gravity::Destroys,
                Impact::Interrupts => Gravity::Interrupts,
                Impact::Harmless => Gravity::Acts,
            },
            (Effect::Allocatable, false) => Gravity::Withholds,
            (Effect::Allocatable | Effect::Boots(_), _) => Gravity::Acts,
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
            (Effect::Deletes, Gravity::Retires) => "can now destroy a host, by deleting it".to_owned(),
            (_, Gravity::Withholds) => "can now withhold a host from tenants".to_owned(),
            (effect, _) if self.is_new => format!("can now {}", effect.describe()),
            (effect, _) => format!("may no longer {}", effect.describe()),
        }
    }
}
