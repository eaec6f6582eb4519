//! What DPUs and hosts really do, as far as it matters who can reach whom and whose data a host has.

use std::{collections::BTreeSet, time::Duration};

use host_agent::simulated::{FakeMachine, Fault, Image, Request};
use proto::{
    MachineId,
    forge::{DpuNetworkStatus, NetworkConfigNotification},
};
use tonic::codegen::BoxStream;

use crate::{
    config::{Config, Versions},
    hbn::Hbn,
    process::Process,
};

/// What an agent was told in its last pass.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Instruction {
    Nothing,
    Run(Config),
    /// The site does not know the DPU.
    Isolate,
}

/// An agent's stream of notifications.
pub(crate) struct Subscription {
    pub(crate) stream: BoxStream<NetworkConfigNotification>,
    /// When those arrive that no poll has covered yet.
    pub(crate) arrivals: Vec<Duration>,
    /// The agent got the response to its last poll, and no notification was sent since.
    pub(crate) is_current: bool,
}

/// A DPU with its agent.
pub(crate) struct Dpu {
    pub(crate) id: MachineId,
    pub(crate) name: String,
    /// Index of its host in the site.
    pub(crate) host: usize,
    /// Redfish address of its BMC.
    pub(crate) bmc: String,
    pub(crate) instruction: Instruction,
    /// It has cut its host off as it was told, and was given no configuration since.
    pub(crate) has_cut_off: bool,
    pub(crate) agent: Process,
    pub(crate) subscription: Option<Subscription>,
    pub(crate) hbn: Hbn,
    /// The configuration that it acknowledged last, and all that it was given since.
    pub(crate) given: Vec<Config>,
    /// All that it ever ran and acknowledged.
    pub(crate) ran: BTreeSet<Versions>,
    /// Its last reports of several versions, newest first.
    pub(crate) echoes: Vec<DpuNetworkStatus>,
    /// It has just been told something new.
    pub(crate) has_update: bool,
    /// Its disk was full at that moment of this pass.
    pub(crate) lacked_room: bool,
    pub(crate) boots: u32,
    /// It has an image without an agent.
    pub(crate) is_plain: bool,
    /// When its agent goes on.
    pub(crate) next_pass: Duration,
    pub(crate) pass_began: Duration,
    /// When its last boot ends.
    pub(crate) booted_at: Duration,
    /// The end of its last fault.
    pub(crate) disturbed_until: Duration,
    /// Until when its disk is full.
    pub(crate) full_until: Duration,
    /// Until when it does not reach the controller.
    pub(crate) cut_until: Duration,
}

impl Dpu {
    /// Whether its link or its build keeps it from reaching any controller.
    pub(crate) fn is_cut_off(&self, now: Duration) -> bool {
        now < self.cut_until || self.agent.is_silent()
    }

    /// Whether it was told to serve an instance, and has acknowledged nothing else since.
    pub(crate) fn may_serve(&self, instance: &str) -> bool {
        self.given.iter().filter_map(|config| config.instance_id.as_ref()).any(|id| id.value == instance)
    }
}

/// What a host's processor runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum System {
    /// It is off, or boots.
    None,
    Discovery,
    /// The site's image without an identity, which asks the DPU.
    Relayed,
    Tenant,
}

/// A host.
pub(crate) struct Host {
    pub(crate) id: MachineId,
    pub(crate) name: String,
    pub(crate) bmc: String,
    pub(crate) system: System,
    pub(crate) machine: FakeMachine,
    /// The site's image, from its first turn after a boot.
    pub(crate) image: Option<Image>,
    /// The instance for which the image has last got a task through the DPU.
    pub(crate) works_for: String,
    /// The tenant or previous owner whose data is on its disks.
    pub(crate) disk: Option<String>,
    /// It was added as a new machine, not taken over.
    pub(crate) is_new: bool,
    /// The instance whose image was last written to its disk, and the last one whose system has run.
    pub(crate) installed: Option<String>,
    pub(crate) has_run: Option<String>,
    /// The instance whose system is still on the disk, although its tenant has asked for a new one.
    pub(crate) former_system: Option<String>,
    /// All downloads of its current installation have this fault.
    pub(crate) download_fault: Option<Fault>,
    pub(crate) boots: u32,
    /// How often it had booted when the truth was last read, and at least before it entered its state.
    pub(crate) boots_at_look: u32,
    pub(crate) boots_before_state: u32,
    /// A report of a cleaning is still on its way.
    pub(crate) late_cleanup: bool,
    /// An operator has asked for the end of its quarantine in this step.
    pub(crate) may_leave_quarantine: bool,
    pub(crate) power_losses: u32,
    /// The last instance that the site stored for it, and how often it had booted then.
    pub(crate) rented: Option<(String, u32)>,
    /// When it has booted, or its discovery image asks for work again.
    pub(crate) next_look: Duration,
    /// It has been restarted, and its console still shows the firmware.
    pub(crate) is_starting: bool,
    /// The count of faults that lose events when this controller last evaluated it.
    pub(crate) lost_events: Option<u64>,
}

impl Host {
    /// Lets its image go on, with a fault until the next request.
    pub(crate) fn go_on_with(&self, fault: Option<Fault>, image: &mut Image) -> Request {
        self.machine.set_fault(fault);
        let next = image.go_on();
        self.machine.set_fault(None);
        next
    }
}
