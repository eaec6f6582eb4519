//! Declarations: the verbs of the rule language as native functions, which record names and closures while scripts run.
//!
//! Nothing is resolved here. An error does not stop the script, so that all errors of a pack are reported together.

mod arms;
mod declarations;
mod invariants;
mod names;
mod places;
mod release;
mod reports;
mod site;
mod states;
mod views;

use rhai::Engine;

pub(crate) use declarations::{
    ActionDecl, AlertDecl, ArmDecl, Block, BlockKind, Collector, Declarations, EventDecl, GuardDecl, InvariantDecl,
    Named, OnFailureDecl, PartDecl, PlaceDecl, ReportDecl, SiteValue, SlaDecl, SourceDecl, StateDecl, StepDecl, Use,
    VerbDecl, place,
};

impl Collector {
    /// Registers the verbs.
    pub(crate) fn register(&self, engine: &mut Engine) {
        names::register(self, engine);
        states::register(self, engine);
        arms::register(self, engine);
        reports::register(self, engine);
        views::register(self, engine);
        invariants::register(self, engine);
        places::register(self, engine);
        site::register(self, engine);
        release::register(self, engine);
    }
}
