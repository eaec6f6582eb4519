//! The database and its records, for users of this crate. They are defined in the crates `store` and `fleet`.

pub use bmc::Access as Bmc;
pub use fleet::{
    Action, ActionStatus, Address, AddressPool, AppliedReport, ApplyMode, Dpu, DpuLife, DpuNumbers, Event, EventKind,
    FailureRecord, Finding, FindingId, HeldVersions, Holdings, Host, HostRecord, Instance, InstanceInterface,
    InstanceServices, LabelError, Labels, Life, NetworkUpdate, NewDpu, NewHost, NumberPool, Observation,
    ObservationDetails, Origins, Outcome, OutcomeKind, PoolId, PortFunction, Quarantine, Request, RequestKind,
    SecurityGroup, SecurityRule, Shared, SiteStats, Stay, TrafficAction, TrafficDirection, TrafficProtocol, Transition,
    TransitionRecord, UpdateStage, Virtualization, Vpc, VpcPrefix, WorkEnd, WorkLease, WorkOrder, WorkResult,
};
pub use store::{
    Act, Added, BackupError, CanaryEnd, CanaryOutcome, CanaryPlan, CommitFate, Copied, DatabaseLoad, DeletedHost,
    DirtyHosts, InstanceChange, Interference, Lead, LeaderLock, PackFile, PackUse, Patience, Result, Store, StoreError,
    StoredCanary, StoredPack, Tx, back_up, back_up_logins, note_restored, restore, restore_external, restore_logins,
};
pub use types::{HealthAlert, HealthReport, HealthSuccess};
