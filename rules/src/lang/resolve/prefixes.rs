//! Resolves names of states and of groups of states.

use std::sync::Arc;

use super::resolver::Resolver;
use crate::{ir::state_path::StatePath, lang::declare::Use};

impl Resolver<'_> {
    pub(super) fn prefixes(&mut self, uses: &[Use]) -> Vec<Arc<str>> {
        for used in uses {
            let known = self.names.states.keys().any(|state| StatePath::from(&**state).is_within(&used.name));
            if !known {
                let states = self.names.states.keys().map(|state| &**state).collect::<Vec<_>>();
                self.diagnostics.unknown("unknown-state", &used.place, "state", &used.name, states);
            }
        }
        uses.iter().map(|used| used.name.clone()).collect()
    }
}
