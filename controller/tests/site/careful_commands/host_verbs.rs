//! The verbs of `sitectl host` that correct, cordon and remove hosts.

use proto::site::{UpdateHostRequest, site_client::SiteClient};
use tonic::transport::Channel;

use crate::support::Desk;

#[tokio::test(flavor = "multi_thread")]
async fn an_update_keeps_what_it_does_not_name_and_touches_no_other_host() {
    let desk = Desk::with_tenants(1).await;
    let dir = testbed::test_dir();
    let sheet = dir.path().join("rack.csv");
    std::fs::write(&sheet, "Hostname,Serial,BMC Password\ngpu-1,SN1,first-word\ngpu-2,SN2,second-word\n").unwrap();
    let before = desk.controller.record(1).await;
    desk.expect(&[
        (&format!("host create --file {}", sheet.display()), 0, "2 added"),
        ("host update host-1 --rack r7 --serial SN9 --label pool=a", 0, "host-1 is updated"),
        ("host update host-1 --rack r8 --dry-run", 0, "would be updated"),
        ("host update host-1 --rack r7", 0, "host-1 is unchanged"),
        ("host list --rack r7 -l pool=a -o name", 0, "host-1"),
        ("host list --rack r8", 0, "no hosts"),
        ("host update host-1", 2, "nothing to change"),
        ("host update host-1 --bmc-mac nonsense", 1, "mac"),
        ("host update nobody --rack r7", 3, "there is no host"),
        ("host update gpu-1 --name GPU-2", 1, "the expected host gpu-2 has"),
        ("host update gpu-1 --serial sn2", 1, "the expected host gpu-2 has"),
        ("host update gpu-1 --serial SN9", 1, "another host has"),
        ("host update gpu-1 --name gpu-3 --serial SN3", 1, "set that first"),
        ("host update SN1 --name gpu-3 --rack r7", 0, "gpu-3 is updated"),
        ("host delete gpu-3 --dry-run", 0, "would no longer be expected"),
        ("host delete gpu-2", 0, "no longer expected: gpu-2"),
        ("host delete gpu-2", 3, "there is no host"),
    ])
    .await;
    let after = desk.controller.record(1).await;
    assert!(after.host.bmc.password == before.host.bmc.password && after.dpus == before.dpus);
    let expected = desk.controller.store.read().await.unwrap().expected_hosts().await.unwrap();
    assert_eq!(expected.len(), 1);
    let spec = &expected[0].spec;
    assert_eq!([&spec.name, &spec.rack, &spec.bmc.as_ref().unwrap().password], ["gpu-3", "r7", "first-word"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn updates_at_the_same_time_keep_each_others_changes() {
    let desk = Desk::with_tenants(1).await;
    let client = SiteClient::new(Channel::from_shared(desk.url.clone()).unwrap().connect_lazy());
    let mut updates = tokio::task::JoinSet::new();
    for key in ["a", "b", "c", "d"] {
        let mut client = client.clone();
        let labels = [(key.to_owned(), "set".to_owned())].into();
        let request = UpdateHostRequest { host: "host-1".to_owned(), labels, ..Default::default() };
        updates.spawn(async move { client.update_host(request).await.unwrap() });
    }
    updates.join_all().await;
    desk.expect(&[("host list -l a=set,b=set,c=set,d=set -o name", 0, "host-1")]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn harmful_verbs_name_the_site_and_keep_their_guards() {
    let desk = Desk::with_tenants(2).await;
    desk.rent(1, "acme", "web").await;
    let dir = testbed::test_dir();
    let plan = dir.path().join("plan.json").display().to_string();
    desk.expect(&[
        ("host delete host-1 --yes", 1, "has an instance of acme"),
        ("host reboot host-1", 1, "--force"),
        ("host power -l name=host-1 off", 1, "--force"),
        ("host delete -l name --force --yes", 2, "first write a saved selection"),
        (&format!("host delete -l name --force --dry-run --plan {plan}"), 0, "sitectl host delete --force --plan"),
        (&format!("host retry --plan {plan} --yes"), 2, "the saved selection is for `force_delete`"),
        (&format!("host delete --plan {plan} --yes"), 1, "has an instance of acme"),
        (&format!("host delete --plan {plan} --force"), 2, "agree with --yes"),
        ("host reboot host-2 --no-wait", 0, "power_cycle requested"),
        ("host power host-2 --withdraw", 0, "power withdrawn for host-2"),
    ])
    .await;
    let site = format!("(site at {})", desk.url);
    for (line, code, names_site) in
        [("host list", 0, false), ("host delete host-2", 1, true), ("instance stop web", 1, true)]
    {
        let (ended, shown) = desk.answering(line, async || "no").await;
        assert!(ended == code && shown.contains(&site) == names_site, "{line}: {shown}");
    }
    assert!(desk.requests(1).await.is_empty() && desk.requests(2).await.is_empty());
    desk.expect(&[("host delete host-2", 0, "is not decommissioned")]).await;
    assert_eq!(desk.requests(2).await, ["force_delete"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cordon_is_read_back() {
    let desk = Desk::with_tenants(2).await;
    desk.rent(1, "acme", "web").await;
    desk.expect(&[
        ("host update host-2 --rack r7", 0, "is updated"),
        ("host cordon --rack r7 --reason fans", 0, "rack r7 is out of service"),
        ("host list --alert Maintenance --not-allocatable -o name", 0, "host-2"),
        ("host uncordon host-2", 1, "sitectl host uncordon --rack r7"),
        ("host uncordon --rack r7", 0, "rack r7 is back in service"),
        ("host list --alert Maintenance", 0, "no hosts"),
        ("host uncordon --rack r8", 3, "no host is in rack r8"),
        ("health create host-2 --probe Maintenance --source desk", 0, "keeps no host from being rented"),
        ("health create host-1 --healthy --mode replace --source desk", 0, "is on host-1"),
        ("host cordon host-1", 1, "has no effect on host-1"),
    ])
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cordon_counts_on_a_host_that_has_yet_to_leave_its_state() {
    let desk = Desk::with_tenants(1).await;
    desk.controller.acknowledge_all(1).await;
    desk.controller.request("decommission", &[]).await.unwrap();
    desk.expect(&[("host cordon host-1", 0, "host-1 is out of service")]).await;
    assert_eq!(desk.controller.list_hosts().await[0].withheld, "", "the rules would move the host on");
}
