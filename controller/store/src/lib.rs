//! The database: observed and desired state of the site.
//!
//! All work happens in a [`Tx`]: a write transaction that takes its lock at the start, or a read transaction with a
//! consistent snapshot of the database. Rows are changed by compare-and-set on the version that was read; on
//! [`StoreError::Conflict`], the caller reads them again and retries. Each file here has one group of tables.

mod admin;
mod dirty_hosts;
mod error;
mod leader;
mod logins;
mod sql;
mod tables;
mod writer;

pub use admin::{
    BackupError, Copied, Inspected, back_up, back_up_logins, note_restored, restore, restore_external, restore_logins,
};
pub use bmc::Access as Bmc;
pub use dirty_hosts::DirtyHosts;
pub use error::{Result, StoreError};
pub use fleet::{
    Action, ActionResult, ActionStatus, Address, AddressPool, AppliedReport, ApplyMode, DPU_MAC, Dpu, DpuLife,
    DpuNumbers, Event, EventKind, ExtensionService, FailureRecord, Finding, FindingId, HELD_SOURCE, HOST_MAC,
    HeldVersions, Holdings, Host, HostRecord, Instance, InstanceInterface, InstanceServices, LabelError, Labels, Life,
    MachineAddress, NetworkUpdate, Networks, NewDpu, NewHost, NumberPool, OOB_MACS, Observation, ObservationDetails,
    Origin, Origins, Outcome, OutcomeKind, PoolId, PortFunction, Quarantine, Request, RequestKind, SecurityGroup,
    SecurityRule, Shared, SiteCache, SiteStats, Stay, TrafficAction, TrafficDirection, TrafficProtocol, Transition,
    TransitionRecord, UpdateStage, Used, Virtualization, Vpc, VpcPrefix, WorkEnd, WorkLease, WorkOrder, WorkResult,
    addresses_of, addresses_of_host,
};
pub use leader::{LeadClaim, LeaderLock, Patience, check_login_file, login_file_of};
pub use sql::{CommitFate, DatabaseLoad, Interference};
pub use tables::{
    Act, Added, CanaryEnd, CanaryOutcome, CanaryPlan, DecisionBatch, DeletedHost, EnrolmentToken, InstanceChange,
    PackFile, PackUse, RELEASED, StoredCanary, StoredPack,
};
pub use types::{HealthAlert, HealthReport, HealthSuccess};
pub use writer::{Author, Lead, Replica, Store, Tx};
