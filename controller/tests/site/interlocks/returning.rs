//! A machine that was deleted with a tenant's data is wiped when it comes back, under any id.

use fleet::{Finding, NewHost, hardware::HardwareSummary};
use types::Timestamp;

use crate::support::{Database, TestSite, host, new_hosts};

on_each_database! {
    each_mark_of_an_unwiped_machine_makes_a_wipe_due,
    a_host_that_an_earlier_release_has_deleted_is_known_by_its_name_and_dpus,
    a_deletion_does_not_make_a_bmcs_accounts_trusted,
}

async fn delete_unwiped(site: &TestSite, n: usize) {
    let due = Finding::new(rules::Host::cleaning_due, true, Timestamp::now());
    site.write(async |tx| tx.put_finding(&host(n), &due).await.unwrap()).await;
    site.forget_host(n).await;
}

async fn is_wipe_due(site: &TestSite, new: &NewHost) -> bool {
    let record = site.store.cached().await.unwrap().host(&new.id).unwrap();
    record.finding(&new.id, rules::Host::cleaning_due).is_some()
}

async fn is_wiped_when_added(site: &TestSite, new: NewHost) -> bool {
    site.add(std::slice::from_ref(&new)).await;
    is_wipe_due(site, &new).await
}

async fn each_mark_of_an_unwiped_machine_makes_a_wipe_due(database: &Database) {
    let site = TestSite::with_hosts(&database.url, 2).await;
    let mut hosts = new_hosts(10).into_iter();
    let mut next = || hosts.next().unwrap();
    let mut unwiped = next();
    unwiped.mac = "02:00:5e:77:00:01".into();
    unwiped.bmc.mac = "02:00:5e:77:00:02".into();
    unwiped.bmc.serial = "HOST77".into();
    unwiped.dpus[1].bmc.serial = "CARD77".into();
    site.add(std::slice::from_ref(&unwiped)).await;
    delete_unwiped(&site, 1).await;

    let clean = next();
    site.forget_host(2).await;
    assert!(!is_wiped_when_added(&site, NewHost { id: next().id, ..clean }).await);

    let marks: [fn(&mut NewHost, &NewHost); 4] = [
        |new, old| new.dpus[0].id = old.dpus[0].id.clone(),
        |new, old| new.mac = old.mac.clone(),
        |new, old| new.bmc.url = format!("{}/", old.bmc.url),
        |new, old| new.dpus[0].bmc.serial = old.dpus[1].bmc.serial.to_lowercase(),
    ];
    for take_mark in marks {
        let mut new = next();
        take_mark(&mut new, &unwiped);
        assert!(is_wiped_when_added(&site, new.clone()).await, "{new:?}");
    }

    let mut corrected = NewHost { name: unwiped.name.clone(), ..next() };
    assert!(!is_wiped_when_added(&site, corrected.clone()).await, "a name is no machine");
    corrected.bmc.mac = unwiped.bmc.mac.clone();
    assert!(is_wiped_when_added(&site, corrected.clone()).await);
    site.write(async |tx| tx.remove_finding(&corrected.id, rules::Host::cleaning_due).await.unwrap()).await;
    corrected.rack = Some("r2".into());
    assert!(!is_wiped_when_added(&site, corrected).await, "a wipe or a waiver ends the duty");

    let unmarked = next();
    assert!(!is_wiped_when_added(&site, unmarked.clone()).await);
    let inventory = HardwareSummary { serials: vec![unwiped.bmc.serial], ..HardwareSummary::default() };
    site.write(async |tx| tx.inherit_wipe_by_inventory(&unmarked.id, &inventory, Timestamp::now()).await.unwrap())
        .await;
    assert!(is_wipe_due(&site, &unmarked).await);
}

async fn a_host_that_an_earlier_release_has_deleted_is_known_by_its_name_and_dpus(database: &Database) {
    let site = TestSite::with_hosts(&database.url, 1).await;
    delete_unwiped(&site, 1).await;
    site.write(async |tx| tx.keep_site_notes("unwiped ", &[]).await.unwrap()).await;
    let [old, with_dpus, with_name, other] = new_hosts(4).try_into().unwrap();
    assert!(is_wiped_when_added(&site, NewHost { dpus: old.dpus, ..with_dpus }).await);
    assert!(is_wiped_when_added(&site, NewHost { name: old.name, ..with_name }).await);
    assert!(!is_wiped_when_added(&site, other).await);
}

async fn a_deletion_does_not_make_a_bmcs_accounts_trusted(database: &Database) {
    let site = TestSite::with_hosts(&database.url, 3).await;
    delete_unwiped(&site, 1).await;
    let due = fleet::BMC_ACCOUNTS_DUE.finding(&true, Timestamp::now());
    site.write(async |tx| tx.put_finding(&host(2), &due).await.unwrap()).await;
    site.forget_host(2).await;
    site.forget_host(3).await;

    let mut hosts = new_hosts(6);
    let others = hosts.split_off(3);
    let mut found = Vec::new();
    for (old, other) in hosts.into_iter().zip(others) {
        let returned = NewHost { id: other.id, ..old };
        let is_wiped = is_wiped_when_added(&site, returned.clone()).await;
        let record = site.store.cached().await.unwrap().host(&returned.id).unwrap();
        found.push((is_wiped, fleet::BMC_EXPOSED.is_set(&record) && fleet::BMC_ACCOUNTS_DUE.is_set(&record)));
    }
    assert_eq!(found, [(true, true), (false, true), (false, false)]);
}
