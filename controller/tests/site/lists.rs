//! Lists of hosts and DPUs, page by page.

use proto::site::{ListDpusRequest, ListHostsRequest, site_server::Site as _};
use tonic::{Code, Request};

use crate::support::{ManagedSite, dpu, host, new_hosts};

/// Names on a page, and the next token.
async fn hosts(site: &ManagedSite, state: &str, page_size: u32, page_token: String) -> (String, String) {
    let request = ListHostsRequest { state_prefix: state.into(), page_size, page_token, ..Default::default() };
    let page = site.operators.list_hosts(Request::new(request)).await.unwrap().into_inner();
    (page.hosts.iter().map(|host| host.name.replace("host-", "")).collect(), page.next_page_token)
}

#[tokio::test]
async fn pages_have_each_wanted_host_once() {
    let site = ManagedSite::start(5, "Ready").await;
    site.put_in_state(&host(2), "Failed").await;
    for (state, size, expected) in [
        ("", 0, &["12345"][..]),
        ("", 2, &["12", "34", "5"]),
        ("", 5, &["12345"]),
        ("Ready", 2, &["13", "45"]),
        ("Failed", 1, &["2"]),
        ("Assigned", 1, &[""]),
    ] {
        let (mut pages, mut token) = (Vec::new(), String::new());
        while pages.is_empty() || !token.is_empty() {
            let (page, next) = hosts(&site, state, size, token).await;
            pages.push(page);
            token = next;
        }
        assert_eq!(pages, expected, "{state} {size}");
    }
    let (_, token) = hosts(&site, "", 2, String::new()).await;
    site.forget_host(2).await;
    assert_eq!(hosts(&site, "", 2, token).await.0, "34", "the last host of a page may go");
    assert_eq!(hosts(&site, "", 2, "host-2".to_owned()).await.0, "34", "the name of a deleted host is a token");
}

#[tokio::test]
async fn pages_follow_an_order() {
    let site = ManagedSite::start(4, "Ready").await;
    for (n, state) in [(3, "Failed"), (1, "Assigned/Ready"), (2, "Failed"), (4, "Ready")] {
        site.put_in_state(&host(n), state).await;
    }
    for (order, above_limit, expected) in [("state", false, "1234"), ("since", false, "3124"), ("since", true, "32")] {
        if above_limit {
            // The shipped rules allow no time in `Failed`.
            crate::support::eventually("the limit", async || site.list_hosts().await[1].above_sla).await;
        }
        let mut request = ListHostsRequest { order: order.into(), above_limit, page_size: 1, ..Default::default() };
        let mut names = String::new();
        while names.is_empty() || !request.page_token.is_empty() {
            let page = site.operators.list_hosts(Request::new(request.clone())).await.unwrap().into_inner();
            names.extend(page.hosts.iter().map(|host| host.name.replace("host-", "")));
            request.page_token = page.next_page_token;
        }
        assert_eq!(names, expected, "{order}");
    }
    let plain = ListHostsRequest { order: "state".into(), page_token: "Failed\nhost-3".into(), ..Default::default() };
    let rest = site.operators.list_hosts(Request::new(plain)).await.unwrap().into_inner().hosts;
    assert_eq!(Vec::from_iter(rest.iter().map(|host| &host.name)), ["host-4"]);
}

#[tokio::test]
async fn a_watch_begins_with_all_hosts_in_parts() {
    let site = ManagedSite::start(1, "Ready").await;
    let first = new_hosts(1).remove(0);
    let add = (2..=1_001).map(|n| controller::store::NewHost {
        id: host(n),
        name: format!("host-{n}"),
        dpus: Vec::new(),
        bmc: Default::default(),
        ..first.clone()
    });
    site.add(&add.collect::<Vec<_>>()).await;
    let mut stream = site.operators.watch_hosts(Request::new(ListHostsRequest::default())).await.unwrap().into_inner();
    for expected in [(1_000, true), (1, false)] {
        let part = tokio_stream::StreamExt::next(&mut stream).await.unwrap().unwrap();
        assert_eq!((part.changed.len(), part.more), expected);
    }
}

#[tokio::test]
async fn a_page_ends_after_twenty_hosts_for_each_place() {
    let site = ManagedSite::start(1, "Ready").await;
    site.add(&new_hosts(25)[1..]).await;
    // The last one by name.
    site.put_in_state(&host(9), "Failed").await;
    let (none, token) = hosts(&site, "Failed", 1, String::new()).await;
    assert_eq!((none.as_str(), hosts(&site, "", 1, token.clone()).await.0.as_str()), ("", "5"));
    assert_eq!(hosts(&site, "Failed", 1, token).await, ("9".to_owned(), String::new()));
    assert_eq!(hosts(&site, "Failed", 1, "host-4".to_owned()).await, ("9".to_owned(), String::new()));
}

#[tokio::test]
async fn dpus_are_listed_by_page_or_by_any_machine_of_their_host() {
    let site = ManagedSite::start(3, "Ready").await;
    let list = async |host: &str, page_token: &str| {
        let request = ListDpusRequest { host: host.into(), page_size: 1, page_token: page_token.into() };
        site.operators.list_dpus(Request::new(request)).await.map(tonic::Response::into_inner)
    };
    let second = list("", "").await.unwrap().next_page_token;
    for (machine, token) in
        [("", &*second), ("", "host-1"), ("host-2", ""), ("host-2-dpu1", ""), (dpu(2, 0).as_str(), "")]
    {
        let names: Vec<_> = list(machine, token).await.unwrap().dpus.into_iter().map(|dpu| dpu.name).collect();
        assert_eq!(names, ["host-2-dpu0", "host-2-dpu1"], "{machine}");
    }
    assert_eq!(list("host-9", "").await.unwrap_err().code(), Code::NotFound);
}
