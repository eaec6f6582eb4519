//! How often each vendor's host is restarted on its way to a tenant. The BMC counts, and the history has to agree.

use std::time::Duration;

use controller::ReconcileSettings;
use proto::{
    common,
    forge::{
        self, TenantState, forge_agent_control_response::Action, forge_server::Forge as _,
        relayed_boot_request::Resource,
    },
    site::{self, site_server::Site as _},
};
use tonic::Request;
use types::installer::{Report, Task};

use super::{
    installing::{confirm, good_image},
    vendors::locks,
};
use crate::support::{DiscoveryImage, ManagedSite, allocation, bare_site, dpu, host, interface, settings};

#[derive(Clone, Copy, PartialEq)]
enum System {
    Firmware,
    Discovery,
    Installer,
    Tenants,
}

/// The first host of a site, which boots what the boot service says.
pub(super) struct Host<'a> {
    site: &'a ManagedSite,
    system: System,
    /// As its BMC has counted them.
    boots: u32,
    /// Those that the installer has begun.
    own_boots: u32,
    validations: u32,
}

impl<'a> Host<'a> {
    pub(super) fn new(site: &'a ManagedSite) -> Self {
        Self { site, system: System::Firmware, boots: 0, own_boots: 0, validations: 0 }
    }

    pub(super) async fn run_until(&mut self, what: &str, holds: impl AsyncFn() -> bool) {
        for _ in 0..1_500 {
            if holds().await {
                return;
            }
            confirm(self.site, 1).await;
            if self.boots == self.site.vendor().boots() {
                self.look().await;
            } else {
                (self.boots, self.system) = (self.site.vendor().boots(), System::Firmware);
                DiscoveryImage::boot(self.site, 1).await;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        panic!("never {what}: {:?}", self.site.record(1).await.life);
    }

    async fn look(&mut self) {
        let (forge, machine_id) = (&self.site.forge, Some(common::MachineId::from(&host(1))));
        match self.system {
            System::Firmware if self.boots > 0 => self.boot().await,
            System::Firmware | System::Tenants => {}
            System::Installer => self.install().await,
            System::Discovery => {
                let asks = forge::ForgeAgentControlRequest { machine_id: machine_id.clone() };
                match forge.forge_agent_control(Request::new(asks)).await.unwrap().into_inner().action {
                    Some(Action::Discovery(_)) => {
                        let found = forge::MachineDiscoveryCompletedRequest { machine_id };
                        forge.discovery_completed(Request::new(found)).await.unwrap();
                    }
                    Some(Action::Reset(_)) => {
                        let clean = forge::MachineCleanupInfo { machine_id, ..Default::default() };
                        forge.cleanup_machine_completed(Request::new(clean)).await.unwrap();
                    }
                    Some(Action::MachineValidation(run)) => {
                        let validation_id = run.validation_id;
                        let done = forge::MachineValidationCompletedRequest {
                            machine_id,
                            validation_id,
                            ..Default::default()
                        };
                        forge.machine_validation_completed(Request::new(done)).await.unwrap();
                        self.validations += 1;
                    }
                    _ => {}
                }
            }
        }
    }

    async fn boot(&mut self) {
        let record = self.site.record(1).await;
        // A real boot outlasts these states. One that ended before the DPUs report would spare the host a restart.
        let state = record.life.state.as_str();
        if state.contains("/UefiSetup/") || state.contains("/WaitingForLockdown/") {
            return;
        }
        let script = if record.host.use_admin_network {
            let address = record.numbers_of(&dpu(1, 0)).admin_address.unwrap();
            self.site.app.operations().boot_script_by_address(address).await.unwrap().text
        } else {
            self.relay(Resource::Script, Vec::new()).await.unwrap_or_default()
        };
        if script.contains("rackgate.machine_id=") {
            let up = forge::MachineRebootCompletedRequest { machine_id: Some((&host(1)).into()) };
            self.site.forge.reboot_completed(Request::new(up)).await.unwrap();
            self.system = System::Discovery;
        } else if script.contains("rackgate.metadata=") {
            self.system = System::Installer;
        } else if script.contains("boots from its disk") {
            let instance_id = record.instance.map(|instance| instance.id.into());
            let call = forge::InstancePhoneHomeLastContactRequest { instance_id };
            self.site.forge.update_instance_phone_home_last_contact(Request::new(call)).await.unwrap();
            self.system = System::Tenants;
        }
    }

    async fn install(&mut self) {
        let Some(task) = self.relay(Resource::Task, Vec::new()).await else { return };
        let report = match serde_json::from_str(&task).unwrap() {
            Task::Wait => return,
            Task::Reboot => return (self.own_boots, self.system) = (self.own_boots + 1, System::Firmware),
            Task::ReportBoot => Report::Booted,
            Task::Install(install) => Report::Installed { attempt: install.attempt },
        };
        self.relay(Resource::Report, serde_json::to_vec(&report).unwrap()).await;
    }

    async fn relay(&self, resource: Resource, content: Vec<u8>) -> Option<String> {
        let request = forge::RelayedBootRequest {
            dpu_machine_id: Some((&dpu(1, 0)).into()),
            instance_id: Some(self.site.record(1).await.instance?.id.into()),
            resource: resource.into(),
            content,
        };
        Some(self.site.forge.relay_boot_request(Request::new(request)).await.ok()?.into_inner().content)
    }

    /// Gives the host to a tenant once it is free. Returns the instance, and all boots so far.
    pub(super) async fn rent(&mut self, prefix: &fleet::VpcPrefix) -> (common::InstanceId, u32) {
        let site = self.site;
        self.run_until("free", async || site.list_hosts().await[0].purposes == ["free"]).await;
        let mut request = allocation(1, vec![interface(prefix)]);
        request.config.as_mut().unwrap().os = Some(good_image());
        let id = site.allocate(request).await.unwrap().id.unwrap();
        let state = async || site.instance(&id).await.status.unwrap().tenant.unwrap().state();
        self.run_until("in use", async || state().await == TenantState::Ready).await;
        (id, self.boots + self.own_boots)
    }
}

/// The boots from a new host to its first tenant's system, and from its release to the next one's.
async fn restarts(vendor: &str) -> (&str, u32, u32) {
    let switches = rules::Site { boot_service: true, machine_validation: true, ..bare_site() };
    let site =
        ManagedSite::of_vendor(vendor, true, "HostInit/EnableIpmiOverLan").await.with_boot_switches(switches.clone());
    let (running, vpc) = (site.reconcile(ReconcileSettings { site: switches, ..settings() }), site.create_vpc().await);
    let mut host = Host::new(&site);
    let (first, setup) = host.rent(&vpc.prefixes[0]).await;
    site.release(&first).await.unwrap();
    let release = host.rent(&vpc.prefixes[0]).await.1 - setup;
    assert!(locks(vendor, &site.vendor()) && host.validations == 2, "{vendor}");

    let request = site::HostHistoryRequest { host: "host-1".into(), ..Default::default() };
    let cycles = site.operators.get_host_history(Request::new(request)).await.unwrap().into_inner().cycles;
    let counted: Vec<_> = cycles.iter().map(|cycle| (cycle.kind.as_str(), cycle.restarts)).collect();
    assert_eq!(counted, [("release", release), ("setup", setup)], "{vendor}: {cycles:#?}");
    let phases: Vec<_> = cycles[0].phases.iter().map(|phase| (phase.name.as_str(), phase.restarts)).collect();
    let expected = [("release", 2), ("cleaning", release - 4), ("validation", 0), ("free", 0), ("provisioning", 2)];
    assert_eq!(phases, expected, "{vendor}");
    let figures = running.cycles();
    assert_eq!((figures.ended, figures.phases.values().map(|(count, _)| count).sum()), (2, u64::from(setup + release)));
    running.stop().await;
    (vendor, setup, release)
}

async fn are_restarted(expected: &[(&str, u32, u32)]) {
    let counted = futures_util::future::join_all(expected.iter().map(|(vendor, ..)| restarts(vendor))).await;
    assert_eq!(counted, expected);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_is_restarted_four_times_between_tenants_and_six_times_with_dells_boot_storage() {
    are_restarted(&[("dell", 9, 6), ("hpe", 7, 4), ("lenovo", 7, 4), ("supermicro", 7, 4), ("ami", 7, 4)]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nvidias_platforms_are_restarted_four_times_between_tenants() {
    let vendors =
        [("viking", 7, 4), ("grace", 7, 4), ("lenovo-ami", 7, 4), ("lenovo-gb300", 7, 4), ("supermicro-gb300", 7, 4)];
    are_restarted(&vendors).await;
}
