//! A released host on its way to a counted wipe. The image's steps, swtpm, the controller and the shipped rules are real;
//! the test is the firmware. The boot lab has real firmware.

use std::fs;

use app::{
    drivers::{Driver, SiteDrivers},
    explore::Explorer,
    ops::{Caller, Role},
};
use controller::store::Transition;
use host_agent::simulated::{FakeMachine, Image, Request as Asked};
use proto::{
    forge::{
        self,
        attest_boot_request::Step,
        forge_client::ForgeClient,
        forge_server::{Forge as _, ForgeServer},
    },
    site::{self, site_server::Site as _},
};
use store::EnrolmentToken;
use testbed::TestDir;
use tonic::Request;
use types::Timestamp;

use super::{
    has, settle, switches,
    swtpm::{Event, Swtpm},
};
use crate::support::{DAMAGED, ManagedSite, host, settings};

const INITRD: &[u8] = b"the image";
const MEASURING: &str = "PostAssignedMeasuring/WaitingForMeasurements";

/// A PE32+ file of nothing but headers.
fn kernel() -> Vec<u8> {
    let mut file = vec![0; 512];
    for (at, bytes) in [(0x3c, &[0x40][..]), (0x40, b"PE"), (0x54, &[240]), (0x94, &[0, 2]), (0xc4, &[16])] {
        file[at..at + bytes.len()].copy_from_slice(bytes);
    }
    file
}

/// How a boot differs from a clean one.
#[derive(Default)]
struct Boot {
    bios: &'static str,
    option_rom: &'static str,
    driver_from_disk: bool,
    initrd: Option<&'static [u8]>,
    /// It sends the quote of the boot before.
    replays: bool,
}

struct Rig {
    site: ManagedSite,
    files: TestDir,
    tpm: Swtpm,
    machine: FakeMachine,
    image: Option<Image>,
    last_quote: Option<Step>,
}

impl Rig {
    /// The first host, just released, at a site that enforces attestation and approves nothing yet.
    async fn new(tpm: Swtpm) -> Self {
        let (site, files) = (ManagedSite::start(1, "Ready").await, testbed::test_dir());
        fs::create_dir(files.path().join("x86_64")).unwrap();
        fs::write(files.path().join("x86_64/vmlinuz"), kernel()).unwrap();
        fs::write(files.path().join("x86_64/initrd.img"), INITRD).unwrap();
        site.acknowledge_all(1).await;
        let machine = FakeMachine::new(files.path().join("machine"), host(1).as_str(), "", "02:00:00:00:00:01");
        let rig = Self { site, files, tpm, machine, image: None, last_quote: None }.restarted("attestation: {}", true);
        rig.release().await;
        rig
    }

    /// The controller starts again with this site file.
    fn restarted(self, file: &str, enforces: bool) -> Self {
        let switches = rules::Site { attestation: enforces.into(), ..switches(file) };
        Self {
            site: self.site.with_boot_files(switches, self.files.path(), true).with_wipe("clear_tpm = true"),
            ..self
        }
    }

    /// Makes the driver that follows `site.yaml` among the rig's files.
    fn bundle_driver(&self) -> Box<dyn Driver> {
        let config = fleet::Config { site_file: Some(self.files.path().join("site.yaml")), ..Default::default() };
        let redfish = bmc::Redfish::new(&bmc::RedfishSettings::default()).unwrap().only_reaching([]);
        let explorer = Explorer::new(&self.site.app, redfish);
        let drivers =
            SiteDrivers::new(&self.site.app, &config, &self.site.reconciler(settings()), &explorer).into_list();
        drivers.into_iter().find(|driver| driver.name() == "bundles").unwrap()
    }

    async fn release(&self) {
        let notes = [("measuring_for".to_owned(), "release".to_owned())].into();
        self.site
            .go(&host(1), Transition { to: MEASURING.into(), notes, ..Default::default() }, Timestamp::now())
            .await;
    }

    /// The site file with a bundle of the last boot.
    async fn approval(&self, more: &str) -> String {
        let shown = self.shown().await;
        let programs: Vec<_> = shown.programs.iter().map(|program| &program.digest).collect();
        format!("attestation: {{bundles: [{{name: b, pcr0: '{}', programs: {programs:?}}}], {more}}}", shown.pcr0)
    }

    /// A host whose first boot was approved and has wiped it, and which was released again.
    async fn trusted() -> Self {
        let mut rig = Self::new(Swtpm::new("sha256")).await;
        rig.boot(Boot::default()).await;
        let file = rig.approval("").await;
        let rig = rig.restarted(&file, true);
        assert_eq!(rig.shown().await.verdict, "trusted");
        rig
    }

    async fn shown(&self) -> site::HostAttestation {
        let host = Request::new(site::HostRef { host: "host-1".into() });
        self.site.operators.get_host_attestation(host).await.unwrap().into_inner()
    }

    /// Boots by the boot service's script, and runs the image until it has nothing to do.
    async fn boot(&mut self, boot: Boot) {
        let ops = self.site.app.operations();
        let record = self.site.record(1).await;
        let address = record.numbers_of(&record.dpus[0].id).admin_address.unwrap();
        let script = ops.boot_script_by_address(address).await.unwrap().text;
        let line = script.split("/${arch}/").nth(1).and_then(|rest| rest.split(" ||").next()).unwrap();
        let line = line.replace("${console}", "ttyS0").replace("${netX/mac}", "02:00:00:00:00:01");
        let token = EnrolmentToken::sent(line.rsplit('=').next().unwrap().as_bytes());
        ops.enrol_image(&Caller::new(Role::Nobody, None), &host(1), &token, "a test", |_| {
            Ok(((), line.len().to_string()))
        })
        .await
        .unwrap();

        let tpm = &self.tpm;
        let loaded = |path: &[u8]| [&[0; 32], path].concat();
        let kernel = attestation::program_digests(&kernel())
            .into_iter()
            .find(|one| one.bytes().len() == tpm.hash(b"").bytes().len());
        let options: Vec<u8> = line.encode_utf16().chain([0]).flat_map(u16::to_le_bytes).collect();
        let mut events: Vec<Event> = vec![
            (0, tpm.hash(boot.bios.as_bytes()), Vec::new()),
            (
                2,
                tpm.hash(format!("the NIC's driver {}", boot.option_rom).as_bytes()),
                loaded(&[1, 1, 6, 0, 0, 3, 4, 8, 4, 0]),
            ),
            (4, tpm.hash(&[0; 4]), Vec::new()),
            (4, kernel.unwrap(), Vec::new()),
            (9, tpm.hash(&options), Vec::new()),
            (9, tpm.hash(boot.initrd.unwrap_or(INITRD)), Vec::new()),
        ];
        events.extend(
            boot.driver_from_disk
                .then(|| (2, tpm.hash(b"the tenant's"), loaded(b"\x04\x01\x04\0\x04\x04\x0e\0x\0.\0e\0f\0i\0"))),
        );
        let log = self.tpm.boot(&events).await;
        let machine = self.machine.with_tpm(self.tpm.path("socket"), log, &line);
        self.image = Some(Image::discovery(&machine, host(1), true).unwrap());
        self.run(boot.replays).await;
    }

    async fn run(&mut self, replays: bool) {
        let forge = ForgeClient::new(ForgeServer::new(self.site.forge.clone()));
        loop {
            match self.image.as_mut().unwrap().go_on() {
                Asked::Controller(call, answer) => answer.send(call.send(forge.clone(), &host(1)).await).unwrap(),
                Asked::Attest(mut request, answer) => {
                    if matches!(request.step, Some(Step::Quote(_))) {
                        request.step = if replays { self.last_quote.clone() } else { request.step };
                        self.last_quote.clone_from(&request.step);
                    }
                    let response = self.site.forge.attest_boot(Request::new(request)).await;
                    answer.send(response.map(tonic::Response::into_inner)).unwrap();
                }
                Asked::Wipe => {}
                _ => return,
            }
        }
    }

    /// Has the image do its order to wipe, and returns what the newest record says of boot and TPM.
    async fn wipe(&mut self) -> String {
        self.site.offered("scout.clean", "host-1").await;
        self.run(false).await;
        let wipes = self.site.operators.list_wipes(Request::new(Default::default())).await.unwrap().into_inner().wipes;
        format!("{} {} {}", wipes[0].result, wipes[0].boot, wipes[0].tpm)
    }

    async fn is_cleaning_due(&self) -> bool {
        self.site.record(1).await.finding(&host(1), rules::Host::cleaning_due).is_some()
    }

    async fn failure(&self) -> String {
        let reason = settle(&self.site).await;
        format!("{} {reason}", self.site.record(1).await.life.failure.as_ref().map_or("none", |failure| &failure.cause))
    }
}

#[tokio::test]
#[ignore = "needs swtpm and tpm2-tools"]
async fn needs_swtpm_one_approval_frees_a_host_without_a_boot_and_its_wipe_is_measured() {
    let mut rig = Rig::new(Swtpm::new("sha256")).await;
    rig.boot(Boot::default()).await;
    has(&settle(&rig.site).await, &["PostAssignedMeasuring/PendingBundle", "no bundle has its firmware"]);
    let shown = rig.shown().await;
    assert_eq!(
        (shown.equal_hosts, shown.programs[0].origin.as_str(), &shown.key),
        (1, "Pci(0x3,0x0)/OptionRom", &shown.pinned_key)
    );
    has(&rig.tpm.run("tpm2_pcrread sha256:0").unwrap().to_lowercase(), &[&shown.pcr0]);

    let file = rig.approval("").await;
    let mut rig = rig.restarted(&file, true);
    has(&settle(&rig.site).await, &["WaitingForCleanup/HostCleanup"]);
    rig.tpm.run("tpm2_nvdefine 0x1500016 -s 8").unwrap();
    assert_eq!(rig.wipe().await, "wiped measured cleared");
    assert!(rig.machine.is_blank() && !rig.is_cleaning_due().await);
    assert!(rig.tpm.run("tpm2_nvreadpublic 0x1500016").is_err(), "the tenant's index is gone");

    // A revocation needs no boot either.
    let rig = rig.restarted(&file.replace("name: b", "name: b, state: revoked"), true);
    rig.site.put_in_state(&host(1), "Ready").await;
    has(&rig.failure().await, &["MeasurementsRevoked", "the bundle b is revoked"]);
}

#[tokio::test]
#[ignore = "needs swtpm and tpm2-tools"]
async fn needs_swtpm_a_tenants_driver_is_wiped_off_by_a_wipe_that_does_not_count() {
    let mut rig = Rig::trusted().await;
    rig.boot(Boot { driver_from_disk: true, ..Boot::default() }).await;
    has(&settle(&rig.site).await, &["Measuring/UncountedWipe", "Disk/x.efi"]);
    assert_eq!(rig.wipe().await, "wiped untrusted cleared");
    assert!(rig.is_cleaning_due().await);
    has(&settle(&rig.site).await, &[MEASURING]);
    rig.boot(Boot::default()).await;
    has(&settle(&rig.site).await, &["WaitingForCleanup/HostCleanup"]);
    assert_eq!(rig.wipe().await, "wiped measured cleared");
    assert!(!rig.is_cleaning_due().await);
}

#[tokio::test]
#[ignore = "needs swtpm and tpm2-tools"]
async fn needs_swtpm_another_initrd_a_replayed_quote_a_new_bios_and_a_swapped_tpm_are_not_trusted() {
    let mut rig = Rig::trusted().await;
    rig.boot(Boot { initrd: Some(b"the tenant's"), ..Boot::default() }).await;
    has(&rig.failure().await, &["MeasurementsWrongImage", "PCR 9"]);

    rig.site.request("retry", &[]).await.unwrap();
    settle(&rig.site).await;
    has(&settle(&rig.site).await, &[MEASURING]);
    rig.boot(Boot { replays: true, ..Boot::default() }).await;
    has(&rig.failure().await, &["MeasurementsFailedSignatureCheck", "does not answer this boot's challenge"]);

    rig.site.request("retry", &[]).await.unwrap();
    settle(&rig.site).await;
    settle(&rig.site).await;
    rig.boot(Boot { bios: "2.0", ..Boot::default() }).await;
    has(&settle(&rig.site).await, &["PendingBundle"]);
    assert_ne!(rig.shown().await.former_pcr0, "");

    rig.tpm = Swtpm::new("sha256");
    rig.boot(Boot::default()).await;
    has(&rig.failure().await, &["MeasurementsTpmReplaced", "accept-tpm"]);
    let accept = async || rig.site.operators.accept_tpm(Request::new(site::HostRef { host: "host-1".into() })).await;
    accept().await.unwrap();
    has(&rig.failure().await, &["none WaitingForCleanup/HostCleanup"]);
    has(accept().await.unwrap_err().message(), &["no other TPM"]);
}

#[tokio::test]
#[ignore = "needs swtpm and tpm2-tools"]
async fn needs_swtpm_whatever_the_rules_order_only_the_measured_boots_wipe_counts() {
    for enforces in [true, false] {
        let mut rig = Rig::trusted().await;
        let file = rig.approval("").await;
        rig = rig.restarted(&file, enforces);
        has(&settle(&rig.site).await, &["WaitingForCleanup/HostCleanup"]);
        // The order is out when another boot enrols, which shows nothing.
        let ops = rig.site.app.operations();
        let record = rig.site.record(1).await;
        let script = ops
            .boot_script_by_address(record.numbers_of(&record.dpus[0].id).admin_address.unwrap())
            .await
            .unwrap()
            .text;
        let token = script.split("rackgate.token=").nth(1).unwrap().split(' ').next().unwrap();
        let (nobody, token) = (Caller::new(Role::Nobody, None), EnrolmentToken::sent(token.as_bytes()));
        ops.enrol_image(&nobody, &host(1), &token, "a test", |_| Ok(((), "other".to_owned()))).await.unwrap();
        assert_eq!(rig.wipe().await, "wiped untrusted cleared");
        assert_eq!(rig.is_cleaning_due().await, enforces);
    }
}

#[tokio::test]
#[ignore = "needs swtpm and tpm2-tools"]
async fn needs_swtpm_passwords_and_power_cuts_do_not_keep_a_tpm_from_attesting_but_a_lockout_needs_the_bios() {
    let mut rig = Rig::trusted().await;
    for tenant in ["tpm2_changeauth -c owner a", "tpm2_changeauth -c endorsement b", "tpm2_clear", "true", "true"] {
        rig.tpm.run(tenant).unwrap();
        rig.boot(Boot::default()).await;
        assert_eq!(rig.shown().await.verdict, "trusted", "{tenant}");
    }
    rig.tpm.run("tpm2_changeauth -c lockout c").unwrap();
    settle(&rig.site).await;
    assert_eq!(rig.wipe().await, "wiped measured locked");
    has(&settle(&rig.site).await, &["WaitingForCleanup/ClearTpm"]);
    assert!(rig.is_cleaning_due().await);

    rig.release().await;
    rig.tpm.run("tpm2_changeauth -c endorsement b").unwrap();
    rig.boot(Boot::default()).await;
    has(&settle(&rig.site).await, &["Measuring/ClearTpm"]);
}

#[tokio::test]
#[ignore = "needs swtpm and tpm2-tools"]
async fn needs_swtpm_each_kind_of_key_is_certified_by_its_maker_and_sha1_alone_is_refused() {
    let mut rig = Rig::new(Swtpm::new("sha384")).await;
    let with_ca = |tpm: &Swtpm| format!("attestation: {{cas: {}}}", tpm.path("ca.pem").display());
    let (own, other) = (with_ca(&rig.tpm), Swtpm::new("sha1"));
    rig = rig.restarted(&with_ca(&other), true);
    rig.boot(Boot::default()).await;
    has(&rig.failure().await, &["MeasurementsCAValidationFailed", "CN=swtpm-localca"]);
    // The image that runs is asked again.
    rig = rig.restarted(&own, true);
    has(&rig.failure().await, &["none", MEASURING]);
    rig.run(false).await;
    let shown = rig.shown().await;
    assert_eq!((shown.verdict.as_str(), shown.bank.as_str()), ("pending_bundle", "sha384"));

    // Without the certificate of RSA 2048, the key of P-384 is used.
    rig.tpm.run("tpm2_nvundefine -C p 0x1c00002").unwrap();
    rig.boot(Boot::default()).await;
    has(&rig.shown().await.fault, &["another TPM"]);
    rig.site.operators.accept_tpm(Request::new(site::HostRef { host: "host-1".into() })).await.unwrap();
    assert_eq!(rig.shown().await.verdict, "pending_bundle");
    // P-256 and RSA 3072, with certificates that are not theirs: the quote is valid.
    for (index, gone) in [("0x1c0001c", "0x1c00016"), ("0x1c0000a", "0x1c0001c")] {
        fs::write(rig.tpm.path("bytes"), "12345678").unwrap();
        rig.tpm.run(&format!("tpm2_nvundefine -C p {gone}")).unwrap();
        rig.tpm.run(&format!("tpm2_nvdefine -C p {index} -s 8 -a ppwrite|authread|no_da|platformcreate")).unwrap();
        rig.tpm.run(&format!("tpm2_nvwrite -C p {index} -i bytes")).unwrap();
        let before = rig.shown().await.key;
        rig.boot(Boot::default()).await;
        let shown = rig.shown().await;
        assert!(!shown.key.is_empty() && shown.key != before, "{index}: {shown:?}");
    }

    let mut rig = Rig::new(other).await;
    rig.boot(Boot::default()).await;
    has(&rig.failure().await, &["MeasurementsNoTpm", "choose SHA-256 in the BIOS"]);
    let unasked =
        forge::AttestBootRequest { machine_id: Some((&host(1)).into()), step: Some(Step::Quote(Default::default())) };
    has(rig.site.forge.attest_boot(Request::new(unasked)).await.unwrap_err().message(), &["no challenge is open"]);
}

#[tokio::test]
#[ignore = "needs swtpm and tpm2-tools"]
async fn needs_swtpm_a_cards_new_firmware_waits_for_a_bundle_without_a_wipe_and_that_needs_no_restart() {
    let mut rig = Rig::trusted().await;
    rig.boot(Boot { option_rom: "2.0", ..Boot::default() }).await;
    has(
        &settle(&rig.site).await,
        &["PendingBundle", "the card at Pci(0x3,0x0) has a new option ROM", "knows no update"],
    );

    let file = rig.files.path().join("site.yaml");
    let mut driver = rig.bundle_driver();
    fs::write(&file, rig.approval("").await).unwrap();
    driver.pass().await.unwrap();
    assert_eq!(rig.shown().await.verdict, "pending_bundle", "the file may still be written");
    driver.pass().await.unwrap();
    has(&settle(&rig.site).await, &["WaitingForCleanup/HostCleanup"]);

    for (broken, fault) in [("attestation: {bundles: [{name: b}]}", "pcr0"), ("hosts: []", "no `attestation`")] {
        fs::write(&file, broken).unwrap();
        driver.pass().await.unwrap();
        has(&driver.pass().await.unwrap_err().to_string(), &[fault]);
    }
    assert_eq!(rig.wipe().await, "wiped measured cleared");
}

#[tokio::test]
async fn an_unreadable_pin_is_not_taken_for_a_first_boot() {
    let site = ManagedSite::start(1, MEASURING).await.with_boot_switches(switches("attestation: {}"));
    site.put_raw_finding(&host(1), "boot.pinned_tpm", DAMAGED).await;
    let image = Caller::new(Role::Machine(host(1)), None);
    let keys = Some(Step::Keys(Default::default()));
    let refusal = site.app.operations().attest_boot(&image, &host(1), keys).await.unwrap_err();
    assert!(refusal.to_string().contains("`boot.pinned_tpm` cannot be read"), "{refusal}");
}
