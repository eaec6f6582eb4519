//! Viewers cannot take the streams that operators need.

use proto::site::{self, site_client::SiteClient};
use tonic::Code;

use crate::support::Guarded;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_operator_gets_a_stream_when_viewers_get_no_more() {
    let site = Guarded::start().await;
    let client = |unit| SiteClient::new(site.channel(Some(&site.ca.unit(unit))));
    // One connection carries only so many streams.
    let (mut viewers, mut operator) = ([client("viewers"), client("viewers")], client("operators"));
    let (mut of_hosts, mut of_work) = (Vec::new(), Vec::new());
    for _ in 0..16 {
        of_hosts.push(viewers[0].watch_hosts(site::ListHostsRequest::default()).await.unwrap());
    }
    let refusal = viewers[1].watch_hosts(site::ListHostsRequest::default()).await.unwrap_err();
    assert_eq!(refusal.code(), Code::ResourceExhausted);
    let mut hosts = operator.watch_hosts(site::ListHostsRequest::default()).await.unwrap().into_inner();
    assert_eq!(hosts.message().await.unwrap().unwrap().changed.len(), 1);

    for number in 0..256 {
        of_work.push(viewers[number % 2].follow_work(site::ListWorkRequest::default()).await.unwrap());
    }
    let refusal = viewers[1].follow_work(site::ListWorkRequest::default()).await.unwrap_err();
    assert_eq!(refusal.code(), Code::ResourceExhausted);
    operator.follow_work(site::ListWorkRequest::default()).await.unwrap();
    drop((of_hosts, of_work, hosts, viewers, operator));
    site.daemon.stop().await;
}
