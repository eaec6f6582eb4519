//! The controller works the same under a pack in which every state has another name.

use app::inventory::add_hosts_with;
use controller::{Proposal, ReconcileSettings, Timestamp, store::NewHost};
use proto::{
    forge::{self, forge_server::Forge as _},
    site::{self, site_server::Site as _},
};
use testbed::VendorBmc;
use tonic::Request;

use super::{
    cycles::Host,
    firmware::{BIOS, Shelf, version},
};
use crate::support::{
    ManagedSite, bare_site, host, new_hosts,
    renamed::{renamed, renamed_pack},
    shipped_pack, site_network, vendor_at,
};

/// Returns a site under the renamed pack, with these hosts in its initial state.
async fn renamed_site(mut hosts: Vec<NewHost>, bmcs: Vec<VendorBmc>) -> ManagedSite {
    let site = ManagedSite::of_hosts(&[], bmcs).await;
    let verdict = site.packs.apply(Proposal { files: renamed_pack(), ..Proposal::default() }).await.unwrap();
    assert!(verdict.applied, "{verdict:?}");
    let rules = site.packs.rules().current();
    assert_eq!(rules.missing_purposes(), []);
    let shipped = rules::load_pack(&shipped_pack()).unwrap();
    let shipped_words: Vec<&str> = shipped.states().flat_map(|state| state.as_str().split('/')).collect();
    let mut words = rules.states().flat_map(|state| state.as_str().split('/'));
    assert_eq!(words.find(|word| shipped_words.contains(word)), None);

    hosts.iter_mut().for_each(|host| host.state = rules.initial().clone());
    add_hosts_with(rules.purposes(), None, &site.store, Some(&site_network()), &hosts, Timestamp::now()).await.unwrap();
    site
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_goes_from_discovery_through_a_tenant_an_update_and_a_wipe_with_every_state_renamed() {
    let mut hosts = new_hosts(1);
    let mut bmcs = vec![VendorBmc::start("dell").await.unwrap()];
    hosts[0].bmc = vendor_at(bmcs[0].url());
    hosts[0].mac = "9c:63:c0:a1:b2:c3".into();
    for dpu in &mut hosts[0].dpus {
        let bmc = VendorBmc::start("bluefield").await.unwrap();
        dpu.bmc = vendor_at(bmc.url());
        bmcs.push(bmc);
    }
    let switches = rules::Site { boot_service: true, machine_validation: true, ..bare_site() };
    let site = renamed_site(hosts, bmcs).await.with_boot_switches(switches.clone());
    let shelf = Shelf::new();
    let firmware = std::sync::Arc::unwrap_or_clone(shelf.dell().firmware).with_dpu_bmc(Some("BF-24.10-17")).into();
    let running = site.reconcile(ReconcileSettings { site: switches, firmware, ..shelf.dell() });
    let vpc = site.create_vpc().await;
    let mut machine = Host::new(&site);
    let rests_in = async |state: &str| {
        let record = site.record(1).await;
        record.requests.is_empty() && record.life.state.as_str() == renamed(state)
    };

    // The host is discovered, and a tenant gets it and restarts it.
    let (instance, _) = machine.rent(&vpc.prefixes[0]).await;
    assert_eq!(site.list_hosts().await[0].purposes, ["assigned", "in_use"]);
    let boots = site.vendor().boots();
    let restart = forge::InstancePowerRequest { instance_id: Some(instance.clone()), ..Default::default() };
    site.forge.invoke_instance_power(Request::new(restart.clone())).await.unwrap();
    machine.run_until("restarted", async || site.vendor().boots() > boots && rests_in("Assigned/Ready").await).await;

    // The tenant agrees to an update.
    site.request("host_reprovision", &[]).await.unwrap();
    let with_updates = forge::InstancePowerRequest { apply_updates_on_reboot: true, ..restart };
    site.forge.invoke_instance_power(Request::new(with_updates)).await.unwrap();
    machine.run_until("updated", async || rests_in("Assigned/Ready").await).await;
    assert_eq!(version(&site.vendor(), BIOS), "2.7.5");

    // The host is released and wiped, and the tenant's complaint keeps the next one off.
    let issue = forge::Issue { summary: "a fan rattles".into(), ..Default::default() };
    let release = forge::InstanceReleaseRequest { id: Some(instance), issue: Some(issue), ..Default::default() };
    site.forge.release_instance(Request::new(release)).await.unwrap();
    machine.run_until("free again", async || site.list_hosts().await[0].purposes == ["free"]).await;
    let wipe = renamed("WaitingForCleanup/HostCleanup");
    assert_eq!(site.path(1).await.iter().filter(|state| **state == wipe).count(), 2);
    let withheld = site.list_hosts().await.remove(0).withheld;
    assert!(withheld.contains(&renamed("TenantReportedIssue")), "{withheld}");

    let request = site::HostHistoryRequest { host: "host-1".into(), ..Default::default() };
    let cycles = site.operators.get_host_history(Request::new(request)).await.unwrap().into_inner().cycles;
    let phases: Vec<_> = cycles[0].phases.iter().map(|phase| phase.name.as_str()).collect();
    assert_eq!(phases, ["release", "cleaning", "validation", "free"]);
    let figures = running.cycles();
    assert_eq!(figures.ended, 1);
    assert!(!figures.phases.contains_key("other"), "{:?}", figures.phases);
    running.stop().await;
}

#[tokio::test]
async fn renamed_states_take_hosts_over_and_count_against_the_limit_of_updates() {
    let site = renamed_site(Vec::new(), Vec::new()).await;
    for (n, state, is_new) in [(1, "Ready", false), (2, "HostReprovision/WaitingForUpload", true)] {
        let spec = site::HostSpec {
            machine_id: Some((&host(n)).into()),
            name: format!("host-{n}"),
            initial_state: renamed(state),
            ..Default::default()
        };
        site.operators.add_hosts(Request::new(site::AddHostsRequest { hosts: vec![spec] })).await.unwrap();
        assert_eq!(site.record(n).await.finding(&host(n), rules::Host::is_new).is_some(), is_new, "{state}");
    }
    assert_eq!(site.packs.rules().hosts_updating(&site.store.cached().await.unwrap()), 1);
}

#[tokio::test]
async fn a_host_with_unproven_firmware_is_withheld_under_the_name_that_the_pack_gives() {
    let site = ManagedSite::start(1, "Ready").await;
    let record = site.record(1).await;
    let mut snapshot = app::facts::snapshot(&record, &bare_site(), Timestamp::now());
    snapshot.updates.unproven = true;
    let states = r#"initial("Ready");
        state("Ready").no_sla().go("Rented").when(|h| h.instance.present).wait("Idle");
        state("Rented").terminal().no_sla().wait("Rented");"#;
    for (lines, name) in
        [("", "FirmwareUnproven"), (r#"probe("Fresh"); purpose("unproven_firmware", "Fresh");"#, "Fresh")]
    {
        let file = controller::store::PackFile { path: "a.rhai".into(), text: format!("{states}{lines}") };
        let rules = app::load_pack_files(vec![file]).unwrap();
        assert_eq!(app::rule_packs::unallocatable(&rules, &record, &snapshot).unwrap().cause(), name);
    }
}
