//! Updates firmware on each vendor's machines, which show the new version only after the right restart.
#![allow(clippy::unwrap_used, clippy::panic, reason = "helpers of one test program")]

use std::{fs, time::Duration};

use bmc::{
    Access, BmcClient, Class, FirmwareImage, ImageSource, Redfish, RedfishSettings, ResetType, TaskState, inventory_of,
};
use tempfile::TempDir;
use testbed::{BMC_PASSWORD, BMC_USER, VendorBmc};
use types::Timestamp;

/// A vendor's machine, one of its components, and a file with another version for it.
struct Machine {
    bmc: VendorBmc,
    access: Access,
    redfish: Redfish,
    image: FirmwareImage,
    files: TempDir,
}

impl Machine {
    /// `id` is that of the component in the inventory, and `version` the one to install.
    async fn new(vendor: &str, component: &str, id: &str, version: &str) -> Self {
        let bmc = VendorBmc::start(vendor).await.unwrap();
        let (url, username, password) = (bmc.url().into(), BMC_USER.into(), BMC_PASSWORD.into());
        let access = Access { url, username, password, ..Access::default() };
        let files = tempfile::tempdir().unwrap();
        let file = files.path().join("firmware.bin");
        // Large enough for several packets.
        fs::write(&file, format!("{id} {version}\n{}", "x".repeat(300_000))).unwrap();
        let inventory = vendor.parse().ok().and_then(|class| inventory_of(class, component)).unwrap_or(id).to_owned();
        let image = FirmwareImage { component: component.into(), inventory, source: ImageSource::File(file) };
        Self { bmc, access, redfish: Redfish::new(&RedfishSettings::default()).unwrap(), image, files }
    }

    async fn version(&self) -> String {
        let read = self.redfish.firmware(&self.access, std::slice::from_ref(&self.image.inventory)).await.unwrap();
        assert_eq!(read.len(), 1, "{read:?}");
        read[0].version.clone()
    }

    async fn update(&self) -> Result<String, String> {
        self.redfish.update_firmware(&self.access, &self.image).await.map_err(|error| error.to_string())
    }

    async fn state(&self, task: &str) -> (TaskState, String) {
        let task = self.redfish.firmware_task(&self.access, task).await.unwrap();
        (task.state, task.message)
    }

    async fn restart(&self, component: &str) {
        match component {
            "bmc" => self.redfish.reset_bmc(&self.access).await.unwrap(),
            _ => self.redfish.reset(&self.access, ResetType::ForceRestart).await.unwrap(),
        }
    }

    /// Installs the image, and expects its version only after the right restart.
    async fn gets(&self, version: &str) {
        let (component, name) = (self.image.component.as_str(), self.bmc.url());
        let before = self.version().await;
        assert_ne!(before, version, "{name} has it already");
        let task = self.update().await.unwrap();
        assert_eq!(self.state(&task).await.0, TaskState::Completed, "{name}");
        self.restart(if component == "bmc" { "uefi" } else { "bmc" }).await;
        assert_eq!(self.version().await, before, "{name}: that was the other restart");
        self.restart(component).await;
        assert_eq!(self.version().await, version, "{name}");
    }
}

const IDRAC: &str = "Installed-25227-7.10.30.00__iDRAC.Embedded.1-1";

/// Vendor, component, its inventory id, the version in its file, and how the inventory shows it.
const MACHINES: [(&str, &str, &str, &str, &str); 14] = [
    ("dell", "bmc", IDRAC, "7.20.10.05", "7.20.10.05"),
    ("dell", "uefi", "Installed-159-2.1.5__BIOS.Setup.1-1", "2.7.5", "2.7.5"),
    ("lenovo", "bmc", "BMC-Primary", "AFBT60A-6.10", "6.10"),
    ("lenovo", "uefi", "UEFI", "ESE126C-3.30", "3.30"),
    ("supermicro", "bmc", "BMC", "01.03.18", "01.03.18"),
    ("supermicro", "uefi", "BIOS", "2.5", "2.5"),
    ("viking", "bmc", "HostBMC_0", "24.09.17", "24.09.17"),
    ("viking", "uefi", "HostBIOS_0", "01.05.03", "01.05.03"),
    ("grace", "bmc", "FW_BMC_0", "GB200Nvl-25.08-1", "25.08-1"),
    ("grace", "uefi", "HGX_FW_CPU_0", "02.04.07", "02.04.07"),
    ("ami", "bmc", "BMC", "13.4.0", "13.4.0"),
    ("lenovo-ami", "uefi", "BIOS", "1.12", "1.12"),
    ("generic", "bmc", "BMC", "1.50", "1.50"),
    ("generic", "uefi", "BIOS", "P79 v1.50", "P79 v1.50"),
];

#[tokio::test]
async fn a_file_is_installed_in_each_vendors_way() {
    for (vendor, component, id, brings, told) in MACHINES {
        Machine::new(vendor, component, id, brings).await.gets(told).await;
    }
}

#[tokio::test]
async fn a_file_is_installed_wherever_the_services_are() {
    for (vendor, component, id, brings, told) in MACHINES {
        let machine = Machine::new(vendor, component, id, brings).await;
        machine.bmc.set_faults(|faults| (faults.moved, faults.hides_tasks) = (true, true));
        machine.gets(told).await;
    }
}

#[tokio::test]
async fn a_file_is_fetched_where_the_bmc_can() {
    for (vendor, component, id, version) in [
        ("dell", "uefi", "Installed-159-2.1.5__BIOS.Setup.1-1", "2.7.5"),
        ("hpe", "bmc", "1", "1.62"),
        ("hpe", "uefi", "2", "U54-v2.10"),
        ("lenovo", "bmc", "BMC-Primary", "6.10"),
        ("supermicro", "bmc", "BMC", "01.03.18"),
    ] {
        let mut machine = Machine::new(vendor, component, id, version).await;
        machine.image.source = ImageSource::Url(format!("https://files.site.example/{id}@{version}"));
        machine.gets(version).await;
    }
    let mut machine = Machine::new("dell", "bmc", IDRAC, "8").await;
    machine.image.source = ImageSource::Url(format!("gopher://files.site.example/{IDRAC}@8"));
    let error = machine.update().await.unwrap_err();
    assert!(error.ends_with("does not support fetching firmware by GOPHER"), "{error}");
    let ilo = Machine::new("hpe", "bmc", "1", "1.62").await;
    let error = ilo.update().await.unwrap_err();
    assert!(error.ends_with("does not support being sent firmware: have it fetch the file by a URL"), "{error}");
    assert_eq!(ilo.bmc.changes(), Vec::<String>::new());
}

#[tokio::test]
async fn an_update_that_ends_badly_says_why() {
    for (vendor, component, id, _, _) in MACHINES {
        let machine = Machine::new(vendor, component, id, "9").await;
        machine.bmc.set_faults(|faults| faults.failing_work = Some("The image is not signed.".into()));
        let before = machine.version().await;
        let task = machine.update().await.unwrap();
        let ended = machine.state(&task).await;
        assert_eq!(
            ended,
            (TaskState::Exception, "The image is not signed. [Update.1.0.ApplyFailed]".to_owned()),
            "{vendor}"
        );
        machine.redfish.reset(&machine.access, ResetType::ForceRestart).await.unwrap();
        assert_eq!(machine.version().await, before, "{vendor}");
    }
    let machine = Machine::new("dell", "bmc", "Installed-of-another", "9").await;
    let error = machine.update().await.unwrap_err();
    assert!(error.ends_with("The image is not for this machine. [Base.1.16.ActionParameterValueError]"), "{error}");
    machine.files.close().unwrap();
    let machine = Machine { files: tempfile::tempdir().unwrap(), ..Machine::new("dell", "bmc", IDRAC, "9").await };
    let error = machine.update().await.unwrap_err();
    assert!(error.ends_with("firmware.bin cannot be read: No such file or directory (os error 2)"), "{error}");
}

#[tokio::test]
async fn an_update_under_way_is_found_again() {
    for (vendor, component, id) in
        [("dell", "bmc", IDRAC), ("grace", "bmc", "FW_BMC_0"), ("supermicro", "uefi", "BIOS")]
    {
        let machine = Machine::new(vendor, component, id, "9").await;
        let running = async |since| machine.redfish.firmware_task_since(&machine.access, since).await.unwrap();
        let early = Timestamp::now();
        assert_eq!(running(Some(early)).await, None, "{vendor}");
        // It accepts the file but does not return its task.
        machine.bmc.set_faults(|faults| (faults.hides_tasks, faults.holds_updates) = (true, true));
        let task = machine.update().await.unwrap();
        assert_eq!(running(None).await.as_ref(), Some(&task), "{vendor}");
        assert_eq!(machine.state(&task).await.0, TaskState::Running, "{vendor}");
        machine.bmc.set_faults(|faults| faults.holds_updates = false);
        assert_eq!(machine.state(&task).await.0, TaskState::Completed, "{vendor}");
        assert_eq!((running(None).await, running(Some(early)).await), (None, Some(task.clone())), "{vendor}");
        assert_eq!(running(Some(Timestamp::now().after(Duration::from_secs(60)))).await, None, "{vendor}");
        machine.bmc.set_faults(|faults| faults.forgets_tasks = true);
        assert_eq!(machine.state(&task).await.0, TaskState::Missing, "{vendor}");
    }
}

#[tokio::test]
async fn a_machine_reports_its_model() {
    for (vendor, class, model) in [
        ("dell", Class::Dell, "PowerEdge R760"),
        ("hpe", Class::Hpe, "ProLiant DL380 Gen11"),
        ("grace", Class::Grace, "GB200 NVL"),
        ("viking", Class::Viking, "DGXH100"),
        ("bluefield", Class::BlueField, "BlueField-3 DPU"),
    ] {
        let machine = Machine::new(vendor, "bmc", "", "").await;
        let read = machine.redfish.model(&machine.access).await.unwrap();
        assert_eq!((read.class, read.name.as_str()), (class, model));
    }
}
