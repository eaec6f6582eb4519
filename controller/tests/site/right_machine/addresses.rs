//! BMCs at other addresses than before.

use proto::site::{DpuSpec, HostBmcsRequest, HostSpec, site_server::Site as _};
use testbed::{DpuCard, VendorBmc};
use tonic::Request;

use super::{Rack, assert_held, bmc_mac, entry, machine};
use crate::support::{ManagedSite, dpu, host, settings};

const NOTHING: [&str; 0] = [];

#[tokio::test]
async fn swapped_rows_of_a_sheet_change_no_machine_until_they_are_corrected() {
    let (one, two) = (machine("dell", 1, true).await, machine("dell", 2, true).await);
    let rack = Rack::of(vec![entry(1, "SN1", one.url()), entry(2, "SN2", two.url())]).await;
    let row = |n, serial, url| HostSpec { machine_id: None, ..entry(n, serial, url) };
    rack.add(vec![row(1, "SN1", two.url()), row(2, "SN2", one.url())]).await;
    assert_held(rack.power("power_off").await, &["host-1 has serial SN1", two.url(), "shows serial SN2"]);

    let requests = two.requests();
    assert!(rack.go_on().await.is_some());
    assert_eq!(two.requests(), requests, "a held host has its BMC read at every evaluation");
    assert_eq!((one.changes(), two.changes()), (vec![], vec![]));

    rack.add(vec![row(1, "SN1", one.url()), row(2, "SN2", two.url())]).await;
    assert_eq!(rack.go_on().await, None);
    assert_ne!(one.changes(), NOTHING);
    assert_eq!(two.changes(), NOTHING);
}

#[tokio::test]
async fn a_machine_is_known_by_what_the_site_had_before_the_change() {
    // Whether BMCs show serials, the listed serials before and after, and whether the BMC was called before.
    for (has_serial, before, after, was_called, expected) in [
        (true, "", "", true, "has serial SN1"),
        (true, "SN1", "SN2", false, "has serial SN1"),
        (false, "", "", true, "has MAC 02:00:5e:00:01:01"),
        (false, "", "", false, "has MAC 02:00:5e:00:01:01"),
    ] {
        let (own, other) = (machine("hpe", 1, has_serial).await, machine("hpe", 2, has_serial).await);
        let listed = |serial, bmc: &VendorBmc, number| {
            let mut entry = entry(1, serial, bmc.url());
            entry.bmc.as_mut().unwrap().mac = if was_called { String::new() } else { bmc_mac(number) };
            vec![entry]
        };
        let rack = Rack::of(listed(before, &own, 1)).await;
        if was_called {
            assert_eq!(rack.power("power_on").await, None);
        }
        rack.add(listed(after, &other, 2)).await;
        assert_held(rack.power("power_off").await, &[expected]);
        assert_eq!(other.changes(), NOTHING);

        let moved = machine("hpe", 1, has_serial).await;
        rack.add(listed(before, &moved, 1)).await;
        assert_eq!(rack.go_on().await, None, "{expected}");
        assert_ne!(moved.changes(), NOTHING);
    }
}

#[tokio::test]
async fn a_listed_serial_counts_at_first_contact_and_an_operator_can_overrule_it() {
    let new_board = machine("hpe", 2, true).await;
    let rack = Rack::of(vec![entry(1, "SN1", new_board.url())]).await;
    assert_held(rack.power("power_off").await, &["has serial SN1", "shows serial SN2"]);
    assert_eq!(new_board.changes(), NOTHING);
    rack.pass().await;
    assert_eq!(rack.go_on().await, None);

    let old_board = machine("hpe", 1, true).await;
    rack.add(vec![entry(1, "SN1", old_board.url())]).await;
    assert_held(rack.power("power_on").await, &["has serial SN2", "shows serial SN1"]);
}

#[tokio::test]
async fn a_machine_that_shows_only_its_network_adapters_is_known_by_them() {
    let own = VendorBmc::start_at("dell", "02:00:5e:00:00:01", 0).await.unwrap();
    let other = VendorBmc::start_at("dell", "02:00:5e:00:00:02", 0).await.unwrap();
    let rack = Rack::of(vec![entry(1, "", own.url())]).await;
    assert_eq!(rack.power("power_on").await, None);
    rack.add(vec![entry(1, "", other.url())]).await;
    assert_held(rack.power("power_off").await, &["has MAC 02:00:5e:00:00:01", "shows MAC 02:00:5e:00:00:02"]);
    assert_eq!(other.changes(), NOTHING);
}

#[tokio::test]
async fn a_machine_with_neither_serial_nor_mac_goes_on() {
    let (old, new) = (VendorBmc::start("plain").await.unwrap(), VendorBmc::start("plain").await.unwrap());
    let rack = Rack::of(vec![entry(1, "", old.url())]).await;
    assert_eq!(rack.power("power_on").await, None);
    rack.add(vec![entry(1, "", new.url())]).await;
    assert_eq!(rack.power("power_off").await, None);
    assert_ne!(new.changes(), NOTHING);
}

#[tokio::test]
async fn a_bmc_in_doubt_supplies_no_facts_and_keeps_its_factory_password() {
    let (own, other) = (machine("dell", 1, true).await, machine("dell", 2, true).await);
    other.set_login("root", "calvin");
    let rack = Rack::of(vec![entry(1, "SN1", own.url())]).await;
    rack.add(vec![entry(1, "SN1", other.url())]).await;
    rack.site.allocate(crate::support::allocation_without_dpus(1)).await.unwrap();
    rack.site.put_in_state(&host(1), "Assigned/WaitingForRebootToReady").await;
    assert_held(rack.go_on().await, &["shows serial SN2"]);
    let findings = &rack.site.record(1).await.findings[&host(1)];
    assert!(!findings.iter().any(|finding| finding.name.starts_with("bmc.")), "{findings:?}");

    let operators = controller::SiteService::of(&rack.site.app).asking(rack.reconciler.bmc_query());
    let requests = other.requests();
    let asked = operators.get_host_bmcs(Request::new(HostBmcsRequest { host: "host-1".into(), ask: true })).await;
    assert!(asked.unwrap().into_inner().bmcs[0].fault.contains("shows serial SN2"));
    assert_eq!(other.requests(), requests, "a BMC in doubt gets no password");
    assert_eq!((other.password().as_str(), other.changes()), ("calvin", vec![]));
}

#[tokio::test]
async fn the_bmc_of_another_dpu_gets_no_new_password() {
    let own = machine("hpe", 1, true).await;
    let cards = [VendorBmc::start("bluefield").await.unwrap(), VendorBmc::start("bluefield").await.unwrap()];
    cards[0].describe_dpu(&DpuCard::numbered(1));
    cards[1].describe_dpu(&DpuCard::numbered(2));
    let with_dpu = |card: &VendorBmc| {
        let (machine_id, serial) = (Some((&dpu(1, 0)).into()), DpuCard::numbered(1).serial);
        let dpu = DpuSpec { machine_id, serial, bmc: entry(1, "", card.url()).bmc, ..DpuSpec::default() };
        vec![HostSpec { dpus: vec![dpu], ..entry(1, "SN1", own.url()) }]
    };
    let rack = Rack::of(with_dpu(&cards[0])).await;
    rack.site.acknowledge(&dpu(1, 0)).await;
    rack.add(with_dpu(&cards[1])).await;
    rack.site.event("credentials.bmc", &[("value", "due")]).await.unwrap();
    assert_held(rack.go_on().await, &["host-1-dpu0 has serial MT2400X00001", "shows serial MT2400X00002"]);
    assert_eq!(cards[1].changes(), NOTHING);
}

#[tokio::test]
async fn a_bmc_is_read_once_and_one_that_does_not_answer_then_holds_nothing() {
    let site = ManagedSite::start(1, "Ready").await;
    let known = async || site.record(1).await.finding(&host(1), fleet::FindingId::BMC_IDENTITY).cloned();
    let reconciler = site.reconciler(settings());
    site.bmc(1).set_faults(|faults| faults.down = true);
    site.request("maintenance", &[("operation", "power_off")]).await.unwrap();
    crate::support::eventually("the action to be tried", async || {
        reconciler.evaluate(&host(1)).await.unwrap();
        site.record(1).await.actions.iter().any(|action| action.name.starts_with("redfish."))
    })
    .await;
    assert!(known().await.is_some());

    let bmc = machine("hpe", 1, true).await;
    let rack = Rack::of(vec![entry(1, "SN1", bmc.url())]).await;
    let known = async || rack.site.record(1).await.finding(&host(1), fleet::FindingId::BMC_IDENTITY).cloned();
    assert_eq!((rack.go_on().await, bmc.requests()), (None, 0), "an idle host's BMC is called");
    assert_eq!(rack.power("power_off").await, None);
    let first = known().await;
    assert_eq!(rack.power("power_on").await, None);
    assert!(first.is_some() && known().await == first);
}
