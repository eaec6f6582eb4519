//! The site controller: manages hosts, DPUs, VPCs and instances, and decides who may change them.
//!
//! The gRPC handlers store requests and reports, and mark their host as dirty. Only the reconciler moves hosts from
//! state to state, as the rules decide.
//!
//! Each module imports only modules below it, which a test checks:
//!
//! ```text
//! serve                      the daemon: opens, starts tasks, serves, stops
//! metrics                    for Prometheus
//! ui                         the web page
//! state_map                  drawings of the rules' states, with counts of hosts
//! api                        gRPC: `forge` for agents and tenants, `site` for operators
//! access, listen             authentication and roles; connections
//! reconcile                  for each host: read, decide, act, commit
//! rule_packs                 the active rules, canaries, replays, and queries to them
//! facts                      the snapshot that rules read, from rows
//! act                        actions: rows, BMCs, the journal
//! site_file, inventory       reads the site file, imports its hosts and networks, selects hosts
//! firmware                   the catalogue of versions, and their files
//! network                    addresses, VPCs, and the DPUs' desired configuration
//! store                      the database
//! config, ids                the configuration file; ids that the site assigns
//! ```

mod access;
mod api;
mod listen;
mod metrics;
mod serve;
mod ui;

use app::{act, facts, firmware, inventory, reconcile, rule_packs, site_file, state_map};
use fleet::{config, ids};

pub use access::{AccessFault, IssuerFault};
pub use act::{ActionEntry, ActionError, JournalEntry, action_dictionary};
pub use api::{forge::ForgeService, site::SiteService};
pub use app::{
    Proposal, RulePacks, RuleSettings, Site, Trouble, Verdict, explanation, leaf_certificate, network, set_validity,
};
pub use bmc::{BmcClient, BmcError, Redfish, RedfishSettings, RedfishSetupError};
pub use config::{
    Access, BmcAccess, Config, ConfigError, DATABASE_VARIABLE, Firmware, Instances, IssuerFiles, Log, LogFormat,
    NicoAgent, OthersFulfil, ReplayLimits, Timing, Tls, has_password,
};
pub use firmware::Catalogue;
pub use ids::{ExtensionServiceId, InstanceId, VpcId, VpcPrefixId};
pub use inventory::{AddedHosts, add_hosts};
pub use listen::TlsFault;
pub use reconcile::{BmcQuery, Evaluated, ReconcileCounters, ReconcileFigures, ReconcileSettings, Reconciler};
pub use rule_packs::{
    ActiveRules, Changed, DecisionLog, Judge, Offers, PackReadError, Reworded, RulePackError, draw_faults,
    load_pack_dir, load_pack_files, read_pack_dir, tests_digest,
};
pub use serve::{Checked, NewSiteError, ServeError, check_config, create_site, serve};
pub use site_file::{SiteFile, SiteFileError, SpecFault, check_hosts};
pub use state_map::{MapLayout, MapScope, StateCount, StateCounts, StateMap};
pub use store::{self, DirtyHosts};
pub use types::Timestamp;
