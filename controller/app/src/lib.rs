//! What a site does: operations, the reconciler, actions and rule packs.

pub mod act;
pub mod dpu_health;

pub mod explanation;
pub mod facts;
pub mod firmware;
pub mod inventory;
pub mod leaf_certificate;
pub mod network;
pub mod ops;
pub mod reconcile;
pub mod rule_packs;
pub mod site;
pub mod site_file;
pub mod state_map;
pub mod trouble;

pub use act::{ActionEntry, ActionError, JournalEntry, action_dictionary};
pub use explanation::explanation;
pub use firmware::Catalogue;
pub use inventory::{AddedHosts, add_hosts};
pub use leaf_certificate::{leaf_certificate, set_validity};
pub use reconcile::{
    BmcQuery, Evaluated, Job, ReconcileCounters, ReconcileFigures, ReconcileSettings, Reconciler, Scheduler,
};
pub use rule_packs::{
    ActiveRules, Changed, DecisionLog, Judge, Offers, PackReadError, Proposal, Reworded, RulePackError, RulePacks,
    RuleSettings, Verdict, draw_faults, load_pack_dir, load_pack_files, read_pack_dir, tests_digest,
};
pub use rule_packs::{FileMerge, MergeOutcome, ShippedPack, missing_corrections};
pub use site::Site;
pub use site_file::{SiteFile, SiteFileError, SpecFault, check_hosts};
pub use state_map::{MapLayout, MapScope, StateCount, StateCounts, StateMap};
pub use trouble::Trouble;

use fleet::{InstanceId, VpcId, VpcPrefixId, config};
use store::{self, DirtyHosts};
use types::Timestamp;
