//! The disk of an installation, its config drive and its log.

use proto::{
    forge::{
        self, forge_server::Forge as _, instance_operating_system_config::Variant,
        machine_discovery_info::DiscoveryData, relayed_boot_request::Resource,
    },
    hardware::{Disk, Inventory, Nic},
    machine_discovery::DiscoveryInfo,
    site::{self, site_server::Site as _},
};
use tonic::{Code, Request};
use types::installer::{Checksum, Order, Port, Report, Reported, Setup, Step, SystemDisk, Task};

use super::{KEY, Os, Tenant, URL, confirm, good_image, request_for};
use crate::support::{Database, ManagedSite, dpu, host, interface, settings};

fn image_with(change: impl FnOnce(&mut forge::DiskImage)) -> Os {
    let mut os = good_image();
    let Some(Variant::Image(image)) = &mut os.variant else { panic!() };
    change(image);
    os
}

async fn free_site(database: &Database) -> ManagedSite {
    let site = ManagedSite::ready(database).await.with_boot_service();
    confirm(&site, 1).await;
    confirm(&site, 2).await;
    site
}

async fn report(site: &ManagedSite, n: usize, inventory: Inventory) {
    let info = DiscoveryInfo { inventory: Some(inventory), ..Default::default() };
    let (machine_id, discovery_data) = (Some((&host(n)).into()), Some(DiscoveryData::Info(info)));
    let request = forge::MachineDiscoveryInfo { machine_id, discovery_data, ..Default::default() };
    site.forge.discover_machine(Request::new(request)).await.unwrap();
}

fn with_disk(serial: &str, sector_bytes: u32) -> Inventory {
    let disk = Disk {
        serial: serial.into(),
        model: "PM9A3".into(),
        size_bytes: 960 << 30,
        sector_bytes,
        ..Default::default()
    };
    Inventory { disks: vec![disk], ..Default::default() }
}

async fn label(site: &ManagedSite, key: &str, value: &str) {
    let request =
        site::LabelHostRequest { host: "host-1".into(), set: [(key.into(), value.into())].into(), remove: vec![] };
    site.operators.label_host(Request::new(request)).await.unwrap();
}

impl Tenant {
    /// Boots the installer, and returns its attempt, the checksum that an older image would read, and the setup.
    async fn order(&self) -> (u64, String, Setup) {
        assert_eq!(self.boots().await, "image");
        let json = self.relay(&dpu(1, 0), Resource::Task, Vec::new()).await.unwrap();
        let Order { task: Task::Install(install), setup: Some(setup), .. } = serde_json::from_str(&json).unwrap()
        else {
            panic!("{json}")
        };
        (install.attempt, install.sha256, setup)
    }

    /// Reports that it begins to write a disk.
    async fn writes(&self, attempt: u64, serial: &str, line: &str) -> Code {
        let mut reported =
            Reported::new(Report::Progress { attempt, step: Step::Writing, done_bytes: 0, total_bytes: None });
        (reported.disk, reported.log) = (Some(SystemDisk::new(serial.into(), "M".into(), 1 << 30)), vec![line.into()]);
        let posted = self.relay(&dpu(1, 0), Resource::Report, serde_json::to_vec(&reported).unwrap()).await;
        posted.map_or_else(|status| status.code(), |_| Code::Ok)
    }

    async fn reinstall(&self) -> Setup {
        self.power(true, false).await.unwrap();
        self.reach("Assigned/Ready").await;
        self.order().await.2
    }

    async fn shown_disk(&self) -> Option<String> {
        self.site.instance(&self.id).await.status.unwrap().system_disk.map(|disk| disk.serial)
    }
}

on_each_database!(a_reinstallation_knows_the_systems_disk_and_overwrites_another_only_by_its_serial);

async fn a_reinstallation_knows_the_systems_disk_and_overwrites_another_only_by_its_serial(database: &Database) {
    let tenant = Tenant::with(database, good_image()).await;
    let (attempt, sha256, setup) = tenant.order().await;
    assert_eq!((setup.is_first, setup.system_disk, setup.disk, sha256.len()), (true, None, None, 64));
    assert_eq!(tenant.writes(attempt + 1, "OTHER", "of no attempt").await, Code::Aborted);
    assert_eq!(tenant.shown_disk().await, None);
    assert_eq!(tenant.writes(attempt, "BOOT", &format!("curl: {URL}\n\u{1b}[2J")).await, Code::Ok);
    tenant.install().await;
    assert_eq!(tenant.writes(attempt, "DATA", "of the tenant's system").await, Code::Aborted);
    assert_eq!(tenant.shown_disk().await.as_deref(), Some("BOOT"));
    let log = tenant.site.operators.get_image_log(Request::new(site::HostRef { host: "host-1".into() })).await.unwrap();
    let [line] = log.get_ref().lines.as_slice() else { panic!("{log:?}") };
    assert!(
        line.text.starts_with("curl: http://") && !line.text.contains("s3cret") && !line.text.contains('\u{1b}'),
        "{line:?}"
    );

    // The operator's choice is for new systems.
    label(&tenant.site, "system-disk.serial", "DATA").await;
    let setup = tenant.reinstall().await;
    let known = setup.system_disk.map(|disk| disk.serial);
    assert_eq!((setup.is_first, setup.may_overwrite, setup.disk, known.as_deref()), (false, false, None, Some("BOOT")));

    for (named, may_overwrite) in [("model=M", false), ("serial=DATA", true)] {
        tenant.change(|os| *os = Some(image_with(|image| image.disk = named.into()))).await;
        let (_, sha256, setup) = tenant.order().await;
        assert_eq!((setup.disk, setup.may_overwrite), (named.parse().ok(), may_overwrite));
        assert_eq!((sha256.as_str(), setup.checksum), ("", Some(Checksum::Sha256("ab".repeat(32)))));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_config_drive_has_keys_user_data_and_the_ports_of_all_dpus() {
    let database = Database::sqlite();
    let site = free_site(&database).await;
    let boot_mac = site.record(1).await.host.mac;
    let nic = |mac: &str, model: &str, pci: &str| Nic { mac: mac.into(), model: model.into(), pci_address: pci.into() };
    let nics = vec![
        nic(&boot_mac, "BlueField-3", "0000:17:00.0"),
        nic("02:00:5e:00:0a:01", "BlueField-3", "0000:17:00.1"),
        nic("02:00:5e:00:0b:00", "BlueField-3", "0000:31:00.0"),
        nic("02:00:5e:00:0c:00", "onboard", "0000:02:00.0"),
    ];
    report(&site, 1, Inventory { nics, ..with_disk("S1", 512) }).await;
    label(&site, "system-disk.model", "pm9a3").await;
    let mut os = image_with(|image| (image.sha256, image.sha512) = (String::new(), "CD".repeat(64)));
    (os.user_data, os.ssh_keys) =
        (Some("#cloud-config\n".into()), Some(proto::common::StringList { items: vec![KEY.into()] }));
    let mut request = request_for(&site, os).await;
    let config = request.config.as_mut().unwrap();
    config.tenant.as_mut().unwrap().hostname = Some("web".into());
    let interfaces = &mut config.network.as_mut().unwrap().interfaces;
    interfaces[0].device = Some("BlueField-3".into());
    let other = site.vpc("green", &["10.21.0.0/24"]).await;
    interfaces.push(forge::InstanceInterfaceConfig {
        device: Some("BlueField-3".into()),
        device_instance: 1,
        ..interface(&other.prefixes[0])
    });
    let mut settings = settings();
    settings.site.boot_service = true;
    let (_running, id) = (site.reconcile(settings), site.allocate(request).await.unwrap().id.unwrap());
    let tenant = Tenant { site, id, _running };
    tenant.reach("Assigned/Ready").await;

    let setup = tenant.order().await.2;
    assert_eq!(
        (setup.checksum, setup.disk, setup.may_overwrite),
        (Some(Checksum::Sha512("cd".repeat(64))), "model=pm9a3".parse().ok(), false)
    );
    let seed = setup.seed;
    assert_eq!(
        (seed.instance_id, seed.hostname.as_str(), seed.ssh_keys),
        (tenant.id.value.clone(), "web", vec![KEY.to_owned()])
    );
    assert_eq!(seed.user_data.as_deref(), Some("#cloud-config\n"));
    // What the second DPU has seen of its port counts before the inventory.
    assert_eq!(
        seed.ports,
        [boot_mac.as_str(), "02:00:5e:00:00:01"].map(|mac| Port::new(mac.parse().unwrap(), true, false))
    );
}

#[tokio::test]
async fn an_image_that_cannot_be_installed_as_it_is_asked_for_allocates_nothing() {
    let database = Database::sqlite();
    let site = free_site(&database).await;
    report(&site, 1, with_disk("S1", 512)).await;
    let mut request = request_for(&site, good_image()).await;
    let mut refusal = async |change: &dyn Fn(&mut forge::DiskImage)| {
        request.config.as_mut().unwrap().os = Some(image_with(change));
        site.allocate(request.clone()).await.unwrap_err().message().to_owned()
    };
    for (disk, error) in
        [("sda", "must be `serial=…`"), ("size=960", "with its unit"), ("serial=S2", "has no disk with serial=S2")]
    {
        assert!(refusal(&|image| image.disk = disk.into()).await.contains(error), "{disk}");
    }
    assert!(refusal(&|image| image.sha512 = "ab".repeat(64)).await.contains("has both"));
    assert!(refusal(&|image| image.ca_pem = "-----BEGIN PRIVATE KEY-----".into()).await.contains("has no certificate"));
    label(&site, "system-disk.size", "large").await;
    assert!(refusal(&|_| {}).await.contains("the host's label `system-disk.size` needs a size"));
    assert_eq!(site.record(1).await.instance, None);
}

#[tokio::test]
async fn any_host_for_an_image_is_one_with_usual_sectors_while_there_is_one() {
    let database = Database::sqlite();
    let site = free_site(&database).await;
    report(&site, 1, with_disk("S1", 4096)).await;
    report(&site, 2, with_disk("S2", 512)).await;
    let detail = site.operators.get_host(Request::new(site::HostRef { host: "host-1".into() })).await.unwrap();
    let overview = fleet::hardware::overview(&detail.into_inner().hardware.unwrap());
    assert!(overview.iter().any(|(_, value)| value.contains("only images that are made for 4096")), "{overview:?}");
    let request = forge::InstanceAllocationRequest {
        machine_id: Some(proto::common::MachineId { id: proto::ANY_HOST.into() }),
        ..request_for(&site, good_image()).await
    };
    for n in [2, 1] {
        let instance = site.allocate(request.clone()).await.unwrap();
        assert_eq!(instance.machine_id.unwrap().id, host(n).as_str());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_system_without_cloud_init_is_ready_when_it_boots_its_disk() {
    let database = Database::sqlite();
    let tenant = Tenant::with(&database, good_image()).await;
    let mut reported = Reported::new(Report::Installed { attempt: tenant.order().await.0 });
    reported.is_silent = true;
    tenant.relay(&dpu(1, 0), Resource::Report, serde_json::to_vec(&reported).unwrap()).await.unwrap();
    assert_eq!(tenant.sees().await.0, forge::TenantState::Provisioning);
    assert_eq!((tenant.boots().await, tenant.sees().await.0), ("disk", forge::TenantState::Ready));

    tenant.reinstall().await;
    let attempt = tenant.order().await.0;
    assert_eq!(tenant.post(Report::Installed { attempt }).await, Code::Ok);
    assert_eq!((tenant.boots().await, tenant.sees().await.0), ("disk", forge::TenantState::Provisioning));
}
