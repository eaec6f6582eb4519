//! The records of a site: hosts with all that is known of them, instances and networks.

mod action;
mod address;
mod api_token;
mod disk_image;
mod dpu;
mod event;
mod extension_service;
mod finding;
mod health;
mod held;
mod host;
mod host_record;
mod installation;
mod instance;
mod labels;
mod lease;
mod lifecycle;
mod machine_address;
mod observation;
mod pool;
mod request;
mod result;
mod security_group;
mod shared;
mod update_slot;
mod vpc;
mod work_order;

pub use action::{Action, ActionStatus};
pub use address::{Address, AddressPool};
pub use api_token::{ApiToken, TokenRole};
pub use disk_image::ImageUrl;
pub use dpu::{Dpu, NewDpu};
pub use event::{Event, EventKind};
pub use extension_service::{ExtensionService, InstanceServices};
pub use finding::{Finding, FindingId};
pub use health::{AppliedReport, ApplyMode};
pub use held::{HELD_SOURCE, HeldVersions};
pub use host::{Host, NewHost, Quarantine};
pub use host_record::{DpuNumbers, HostRecord};
pub use installation::{InstallSource, InstallStage, Installation};
pub use instance::{Instance, InstanceInterface, NetworkUpdate, PortFunction, UpdateStage};
pub use labels::{LabelError, Labels};
pub use lease::{ClientKind, Lease};
pub use lifecycle::{
    DpuLifecycleState, FailureRecord, LifecycleState, Outcome, OutcomeKind, Transition, TransitionRecord,
};
pub use machine_address::{DPU_MAC, HOST_MAC, MachineAddress, OOB_MACS, addresses_of, addresses_of_host};
pub use observation::{Observation, ObservationDetails};
pub use pool::{NumberPool, PoolId, PoolUsage};
pub use request::{Request, RequestKind};
pub use result::{ActionResult, NamedOrigin, Origin, Origins};
pub use security_group::{SecurityGroup, SecurityRule, TrafficAction, TrafficDirection, TrafficProtocol};
pub use shared::Shared;
pub use update_slot::UpdateSlot;
pub use vpc::{Virtualization, Vpc, VpcPrefix};
pub use work_order::{StateVisit, WorkEnd, WorkLease, WorkOrder, WorkResult};
