//! Sites whose hosts have the BMCs of vendors.

use std::time::Duration;

use bmc::Class;
use controller::{
    JournalEntry,
    store::{Bmc, HostRecord},
};
use proto::{
    common,
    forge::{self, forge_agent_control_response::Action, forge_server::Forge as _},
};
use testbed::VendorBmc;
use tokio::time::{sleep, timeout};
use tonic::Request;

use super::{ManagedSite, host, managed::vendor_at, new_hosts};

/// The BMCs of a host and its DPUs.
pub(crate) struct MachineBmcs {
    pub(crate) host: VendorBmc,
    pub(crate) dpus: Vec<VendorBmc>,
}

/// What runs on a host once it has booted: the discovery image, or its tenant's system, which asks nothing.
#[derive(Default)]
pub(crate) struct DiscoveryImage {
    /// How often the host had booted when the image last said that it is up.
    boots: u32,
}

impl DiscoveryImage {
    /// Time that a host takes to boot, at least and at most.
    const MIN_BOOT: Duration = Duration::from_millis(500);
    const MAX_BOOT: Duration = Duration::from_secs(15);

    /// A real boot takes minutes, so it ends after the commit of the move that caused it, however busy the controller is.
    pub(crate) async fn boot(site: &ManagedSite, n: usize) {
        let committed = async {
            while is_moving(&site.record(n).await) {
                sleep(Duration::from_millis(100)).await;
            }
        };
        sleep(Self::MIN_BOOT).await;
        // The rules may have given the move up.
        let _ = timeout(Self::MAX_BOOT, committed).await;
    }

    /// Asks the controller what to do on host `n`, and reports it done.
    pub(crate) async fn look(&mut self, site: &ManagedSite, n: usize, bmc: &VendorBmc) {
        let (id, forge) = (|| Some(common::MachineId::from(&host(n))), &site.forge);
        let state = site.state(n).await;
        if bmc.boots() == 0 || matches!(&*state, "Assigned/Ready" | "Assigned/WaitingForRebootToReady") {
            return;
        }
        if self.boots != bmc.boots() {
            self.boots = bmc.boots();
            Self::boot(site, n).await;
            if self.boots != bmc.boots() {
                // It was restarted before it was up.
                return;
            }
            let up = forge::MachineRebootCompletedRequest { machine_id: id() };
            forge.reboot_completed(Request::new(up)).await.unwrap();
        }
        let asks = forge::ForgeAgentControlRequest { machine_id: id() };
        match forge.forge_agent_control(Request::new(asks)).await.unwrap().into_inner().action {
            Some(Action::Discovery(_)) => {
                let found = forge::MachineDiscoveryCompletedRequest { machine_id: id() };
                forge.discovery_completed(Request::new(found)).await.unwrap();
            }
            Some(Action::Reset(_)) => {
                // The host may have moved on meanwhile.
                let clean = forge::MachineCleanupInfo { machine_id: id(), ..Default::default() };
                let _ = forge.cleanup_machine_completed(Request::new(clean)).await;
            }
            _ => {}
        }
    }
}

/// Whether the last call to a BMC was for a move that is not committed yet.
fn is_moving(record: &HostRecord) -> bool {
    let last = record.actions.first().filter(|action| action.state_version == record.life.version);
    last.is_some_and(|action| action.name.starts_with("redfish.") && JournalEntry::of(action).step.contains("go "))
}

impl ManagedSite {
    /// A host that has the BMC of a vendor, and boots over the NIC that the vendors' profiles have; with its DPUs or without.
    pub(crate) async fn of_vendor(vendor: &str, dpus: bool, state: &str) -> Self {
        Self::of_vendors(&[vendor], dpus, state).await
    }

    /// The same with a host for each vendor.
    pub(crate) async fn of_vendors(vendors: &[&str], dpus: bool, state: &str) -> Self {
        let mut new = new_hosts(vendors.len());
        let mut bmcs = Vec::new();
        for (place, (host, vendor)) in new.iter_mut().zip(vendors).enumerate() {
            let bmc = VendorBmc::start(vendor).await.unwrap();
            host.bmc = Bmc { mac: format!("02:00:00:01:00:{:02x}", place + 1), ..vendor_at(bmc.url()) };
            // No two hosts have one MAC.
            host.mac =
                if place == 0 { "9c:63:c0:a1:b2:c3".into() } else { format!("9c:63:c0:a1:b2:{:02x}", 0xd0 + place) };
            host.state = state.into();
            if !dpus {
                host.dpus.clear();
            }
            bmcs.push(bmc);
        }
        Self::of_hosts(&new, bmcs).await
    }

    /// Hosts of several vendors, each with so many DPUs, and with BlueFields' BMCs on those. They are new to the site, and the
    /// last one is never to be locked.
    pub(crate) async fn rack(hosts: &[(&str, usize)]) -> (Self, Vec<MachineBmcs>) {
        let mut new = new_hosts(hosts.len());
        let mut machines = Vec::new();
        for (n, (host, (vendor, dpus))) in new.iter_mut().zip(hosts).enumerate() {
            host.mac = format!("9c:63:c0:a1:{n:02x}:c3");
            let bmc = VendorBmc::start_at(vendor, &host.mac, 0).await.unwrap();
            host.bmc = vendor_at(bmc.url());
            // It does not tell.
            host.bmc.vendor = (*vendor == "generic").then_some(Class::Generic);
            host.state = "DpuDiscoveringState/Initializing".into();
            host.bmc.mac = format!("9c:63:c0:c1:{n:02x}:ff");
            host.bmc.never_lock = n + 1 == hosts.len();
            host.dpus.truncate(*dpus);
            let mut of_dpus = Vec::new();
            for (place, dpu) in host.dpus.iter_mut().enumerate() {
                let bmc = VendorBmc::start("bluefield").await.unwrap();
                dpu.bmc = vendor_at(bmc.url());
                dpu.bmc.mac = format!("9c:63:c0:c1:{n:02x}:{place:02x}");
                dpu.oob_mac = format!("9c:63:c0:b1:{n:02x}:{place:02x}");
                of_dpus.push(bmc);
            }
            machines.push(MachineBmcs { host: bmc, dpus: of_dpus });
        }
        (Self::of_hosts(&new, Vec::new()).await, machines)
    }

    /// A host with one DPU, whose BMC is a BlueField's.
    pub(crate) async fn with_bluefield(state: &str) -> Self {
        let mut new = new_hosts(1);
        let bmc = VendorBmc::start("bluefield").await.unwrap();
        new[0].dpus.truncate(1);
        new[0].dpus[0].bmc = vendor_at(bmc.url());
        new[0].state = state.into();
        Self::of_hosts(&new, vec![bmc]).await
    }
}
