//! What a site does. It must not know SQL, gRPC or HTTP: the store has the first, the daemon the others.
//!
//! Operations store requests and reports. Only the reconciler moves hosts from state to state, as the rules decide.
//!
//! ```text
//! released                what only earlier releases have needed
//! drivers                 the list of all background work, and its runner
//! database_upkeep         the drivers that write what calls have left for later
//! management_dhcp         drives the DHCP server of BMCs and DPUs
//! sensors                 reads the health of hosts' parts from their BMCs
//! updates                 offers firmware updates to hosts
//! bundle_reload           reads the bundles of measured boot again when the site file changes
//! claim_watch             keeps the findings about overlapping addresses current
//! deletion_driver         removes VPCs and security groups once no DPU can use them
//! backup_driver           backs an SQLite database up on a schedule
//! consoles                opens and records serial consoles
//! site                    the wiring of all this
//! explore                 finds the BMCs of expected hosts, and pairs DPUs with their hosts
//! ops                     the use cases, which every interface calls
//! retention               exports and removes old records
//! rollout                 what all DPUs share, and how a change of it reaches them
//! reconcile               for each host: upkeep, decide, schedule
//! rule_packs              the active rules, canaries, replays, and queries to them
//! state_map               draws the states, with the hosts in each
//! status                  what people are told about a host
//! periodic_work           which moves of free hosts can wait for their turn
//! interlocks              what no rule can do to a tenant
//! facts                   the snapshot that rules read, from records
//! act                     actions: rows, BMCs, the journal
//! site_file, inventory    reads the site file, imports its hosts and networks, selects hosts
//! boot                    the iPXE script that a host gets
//! bmc_identity            whether a BMC is that of the right machine
//! bmc_keys                which TLS keys of BMCs are trusted
//! supernics               which versions of the site's secret each SuperNIC may have
//! machine_ids             derives the ids of machines from their hardware
//! leaf_certificate        what all certificates that the product signs have in common
//! dpu_install             renders what is appended to a DPU's bundle
//! templates               reads and renders the templates of scripts, `bf.cfg` and Kea
//! infiniband              what the InfiniBand fabric's agent is told and has said
//! management              the leases of BMCs and DPUs, and which BMCs are being explored
//! firmware                the catalogue of versions, and their files
//! network                 allocates addresses and numbers, changes VPCs and security groups
//! findings                typed findings that several layers read
//! power                   who wants a host off, what was read of its power, and what follows
//! input                   checks tenants' keys, checksums, certificates and user data
//! first_few               keeps a list of names in a message short
//! driver                  what a driver is; each lives with its topic
//! change                  the transaction in which operations, the inventory and rule packs commit
//! ```

pub mod act;
mod backup_driver;
mod bmc_identity;
mod bmc_keys;
pub mod boot;
mod bundle_reload;
mod change;
mod claim_watch;
pub mod consoles;
mod database_upkeep;
mod deletion_driver;
pub mod dpu_install;
mod driver;
pub mod drivers;
pub mod explore;
pub mod facts;
mod findings;
pub mod firmware;
mod first_few;
pub mod infiniband;
mod input;
mod interlocks;
pub mod inventory;
pub mod leaf_certificate;
pub mod machine_ids;
pub mod management;
pub mod management_dhcp;
pub mod network;
pub mod ops;
mod periodic_work;
pub mod power;
pub mod reconcile;
mod released;
pub mod retention;
pub mod rollout;
pub mod rule_packs;
pub mod sensors;
pub mod site;
pub mod site_file;
pub mod state_map;
mod status;
mod supernics;
mod templates;
pub mod updates;

pub use act::{ActionEntry, ActionError, JournalEntry, action_dictionary};
pub use bmc_keys::BmcKeys;
pub use claim_watch::ClaimWatch;
pub use firmware::Catalogue;
pub use input::{ca_certificates, checksum, image_format, ssh_key, user_data};
pub use interlocks::{Held, Interlock};
pub use inventory::{AddedHosts, add_hosts};
pub use leaf_certificate::{leaf_certificate, set_validity};
pub use reconcile::{
    BmcQuery, CycleFigures, Evaluated, Job, ReconcileCounters, ReconcileFigures, ReconcileSettings, Reconciler,
    Scheduler,
};
pub use rule_packs::{
    ActiveRules, Changed, DecisionLog, Judge, Offers, PackReadError, Proposal, Reworded, RulePackError, RulePacks,
    RuleSettings, Verdict, draw_faults, load_pack_dir, load_pack_files, read_pack_dir, tests_digest,
};
pub use rule_packs::{FileMerge, MergeOutcome, ShippedPack, missing_corrections};
pub use rule_packs::{Proofs, compare_packs, consequences_in_words};
pub use site::Site;
pub use site_file::{SiteFile, SiteFileError, SpecFault, check_hosts, read_security_group};
pub use state_map::{MapLayout, MapScope, StateCount, StateCounts, StateMap};
pub use status::{cordon, dpu_health, explanation, pending, trouble};
pub use status::{explanation::explanation, lasting_counters::lasting_counters, trouble::Trouble};

/// The released name of [`infiniband`].
pub mod fabric {
    pub use crate::infiniband::{Exchange, quarantine_wait};
}
