//! What happens on the InfiniBand fabric. Hosts and their two slots are counted from 1.

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "snake_case", deny_unknown_fields)]
pub(crate) enum FabricEvent {
    /// A tenant creates a partition. Each has one named `train` from the first day.
    CreatePartition { tenant: String, name: String },
    /// A tenant deletes a partition.
    DeletePartition { tenant: String, name: String },
    /// A cable comes loose.
    LinkDown { host: usize, slot: usize },
    /// The cable has contact again.
    LinkUp { host: usize, slot: usize },
    /// An adapter gets no link any more, but its host still sees it.
    AdapterDies { host: usize, slot: usize },
    /// An adapter falls off the bus.
    AdapterVanishes { host: usize, slot: usize },
    /// A technician puts in an adapter with a new GUID, and restarts the host.
    ReplaceAdapter { host: usize, slot: usize },
    /// A technician puts the adapters of two hosts back into each other's slot, and restarts both.
    SwapAdapters { host: usize, other: usize, slot: usize },
    /// A technician plugs the cables of two hosts into each other's adapter.
    SwapCables { host: usize, other: usize, slot: usize },
    /// A technician restarts a host at its console.
    RestartHost { host: usize },
    /// A second OpenSM stands by on a new server, with or without `fabric-agent`.
    AddStandby { agent: bool },
    /// That server is taken away.
    RemoveStandby,
    /// The first OpenSM stops. A standby takes over, if there is one.
    StopMaster,
    /// The first OpenSM starts, and takes the fabric back.
    StartMaster,
    /// The agent beside the first OpenSM stops.
    StopAgent,
    /// That agent starts.
    StartAgent,
}
