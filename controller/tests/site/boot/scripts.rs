//! Which script a client gets, and when a token or a certificate is valid.

use std::{fs, time::Duration};

use app::{
    boot::BootScript,
    ops::{Caller, OpError, Role},
};
use controller::{
    Timestamp,
    store::{Finding, FindingId, Instance, Vpc},
};
use proto::forge::{self, instance_operating_system_config::Variant};
use rules::BootTarget;
use store::EnrolmentToken;

use super::{Booting, URL, argument};
use crate::support::{Database, copy_pack, dpu, host, ready_site, shipped_pack};

on_each_database! {
    a_token_works_once_and_each_script_replaces_it,
    a_tenants_system_never_gets_the_identity_of_the_image,
}

const NO_GRACE: &str = "restart_grace_secs = 0";

async fn booting(database: &Database) -> (Booting, Vpc) {
    let (site, vpc) = ready_site(database).await;
    (Booting::on(site.store, &shipped_pack(), NO_GRACE), vpc)
}

impl Booting {
    async fn enrol(&self, n: usize, token: &str, serial: &str) -> Result<(), OpError> {
        let (nobody, token) = (Caller::new(Role::Nobody, None), EnrolmentToken::sent(token.as_bytes()));
        self.ops.enrol_image(&nobody, &host(n), &token, "a test", |_| Ok(((), serial.to_owned()))).await
    }

    async fn is_refused(&self, n: usize, token: &str) -> bool {
        matches!(self.enrol(n, token, "refused").await, Err(OpError::PermissionDenied(_)))
    }

    fn admits(&self, n: usize, serial: &str) -> bool {
        self.ops.check_image_certificate(&host(n), serial).is_ok()
    }

    async fn relayed(&self, n: usize) -> BootScript {
        self.ops.boot_script_by_dpu(&Caller::new(Role::Machine(dpu(n, 0)), None), &dpu(n, 0)).await.unwrap()
    }

    async fn put(&self, n: usize, finding: Finding) {
        self.site.write(async |tx| tx.put_finding(&host(n), &finding).await.unwrap()).await;
    }

    /// A BMC has accepted a restart of host `n`.
    async fn restart(&self, n: usize) {
        // Later than all that was before, whatever the clock's resolution is.
        tokio::time::sleep(Duration::from_millis(2)).await;
        self.put(n, Finding::new(FindingId::RESTART, true, Timestamp::now())).await;
    }

    async fn instance_of(&self, n: usize) -> Instance {
        self.ops.host_record(&format!("host-{n}")).await.unwrap().instance.unwrap()
    }

    /// Takes host 1 through a tenancy, up to its cleaning. Nobody has restarted it.
    async fn after_a_tenant(&self, vpc: &Vpc) {
        let instance = self.site.rent(1, vpc).await.id.unwrap();
        self.site.put_in_use().await;
        self.site.use_admin_network(&host(1), true).await;
        self.site.acknowledge_all(1).await;
        self.site.drop_instance(&instance).await;
        self.site.put_in_state(&host(1), "WaitingForCleanup/HostCleanup").await;
    }
}

/// Asserts that a script boots nothing, and asks again instead of leaving iPXE.
#[track_caller]
fn waits(script: &BootScript, reason: &str) {
    let text = &script.text;
    assert!(script.target.is_none() && text.contains(reason), "{text}");
    assert!(text.ends_with(&format!("{URL}/boot || goto retry\n")), "{text}");
    assert!(!text.contains("exit") && !text.contains("rackgate."), "{text}");
}

#[track_caller]
fn has_no_identity(script: &BootScript) {
    let text = &script.text;
    assert!(!text.contains("token") && !text.contains("fm100"), "{text}");
}

#[tokio::test]
async fn a_free_host_boots_the_discovery_image_and_retries_each_step() {
    let database = Database::sqlite();
    let (site, _) = booting(&database).await;
    let script = site.script(1).await;
    let token = argument(&script.text, "rackgate.token").unwrap();
    let files = format!("{URL}/public/blobs/internal/${{arch}}");
    // The hash is that of `printf abc | sha256sum`.
    let expected = format!(
        "#!ipxe
imgfree
set arch x86_64
set console ttyS0
iseq ${{buildarch}} arm64 && set arch aarch64 ||
iseq ${{buildarch}} arm64 && set console ttyAMA0 ||
kernel --timeout 60000 {files}/vmlinuz initrd=initrd.img console=tty0 console=${{console}},115200 quiet panic=10 \
rackgate.mac=${{netX/mac}} rackgate.controller=https://10.180.61.80:1079 rackgate.boot={URL} \
rackgate.ca_sha256=ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad \
rackgate.machine_id={} rackgate.token={token} || goto retry
initrd --timeout 60000 {files}/initrd.img || goto retry
boot || goto retry
:retry
imgfree
echo Asking {URL} again in 10 seconds
sleep 10 ||
isset ${{boot_port}} || set boot_port ${{netX/ifname}} ||
ifconf --configurator dhcp ${{boot_port}} ||
chain --replace --autofree --timeout 30000 {URL}/boot || goto retry
",
        host(1)
    );
    assert_eq!((script.target, &script.text), (Some(BootTarget::Discovery), &expected));

    for (vendor, console) in [("lenovo", "ttyS1"), ("supermicro", "ttyS1"), ("dell", "ttyS0")] {
        site.put(1, Finding::new(rules::Bmc::vendor, vendor, Timestamp::now())).await;
        assert!(site.script(1).await.text.contains(&format!("\nset console {console}\n")), "{vendor}");
    }
}

async fn a_token_works_once_and_each_script_replaces_it(database: &Database) {
    let (site, _) = booting(database).await;
    let (interrupted, token, of_other) = (site.token(1).await, site.token(1).await, site.token(2).await);
    for (n, sent) in [(1, &*interrupted), (1, &*of_other), (2, &*token), (9, &*token), (1, "")] {
        assert!(site.is_refused(n, sent).await, "host {n}");
    }
    let stored = site.site.store.read().await.unwrap().findings(&host(1)).await.unwrap();
    assert!(!format!("{stored:?}").contains(&token[6..]), "only its hash is stored");

    let at_once = futures_util::future::join_all((0..4).map(|_| site.enrol(1, &token, "a1"))).await;
    assert_eq!(at_once.iter().flatten().count(), 1);
    assert_eq!([site.admits(1, "a1"), site.admits(2, "a1"), site.admits(1, "a2")], [true, false, false]);

    // A request for a script does not end a running wipe; the enrolment of the next image does.
    let next = site.token(1).await;
    assert!(site.admits(1, "a1"));
    site.enrol(1, &next, "a2").await.unwrap();
    assert_eq!([site.admits(1, "a1"), site.admits(1, "a2")], [false, true]);

    let hash = EnrolmentToken::sent(of_other.as_bytes()).hash();
    site.put(2, Finding::new(FindingId::BOOT_TOKEN, hash, Timestamp::now().before(Duration::from_secs(3601)))).await;
    assert!(site.enrol(2, &of_other, "b1").await.unwrap_err().to_string().contains("it has expired"));

    site.site.forget_host(1).await;
    assert!(!site.admits(1, "a2"));
}

async fn a_tenants_system_never_gets_the_identity_of_the_image(database: &Database) {
    let (site, vpc) = booting(database).await;
    site.enrol(1, &site.token(1).await, "before").await.unwrap();
    let unused = site.token(1).await;
    let worthless = async || !site.admits(1, "before") && site.is_refused(1, &unused).await;

    let instance = site.site.rent(1, &vpc).await.id.unwrap();
    assert!(worthless().await, "from the allocation");
    has_no_identity(&site.script(1).await);

    site.site.put_in_use().await;
    let own = site.instance_of(1).await.interfaces[0].address;
    let disk = site.ops.boot_script_by_address(own).await.unwrap();
    assert_eq!((disk.target, disk.text.lines().last()), (Some(BootTarget::Disk), Some("exit 1")));

    site.site.release(&instance).await.unwrap();
    site.site.put_in_state(&host(1), "Assigned/BootingWithDiscoveryImage").await;
    site.restart(1).await;
    for admin in [false, true] {
        site.site.use_admin_network(&host(1), admin).await;
        site.site.acknowledge_all(1).await;
        let by_address = site.ops.boot_script_by_address(own).await.unwrap();
        for script in [by_address, site.script(1).await, site.relayed(1).await] {
            assert_eq!(argument(&script.text, "rackgate.metadata"), Some("http://169.254.169.254"));
            has_no_identity(&script);
        }
    }

    site.site.drop_instance(&instance).await;
    site.site.put_in_state(&host(1), "WaitingForCleanup/HostCleanup").await;
    assert!(worthless().await, "after the release");
    waits(&site.script(1).await, "has not been restarted since it left its tenant");

    site.restart(1).await;
    waits(&site.relayed(1).await, "has not asked from its address on the admin network");
    site.enrol(1, &site.token(1).await, "after").await.unwrap();
    assert!(site.admits(1, "after") && worthless().await);
}

#[tokio::test]
async fn an_allocated_host_that_is_wiped_before_its_hand_over_has_an_identity_until_then() {
    let database = Database::sqlite();
    let (site, vpc) = booting(&database).await;
    site.enrol(1, &site.token(1).await, "before").await.unwrap();
    site.site.rent(1, &vpc).await;
    site.put(1, Finding::new(rules::Host::cleaning_due, true, Timestamp::now())).await;
    site.site.put_in_state(&host(1), "WaitingForCleanup/HostCleanup").await;
    assert!(site.admits(1, "before"));
    site.restart(1).await;
    site.enrol(1, &site.token(1).await, "wiping").await.unwrap();

    site.site.put_in_use().await;
    site.site.put_in_state(&host(1), "WaitingForCleanup/HostCleanup").await;
    assert!(!site.admits(1, "wiping"));
    has_no_identity(&site.script(1).await);
}

#[tokio::test]
async fn a_system_that_outlives_the_restart_request_gets_no_token() {
    let database = Database::sqlite();
    let (site, vpc) = ready_site(&database).await;
    let site = Booting::on(site.store, &shipped_pack(), "restart_grace_secs = 3600");
    site.after_a_tenant(&vpc).await;
    site.restart(1).await;
    waits(&site.script(1).await, "this host is being restarted");
}

#[tokio::test]
async fn a_host_that_may_have_booted_its_disk_during_an_outage_needs_another_restart() {
    let database = Database::sqlite();
    let (site, vpc) = booting(&database).await;
    let restarted = async |site: Booting| {
        tokio::time::sleep(Duration::from_millis(2)).await;
        Booting::on(site.site.store, &shipped_pack(), NO_GRACE)
    };
    site.after_a_tenant(&vpc).await;
    site.restart(1).await;
    let site = restarted(site).await;
    for _ in 0..2 {
        waits(&site.script(1).await, "the boot service was down when this host restarted");
    }
    site.restart(1).await;
    site.token(1).await;

    // Once it runs our script, it stays in iPXE through an outage.
    let site = restarted(site).await;
    site.enrol(1, &site.token(1).await, "wiping").await.unwrap();
    assert!(restarted(site).await.admits(1, "wiping"));
}

#[tokio::test]
async fn only_the_confirmed_address_behind_the_primary_dpu_identifies_a_host() {
    let database = Database::sqlite();
    let (site, _) = booting(&database).await;
    let loopback = site.ops.host_record("host-1").await.unwrap().numbers_of(&dpu(1, 0)).loopback.unwrap();
    for stranger in [site.address(1, 1).await, loopback, [10, 180, 60, 200].into(), [192, 0, 2, 77].into()] {
        let script = site.ops.boot_script_by_address(stranger).await.unwrap();
        assert_eq!((script.target, script.text.lines().last()), (None, Some("exit 1")), "{stranger}");
        has_no_identity(&script);
    }
    // As a server that listens on IPv6 sees it.
    let mapped = format!("::ffff:{}", site.address(2, 0).await).parse().unwrap();
    let script = site.ops.boot_script_by_address(mapped).await.unwrap();
    assert_eq!(argument(&script.text, "rackgate.machine_id"), Some(host(2).as_str()));

    site.site.use_admin_network(&host(1), false).await;
    site.site.use_admin_network(&host(1), true).await;
    site.site.acknowledge(&dpu(1, 0)).await;
    waits(&site.script(1).await, "the DPUs have not confirmed");
    site.site.acknowledge(&dpu(1, 1)).await;
    site.token(1).await;

    let admin = site.site.config(&dpu(1, 0)).await.unwrap().admin_interface.unwrap();
    assert_eq!((admin.boot_service_url.as_str(), admin.own_source_only), (URL, true));
}

#[tokio::test]
async fn a_tenants_script_goes_only_through_the_hosts_dpu_whatever_the_rules_say() {
    const SCRIPT: &str = "#!ipxe\nchain http://tenant.example/secret-{{ url }}\n";
    let (database, dir) = (Database::sqlite(), testbed::test_dir());
    let pack = dir.path().join("pack");
    copy_pack(&pack);
    let shipped = fs::read_to_string(pack.join("boot.rhai")).unwrap();
    fs::write(pack.join("boot.rhai"), format!("boots(\"installer\", |h| h.host.name == \"host-1\");\n{shipped}"))
        .unwrap();
    let (site, vpc) = ready_site(&database).await;
    let site = Booting::on(site.store, &pack, "");
    waits(&site.relayed(1).await, "not on the network of a tenant");

    site.site.rent(1, &vpc).await;
    let mut instance = site.instance_of(1).await;
    let variant = Some(Variant::Ipxe(forge::InlineIpxe { ipxe_script: SCRIPT.into() }));
    let os = forge::InstanceOperatingSystemConfig { variant, ..Default::default() };
    instance.config.os =
        Some(forge::InstanceOperatingSystemConfig { run_provisioning_instructions_on_every_boot: true, ..os });
    let versions = (instance.config_version, instance.desired_instance_version);
    site.site.write(async |tx| tx.store_instance(&instance, versions.0, versions.1).await.unwrap()).await;
    waits(&site.relayed(1).await, "not on the network of a tenant");
    site.site.use_admin_network(&host(1), false).await;
    waits(&site.relayed(1).await, "the DPUs have not confirmed");

    site.site.acknowledge_all(1).await;
    let script = site.relayed(1).await;
    assert_eq!((script.target, script.text.as_str()), (Some(BootTarget::Installer), SCRIPT));
    for address in [instance.interfaces[0].address, site.address(1, 0).await] {
        let script = site.ops.boot_script_by_address(address).await.unwrap();
        waits(&script, "http://169.254.169.254/latest/ipxe || goto retry");
        assert!(!script.text.contains("secret"));
    }
    for role in [Role::Machine(dpu(2, 0)), Role::Machine(host(1)), Role::Tenant, Role::Nobody] {
        let refused = site.ops.boot_script_by_dpu(&Caller::new(role, None), &dpu(1, 0)).await;
        assert!(matches!(refused, Err(OpError::PermissionDenied(_))));
    }
}

#[tokio::test]
async fn rules_see_the_request_and_repeating_it_writes_nothing() {
    let database = Database::sqlite();
    let (site, vpc) = booting(&database).await;
    site.site.rent(1, &vpc).await;
    site.site.put_in_use().await;
    let has_asked = async || {
        let record = site.ops.host_record("host-1").await.unwrap();
        let host = site.ops.queries().snapshot(&record, Timestamp::now()).host;
        host.boot_requested_at > host.reboot_requested_at
    };
    for _ in 0..2 {
        site.restart(1).await;
        assert!(!has_asked().await);
        site.relayed(1).await;
        assert!(has_asked().await);
        let statements = site.site.store.load().statements();
        site.relayed(1).await;
        assert_eq!(site.site.store.load().statements(), statements);
    }
}

#[tokio::test]
async fn a_paused_site_boots_no_image() {
    let database = Database::sqlite();
    let (site, _) = booting(&database).await;
    let now = Timestamp::now().micros().to_string();
    site.site.write(async |tx| tx.put_site_note("restored_at", &now).await.unwrap()).await;
    site.site.store.load_pause().await.unwrap();
    waits(&site.script(1).await, "the site is paused");
}

#[tokio::test]
async fn a_pack_without_boots_lines_sends_hosts_to_their_next_boot_option() {
    let database = Database::sqlite();
    let (site, _) = ready_site(&database).await;
    let site = Booting::on(site.store, &testbed::workspace().join("rules/released/4a98ad9f"), "");
    let script = site.script(1).await;
    assert_eq!((script.target, script.text.lines().last()), (None, Some("exit 1")));
}

#[tokio::test]
async fn a_site_overrides_single_templates() {
    let (database, dir) = (Database::sqlite(), testbed::test_dir());
    fs::write(dir.path().join("retry.ipxe.j2"), ":retry\nreboot\n").unwrap();
    let (site, _) = ready_site(&database).await;
    let site = Booting::on(site.store, &shipped_pack(), &format!("templates = '{}'", dir.path().display()));
    assert!(site.script(1).await.text.ends_with("\nboot || goto retry\n:retry\nreboot\n"));
}
