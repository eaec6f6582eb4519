//! What a site is: its records, the cache of them, its networks, and its configuration.
//!
//! It must not know SQL, and nothing in it awaits. Apart from reading the configuration, it does no I/O.
//!
//! ```text
//! declared   the findings that this crate declares, in one list
//! network    admission, each DPU's desired configuration, convergence, who may reach whom
//! infiniband hosts' ports, what is wanted of them, and what was read
//! search     finds hosts by names, MACs, addresses and serials
//! hardware   a host's inventory, its disks and their wipes, its SKU
//! boot       the stages of a boot, and the verdict on what it has measured
//! validation the tests that a host is due, and what has come of them
//! cache      the site in memory
//! records    hosts, DPUs, instances, VPCs, and all that is known of them
//! config     the configuration file
//! ids        the ids that a site assigns
//! tenant_name  the name of a tenant, for code that decides by it
//! ```

mod ambiguous_name;
pub mod boot;
mod cache;
pub mod config;
pub mod declared;
pub mod hardware;
pub mod ids;
pub mod infiniband;
mod natural_order;
pub mod network;
mod records;
mod released;
pub mod search;
mod tenant_name;
pub mod validation;

pub use ambiguous_name::{AmbiguousName, leave_out_succeeded};
pub use cache::{
    ApiTokens, CacheWriter, ChangedDpus, Collection, DueBatches, HostCursor, Networks, PoolChange, RackReports, Rented,
    SiteCache, SiteStats, SiteUpdate, UnknownHost, Used, used_by,
};
pub use config::{
    Access, BmcAccess, Boot, Config, ConfigError, DATABASE_VARIABLE, Firmware, Instances, IssuerFiles, Log, LogFormat,
    NicoAgent, OthersFulfil, ReplayLimits, ServerUrl, TenantSettings, Timing, Tls, VirtualFunctions, has_password,
};
pub use config::{
    InterlockSettings, KnownLimit, ManagementDhcp, ManagementSubnet, Notifications, RolloutSettings, SensorSettings,
    WipeSettings,
};
pub use ids::{ExtensionServiceId, IbPartitionId, InstanceId, VpcId, VpcPrefixId};
pub use natural_order::natural_key;
pub use records::{
    Action, ActionResult, ActionStatus, Address, AddressPool, AppliedReport, ApplyMode, CIRCLE_SOURCE, DPU_MAC, Dpu,
    DpuLifecycleState, DpuNumbers, Event, EventKind, ExtensionService, FailureRecord, Finding, FindingId, HELD_SOURCE,
    HOST_MAC, HeldVersions, Host, HostRecord, Instance, InstanceInterface, InstanceServices, LabelError, Labels,
    LifecycleState, MachineAddress, NamedOrigin, NetworkUpdate, NewDpu, NewHost, NumberPool, OOB_MACS, Observation,
    ObservationDetails, Origin, Origins, Outcome, OutcomeKind, PoolId, PoolUsage, PortFunction, Quarantine, Request,
    RequestKind, SecurityGroup, SecurityRule, Shared, StateVisit, TrafficAction, TrafficDirection, TrafficProtocol,
    Transition, TransitionRecord, UpdateSlot, UpdateStage, Virtualization, Vpc, VpcPrefix, WorkEnd, WorkLease,
    WorkOrder, WorkResult, addresses_of, addresses_of_host,
};
pub use records::{ApiToken, IbPartition, ItemContent, NamedItem, Tenant, TokenRole, Usage};
pub use records::{AttachedAddresses, FormerRoute, PublicAddress};
pub use records::{
    BMC_ACCOUNTS_DUE, BMC_EXPOSED, CLEANING_DUE, DPU_AWAITS_SETUP, DPU_FORGOTTEN, FORMER_TENANT, LAST_TENANT,
    LOGINS_DELETED, NEVER_OFFERED, NO_SYSTEM_YET, RUNS_QUARANTINE, TENANT_SYSTEM, WITHDRAWN_LEASE,
};
pub use records::{ClientKind, Deletion, Lease, VpcDns};
pub use records::{ClockReading, Skew, UsageClock};
pub use records::{DatabaseTrust, Found, SYSTEM_DISK, TypedFinding, UnreadableFinding};
pub use records::{Enforced, Holding, Holdings, HoldingsTable, SinceBackup};
pub use records::{INSTALLED_SYSTEM, Reservation, SYSTEM_DISK_LOST, WAS_READY};
pub use records::{ImageUrl, InstallSource, InstallStage, Installation, disk_label_choice};
pub use records::{Interruption, Interruptions};
pub use tenant_name::TenantName;
