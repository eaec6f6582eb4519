//! A tenant's operating system, from the allocation to the release, as the DPU's agent relays it.

mod servers;
mod setup;

use controller::{Timestamp, store::RequestKind};
use proto::{
    MachineId, common,
    forge::{
        self, TenantState, forge_server::Forge as _, instance_operating_system_config::Variant,
        relayed_boot_request::Resource,
    },
    health::HealthProbeSuccess,
    site::{self, site_server::Site as _},
};
use tonic::{Code, Request, Status};
use types::installer::{FailureCause, Install, RELAY_TARGET, Report, Step, Task};

use crate::support::{
    DPUS, Database, ManagedSite, Running, TENANT, acknowledgement, allocation, dpu, eventually, host, interface,
    settings,
};

const URL: &str = "http://me:s3cret@192.0.2.80:8000/os.qcow2?sig=s3cret";
const SCRIPT: &str = "#!ipxe\nchain http://192.0.2.80/mine\n";
pub(super) const KEY: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEB me";

type Os = forge::InstanceOperatingSystemConfig;

fn image(url: &str, sha256: &str) -> Os {
    Os {
        variant: Some(Variant::Image(forge::DiskImage {
            url: url.into(),
            sha256: sha256.into(),
            ..Default::default()
        })),
        ..Os::default()
    }
}

pub(super) fn good_image() -> Os {
    image(URL, &"ab".repeat(32))
}

fn script() -> Os {
    Os { variant: Some(Variant::Ipxe(forge::InlineIpxe { ipxe_script: SCRIPT.into() })), ..Os::default() }
}

/// The DPUs of a host confirm their configuration, with agents that relay.
pub(super) async fn confirm(site: &ManagedSite, n: usize) {
    for id in (0..DPUS).map(|place| dpu(n, place)) {
        let mut status = acknowledgement(&id, &site.config(&id).await.unwrap());
        let relays = HealthProbeSuccess { id: "MetadataService".into(), target: Some(RELAY_TARGET.into()) };
        status.dpu_health.as_mut().unwrap().successes.push(relays);
        site.report(status).await.unwrap();
    }
}

/// A request for host 1 with a security group that permits only inbound SSH.
async fn request_for(site: &ManagedSite, os: Os) -> forge::InstanceAllocationRequest {
    let rule = serde_json::json!({
        "id": "ssh", "direction": "ingress", "action": "permit", "protocol": "tcp", "destination_ports": "22",
    });
    let group = serde_json::json!({ "name": "ssh", "tenant_organization_id": TENANT, "rules": [rule] });
    let group: site::SecurityGroup = serde_json::from_value(group).unwrap();
    site.operators.put_security_group(Request::new(group)).await.unwrap();
    let mut request = allocation(1, vec![interface(&site.create_vpc().await.prefixes[0])]);
    let config = request.config.as_mut().unwrap();
    (config.os, config.network_security_group_id) = (Some(os), Some("ssh".into()));
    request
}

/// An instance on host 1, which the controller has restarted into its tenant's network.
struct Tenant {
    site: ManagedSite,
    id: common::InstanceId,
    _running: Running,
}

impl Tenant {
    async fn with(database: &Database, os: Os) -> Self {
        let site = ManagedSite::ready(database).await.with_boot_service();
        let mut settings = settings();
        settings.site.boot_service = true;
        let running = site.reconcile(settings);
        confirm(&site, 1).await;
        let id = site.allocate(request_for(&site, os).await).await.unwrap().id.unwrap();
        let tenant = Self { site, id, _running: running };
        tenant.reach("Assigned/Ready").await;
        tenant
    }

    /// Lets the DPUs confirm until the host is in a state, with no request left.
    async fn reach(&self, state: &str) {
        eventually(state, async || {
            let record = self.site.store.cached().await.unwrap().current(&host(1)).unwrap();
            confirm(&self.site, 1).await;
            record.life.state.as_str() == state && record.requests.is_empty()
        })
        .await;
    }

    async fn relay(&self, dpu: &MachineId, resource: Resource, content: Vec<u8>) -> Result<String, Status> {
        let request = forge::RelayedBootRequest {
            dpu_machine_id: Some(dpu.into()),
            instance_id: Some(self.id.clone()),
            resource: resource.into(),
            content,
        };
        Ok(self.site.forge.relay_boot_request(Request::new(request)).await?.into_inner().content)
    }

    /// What the script of the host's next boot starts.
    async fn boots(&self) -> &'static str {
        confirm(&self.site, 1).await;
        match self.relay(&dpu(1, 0), Resource::Script, Vec::new()).await.unwrap() {
            text if text == SCRIPT => "own script",
            text if text.contains("rackgate.metadata=") && !text.contains("s3cret") => "image",
            text if text.contains("boots from its disk") => "disk",
            text => panic!("{text}"),
        }
    }

    async fn task(&self) -> Task {
        serde_json::from_str(&self.relay(&dpu(1, 0), Resource::Task, Vec::new()).await.unwrap()).unwrap()
    }

    /// Boots the installer, and returns its task.
    async fn installer(&self) -> Install {
        assert_eq!(self.boots().await, "image");
        let Task::Install(install) = self.task().await else { panic!("the installer has nothing to do") };
        install
    }

    async fn post(&self, report: Report) -> Code {
        let posted = self.relay(&dpu(1, 0), Resource::Report, serde_json::to_vec(&report).unwrap()).await;
        posted.map_or_else(|status| status.code(), |_| Code::Ok)
    }

    async fn call_home(&self) {
        let call = forge::InstancePhoneHomeLastContactRequest { instance_id: Some(self.id.clone()) };
        self.site.forge.update_instance_phone_home_last_contact(Request::new(call)).await.unwrap();
    }

    async fn install(&self) -> u64 {
        let attempt = self.installer().await.attempt;
        assert_eq!(self.post(Report::Installed { attempt }).await, Code::Ok);
        assert_eq!(self.boots().await, "disk");
        self.call_home().await;
        attempt
    }

    async fn sees(&self) -> (TenantState, String) {
        let status = self.site.instance(&self.id).await.status.unwrap().tenant.unwrap();
        (status.state(), status.state_details)
    }

    async fn power(&self, reinstall: bool, apply_updates: bool) -> Result<(), Status> {
        let request = forge::InstancePowerRequest {
            instance_id: Some(self.id.clone()),
            boot_with_custom_ipxe: reinstall,
            apply_updates_on_reboot: apply_updates,
            ..Default::default()
        };
        self.site.forge.invoke_instance_power(Request::new(request)).await.map(drop)
    }

    async fn change(&self, change: impl FnOnce(&mut Option<Os>)) {
        let mut config = self.site.instance(&self.id).await.config.unwrap();
        change(&mut config.os);
        self.site.update(&self.id, config).await.unwrap();
    }

    /// Whether the host's security group lets it talk to a TCP port.
    async fn may_connect(&self, address: &str, port: u32) -> bool {
        let request = site::ReachRequest {
            instance_id: self.id.value.clone(),
            destination: address.into(),
            protocol: "tcp".into(),
            port,
            ..Default::default()
        };
        let reach = self.site.operators.explain_reach(Request::new(request)).await.unwrap().into_inner();
        reach.permitted && reach.replies_permitted
    }

    /// Ids of the rules that the DPU gets for the host's port.
    async fn rules(&self) -> Vec<String> {
        let port = self.site.config(&dpu(1, 0)).await.unwrap().tenant_interfaces.remove(0);
        let rules = port.network_security_group.unwrap().rules.into_iter();
        let mut ids: Vec<String> = rules.map(|rule| rule.rule.unwrap().id.unwrap()).collect();
        ids.dedup();
        ids
    }
}

on_each_database!(an_image_is_installed_once_and_is_ready_when_it_has_called_home);

async fn an_image_is_installed_once_and_is_ready_when_it_has_called_home(database: &Database) {
    let tenant = Tenant::with(database, good_image()).await;
    let provisioning = |details: &str| (TenantState::Provisioning, details.to_owned());
    assert_eq!(tenant.sees().await, provisioning("waiting for the host to boot the installer"));
    let Install { attempt, url, sha256 } = tenant.installer().await;
    assert_eq!((url.as_str(), sha256), (URL, "ab".repeat(32)));
    let progress =
        Report::Progress { attempt, step: Step::Downloading, done_bytes: 5 << 20, total_bytes: Some(9 << 20) };
    assert_eq!(tenant.post(progress).await, Code::Ok);
    tenant.call_home().await;
    assert_eq!(tenant.sees().await, provisioning("downloading the image: 5 of 9 MiB"));

    // The power is cut.
    assert_eq!(tenant.installer().await.attempt, attempt);
    assert_eq!(tenant.sees().await, provisioning("waiting for the host to boot the installer"));
    assert_eq!(tenant.post(Report::Installed { attempt: attempt + 1 }).await, Code::Aborted);
    for _ in 0..2 {
        assert_eq!(tenant.post(Report::Installed { attempt }).await, Code::Ok);
    }
    assert_eq!(tenant.task().await, Task::Wait, "the DPU has not closed the way to the image yet");
    confirm(&tenant.site, 1).await;
    assert_eq!(tenant.task().await, Task::Reboot);
    assert_eq!(tenant.boots().await, "disk");
    assert_eq!(tenant.sees().await, provisioning("waiting for the operating system to call home"));
    tenant.call_home().await;
    assert_eq!(tenant.sees().await, (TenantState::Ready, String::new()));
}

#[tokio::test]
async fn only_a_tenants_request_reinstalls_an_image() {
    let database = Database::sqlite();
    let tenant = Tenant::with(&database, good_image()).await;
    let attempt = tenant.install().await;
    for report in [
        Report::Booted,
        Report::Progress { attempt, step: Step::Writing, done_bytes: 0, total_bytes: None },
        Report::Failed { attempt, cause: FailureCause::Disk, detail: String::new() },
    ] {
        assert_eq!(tenant.post(report).await, Code::Aborted);
    }
    tenant.change(|os| *os = Some(image("http://192.0.2.81/next", &"CD".repeat(32)))).await;
    let restarts = tenant.site.bmc(1).resets().len();
    tenant.power(false, false).await.unwrap();
    tenant.reach("Assigned/Ready").await;
    assert_eq!(tenant.site.bmc(1).resets().len(), restarts + 1);
    assert_eq!((tenant.boots().await, tenant.sees().await.0), ("disk", TenantState::Ready));

    tenant.power(true, false).await.unwrap();
    assert_ne!(tenant.sees().await.0, TenantState::Ready);
    tenant.reach("Assigned/Ready").await;
    let next = tenant.installer().await;
    assert_eq!((next.url.as_str(), next.sha256), ("http://192.0.2.81/next", "cd".repeat(32)));
    assert_eq!(tenant.post(Report::Installed { attempt }).await, Code::Aborted);
}

#[tokio::test]
async fn a_failed_installation_says_why_and_waits_for_its_tenant() {
    let database = Database::sqlite();
    let tenant = Tenant::with(&database, good_image()).await;
    for (cause, reason) in [
        (FailureCause::Checksum, "the image does not have the given checksum"),
        (FailureCause::Download, "the image cannot be downloaded from its URL"),
        (FailureCause::DiskTooSmall, "the host's disk is too small for the image"),
    ] {
        let Install { attempt, url, .. } = tenant.installer().await;
        assert_eq!(url, URL, "the masked URL of an update stands for the stored one");
        assert_eq!(tenant.post(Report::Failed { attempt, cause, detail: format!("at\n{URL}") }).await, Code::Ok);
        let details = format!("{reason}: at; http://***@192.0.2.80:8000/os.qcow2?***");
        assert_eq!(tenant.sees().await, (TenantState::Failed, details));
        assert_eq!((tenant.boots().await, tenant.task().await), ("disk", Task::Wait));
        tenant.change(|os| os.as_mut().unwrap().user_data = Some(format!("s3cret {attempt}"))).await;
        tenant.power(true, false).await.unwrap();
        assert_ne!(tenant.sees().await.0, TenantState::Failed);
        tenant.reach("Assigned/Ready").await;
    }
    let history = site::InstanceRef { instance_id: tenant.id.value.clone() };
    let history = tenant.site.operators.get_instance_history(Request::new(history)).await.unwrap().into_inner();
    let history = serde_json::to_string(&history).unwrap();
    assert!(history.contains("too small") && !history.contains("s3cret"), "{history}");
}

#[tokio::test]
async fn a_corrected_image_replaces_an_unfinished_installation() {
    let database = Database::sqlite();
    let tenant = Tenant::with(&database, good_image()).await;
    let attempt = tenant.installer().await.attempt;
    tenant.change(|os| *os = Some(image("http://192.0.2.81/next", &"cd".repeat(32)))).await;
    assert_eq!(tenant.post(Report::Installed { attempt }).await, Code::Aborted);
    assert_eq!(tenant.installer().await.url, "http://192.0.2.81/next");
}

#[tokio::test]
async fn a_security_group_lets_the_installer_through_and_no_more() {
    let database = Database::sqlite();
    let tenant = Tenant::with(&database, image("http://100.64.0.80:8000/os", &"ab".repeat(32))).await;
    assert_eq!(tenant.rules().await, ["site-metadata", "site-boot", "site-installer", "ssh"]);
    assert!(tenant.may_connect("100.64.0.80", 8000).await && !tenant.may_connect("100.64.0.80", 80).await);
    tenant.install().await;
    assert_eq!(tenant.rules().await, ["site-metadata", "site-boot", "ssh"]);
    assert!(!tenant.may_connect("100.64.0.80", 8000).await);
    assert!(tenant.may_connect("169.254.169.254", 80).await && tenant.may_connect("100.64.0.1", 8080).await);
}

#[tokio::test]
async fn a_tenants_ipxe_script_runs_once_unless_it_is_for_every_boot() {
    let database = Database::sqlite();
    let tenant = Tenant::with(&database, script()).await;
    let config = tenant.site.config(&dpu(1, 0)).await.unwrap();
    assert!(config.relay_boot);
    assert_eq!(config.instance.unwrap().config.unwrap().os.unwrap().variant, None, "an older agent would repeat it");
    assert_eq!(tenant.sees().await.0, TenantState::Provisioning);
    assert_eq!([tenant.boots().await, tenant.boots().await], ["own script", "disk"]);
    assert_eq!(tenant.sees().await.0, TenantState::Ready);
    tenant.site.request("custom_ipxe", &[]).await.unwrap();
    tenant.reach("Assigned/Ready").await;
    assert_eq!([tenant.boots().await, tenant.boots().await], ["own script", "disk"]);
    tenant.change(|os| os.as_mut().unwrap().run_provisioning_instructions_on_every_boot = true).await;
    assert_eq!([tenant.boots().await, tenant.boots().await], ["own script", "own script"]);
    assert_eq!(tenant.sees().await.0, TenantState::Ready);
}

#[tokio::test]
async fn an_image_for_every_boot_runs_between_its_installations() {
    let os = Os { run_provisioning_instructions_on_every_boot: true, ..good_image() };
    let database = Database::sqlite();
    let tenant = Tenant::with(&database, os).await;
    let first = tenant.install().await;
    assert_eq!(tenant.sees().await.0, TenantState::Ready);
    assert!(tenant.installer().await.attempt > first);
    assert_eq!(tenant.rules().await, ["site-metadata", "site-boot", "ssh"], "the host cannot open its own group");
}

#[tokio::test]
async fn at_a_release_a_boot_counts_after_the_restart_and_the_script() {
    let database = Database::sqlite();
    let tenant = Tenant::with(&database, good_image()).await;
    let attempt = tenant.installer().await.attempt;
    tenant.site.release(&tenant.id).await.unwrap();
    assert_eq!(tenant.post(Report::Booted).await, Code::Aborted);
    assert_eq!(tenant.post(Report::Installed { attempt }).await, Code::Aborted);
    assert_eq!(tenant.power(false, false).await.unwrap_err().code(), Code::FailedPrecondition);
    tenant.reach("Assigned/WaitingForDpusToUp").await;
    assert_eq!((tenant.task().await, tenant.post(Report::Booted).await), (Task::Wait, Code::Aborted));
    let of_other_host = tenant.relay(&dpu(2, 0), Resource::Script, Vec::new()).await;
    assert_eq!(of_other_host.unwrap_err().code(), Code::FailedPrecondition);
    assert_eq!((tenant.boots().await, tenant.task().await), ("image", Task::ReportBoot));
    assert_eq!(tenant.post(Report::Booted).await, Code::Ok);
    eventually("the release", async || {
        confirm(&tenant.site, 1).await;
        tenant.site.record(1).await.instance.is_none()
    })
    .await;
    assert_eq!(tenant.site.record(1).await.installation_changed_at(), None);
}

#[tokio::test]
async fn a_tenant_consents_to_the_updates_that_are_pending() {
    let database = Database::sqlite();
    let tenant = Tenant::with(&database, Os::default()).await;
    assert!(tenant.power(true, false).await.unwrap_err().message().contains("neither an image nor an iPXE script"));
    tenant.power(false, true).await.unwrap();
    tenant.reach("Assigned/Ready").await;
    tenant.site.request("host_reprovision", &[]).await.unwrap();
    let pending = async || tenant.site.instance(&tenant.id).await.status.unwrap().pending_updates;
    tenant.power(false, false).await.unwrap();
    tenant.site.until(1, "the restart", |record| record.request(RequestKind::InstanceReboot).is_none()).await;
    assert_eq!((pending().await, tenant.site.state(1).await), (vec!["host firmware".into()], "Assigned/Ready".into()));
    tenant.power(false, true).await.unwrap();
    assert_eq!(pending().await, [""; 0]);
    tenant.site.until(1, "the update", |record| record.life.state.as_str() != "Assigned/Ready").await;
}

#[tokio::test]
async fn a_client_that_knows_no_images_keeps_them() {
    let keys = Some(common::StringList { items: vec![KEY.into()] });
    let database = Database::sqlite();
    let tenant = Tenant::with(&database, Os { ssh_keys: keys, ..good_image() }).await;
    let before = tenant.site.record(1).await.instance.unwrap().config;
    tenant.change(|os| *os = None).await;
    assert_eq!(tenant.site.record(1).await.instance.unwrap().config, before);
    tenant.change(|os| os.as_mut().unwrap().ssh_keys = Some(Default::default())).await;
    assert_eq!(tenant.site.record(1).await.instance.unwrap().config.os, Some(good_image()));
}

#[tokio::test]
async fn an_image_that_cannot_be_installed_is_refused() {
    let database = Database::sqlite();
    let site = ManagedSite::ready(&database).await;
    let request = request_for(&site, good_image()).await;
    let refusal = async |site: &ManagedSite, os: Os| {
        let config = request.config.clone().map(|config| forge::InstanceConfig { os: Some(os), ..config });
        let request = forge::InstanceAllocationRequest { config, ..request.clone() };
        site.allocate(request).await.unwrap_err().message().to_owned()
    };
    assert_eq!(refusal(&site, good_image()).await, "config.os.image: nobody on this site does that");
    let site = site.with_boot_service();
    let keys = Some(common::StringList { items: vec![KEY.into()] });
    let private = Some(common::StringList { items: vec!["-----BEGIN RSA PRIVATE KEY-----\ns3cret".into()] });
    for (os, error) in [
        (good_image(), "config.os.image: the host's DPU does not relay boot requests"),
        (script(), "config.os.ipxe: the host's DPU does not relay boot requests"),
        (image("ftp://s3cret@192.0.2.1/os", ""), "config.os.image.url: must start with http:// or https://"),
        (Os { ssh_keys: keys, ..Os::default() }, "config.os.ssh_keys: the host's DPU does not relay boot requests"),
        (image(URL, "abc"), "config.os.image.sha256: must be 64 hex digits"),
        (Os { ssh_keys: private, ..good_image() }, "config.os.ssh_keys[0]: is a private key"),
    ] {
        let message = refusal(&site, os).await;
        assert!(message.starts_with(error) && !message.contains("s3cret"), "{message}");
    }
    confirm(&site, 1).await;
    let batch = forge::BatchInstanceAllocationRequest { instance_requests: vec![request] };
    site.forge.allocate_instances(Request::new(batch)).await.unwrap();
    assert!(site.record(1).await.installation().unwrap().is_unfinished());
}

#[tokio::test]
async fn a_reinstallation_behind_a_silent_dpu_asks_for_a_start_and_not_for_an_upgrade() {
    let database = Database::sqlite();
    let site = ManagedSite::ready(&database).await;
    let instance_id = site.allocate(request_for(&site, script()).await).await.unwrap().id;
    site.put_in_use().await;
    site.report(acknowledgement(&dpu(1, 0), &site.config(&dpu(1, 0)).await.unwrap())).await.unwrap();
    let mut seen = *site.record(1).await.observations.remove(&dpu(1, 0)).unwrap();
    seen.observed_at = Timestamp::now().before(std::time::Duration::from_secs(600));
    site.write(async |tx| tx.put_observation(&seen).await.unwrap()).await;
    let site = site.reopen().await.with_boot_service();

    let request = forge::InstancePowerRequest { instance_id, boot_with_custom_ipxe: true, ..Default::default() };
    let refusal = site.forge.invoke_instance_power(Request::new(request.clone())).await.unwrap_err();
    assert!(refusal.message().ends_with("if the instance is off, start it first"), "{refusal}");
    confirm(&site, 1).await;
    site.forge.invoke_instance_power(Request::new(request)).await.unwrap();
}

#[tokio::test]
async fn a_new_boot_service_leaves_running_instances_alone() {
    let database = Database::sqlite();
    let site = ManagedSite::ready(&database).await;
    site.allocate(request_for(&site, script()).await).await.unwrap();
    site.put_in_use().await;
    let site = site.with_boot_service();
    let with_boot = rules::Site { boot_service: true, ..Default::default() };
    let facts = app::facts::snapshot(&site.record(1).await, &with_boot, Timestamp::now()).instance;
    assert!(!facts.install_pending && facts.phone_home_seen);
}
