//! The database and its records, for users of this crate. They are defined in the crates `store` and `fleet`.

pub use bmc::Access as Bmc;
pub use fleet::{
    Action, ActionStatus, Address, AddressPool, AppliedReport, ApplyMode, Dpu, DpuLifecycleState,
    DpuLifecycleState as DpuLife, DpuNumbers, Event, EventKind, FailureRecord, Finding, FindingId, HeldVersions, Host,
    HostRecord, Instance, InstanceInterface, InstanceServices, LabelError, Labels, LifecycleState,
    LifecycleState as Life, NetworkUpdate, NewDpu, NewHost, NumberPool, Observation, ObservationDetails, Origins,
    Outcome, OutcomeKind, PoolId, PoolUsage, PoolUsage as Holdings, PortFunction, Quarantine, Request, RequestKind,
    SecurityGroup, SecurityRule, Shared, SiteStats, StateVisit, StateVisit as Stay, TrafficAction, TrafficDirection,
    TrafficProtocol, Transition, TransitionRecord, UpdateStage, Virtualization, Vpc, VpcPrefix, WorkEnd, WorkLease,
    WorkOrder, WorkResult,
};
#[allow(deprecated, reason = "a released name stays")]
pub use store::note_restored;
pub use store::{
    Added, AuditEvent, AuditEvent as Act, BackupError, CanaryEnd, CanaryOutcome, CanaryPlan, CommitFate, Copied,
    DatabaseLoad, DeletedHost, DirtyHosts, InstanceChange, Interference, LeaderLease, LeaderLease as Lead, LeaderLock,
    PackFile, PackUse, Result, Store, StoreError, StoredCanary, StoredPack, Tx, WaitPolicy, WaitPolicy as Patience,
    back_up, back_up_logins, restore, restore_external, restore_logins,
};
pub use types::{HealthAlert, HealthReport, HealthSuccess};
