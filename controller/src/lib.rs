//! The daemon of a site: serves gRPC, the HTTP API, the web page and metrics, and runs the drivers.
//!
//! A handler parses its request, calls one operation of the crate `app`, and converts the result. It opens no
//! transaction and decides nothing. `docs/architecture.md` describes the crates below this one.
//!
//! ```text
//! dev               a development site: `serve` with simulated machines around it
//! serve             opens the site, starts drivers, serves, stops
//! metrics           for Prometheus
//! ui                the web page
//! boot              HTTP for hosts that boot from the network
//! rest              the HTTP API: JSON, transcoded to gRPC calls
//! api               gRPC: `forge` for agents and tenants, `site` for operators
//! access, listen    authentication; connections
//! priority          the order of service: threads, seats, and tenants' CPU time
//! ```

mod access;
mod api;
mod boot;
#[cfg(feature = "dev")]
pub mod dev;
mod listen;
mod metrics;
pub mod network;
mod priority;
mod released;
mod rest;
mod serve;
pub mod store;
mod ui;

pub use self::store::DirtyHosts;
pub use access::{AccessFault, IssuerFault};
pub use api::{
    forge::{ForgeService, Notifier},
    site::SiteService,
};
pub use app::{
    ActionEntry, ActionError, ActiveRules, AddedHosts, BmcQuery, Catalogue, Changed, DecisionLog, Evaluated,
    JournalEntry, Judge, MapLayout, MapScope, Offers, PackReadError, Proposal, ReconcileCounters, ReconcileFigures,
    ReconcileSettings, Reconciler, Reworded, RulePackError, RulePacks, RuleSettings, Site, SiteFile, SiteFileError,
    SpecFault, StateCount, StateCounts, StateMap, Trouble, Verdict, action_dictionary, add_hosts, check_hosts,
    draw_faults, explanation, leaf_certificate, load_pack_dir, load_pack_files, read_pack_dir, set_validity,
    tests_digest,
};
pub use bmc::{BmcClient, BmcError, Redfish, RedfishSettings, RedfishSetupError};
pub use fleet::{
    Access, BmcAccess, Config, ConfigError, DATABASE_VARIABLE, ExtensionServiceId, Firmware, InstanceId, Instances,
    IssuerFiles, Log, LogFormat, NicoAgent, OthersFulfil, ReplayLimits, Timing, Tls, VpcId, VpcPrefixId, has_password,
};
pub use listen::TlsFault;
pub use serve::{
    Checked, NewSiteError, RENDER_SAMPLES, ServeError, check_config, create_site, render_samples, render_samples_apart,
    rollout_inspector, serve,
};
pub use types::Timestamp;
