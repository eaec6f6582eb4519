//! Every list of the protocol has pages, unless its length does not grow with the site.

use prost::Message as _;
use prost_reflect::{DescriptorPool, DynamicMessage, MethodDescriptor, Value};
use tonic::{Code, Request};

use crate::support::{config, raw_call, start};

/// These calls have no pages themselves. The second call of each pair lists the same in pages.
const PAGED_BY_ANOTHER: [(&str, &str); 5] = [
    ("FindInstanceIds", "ListInstances"),
    ("ListAddresses", "ListAddressPage"),
    ("ListDeletedHosts", "ListDeletedHostPage"),
    ("ListInterlocks", "ListHeldHosts"),
    ("ListRulePacks", "ListRulePackActivations"),
];

/// These calls need no pages, for the given reason.
const SHORT: [(&str, &str); 15] = [
    ("FindIBPartitionsByIds", "the request names up to 1,000"),
    ("FindInstanceByMachineID", "a host has one instance"),
    ("FindInstancesByIds", "the request names up to 1,000"),
    ("FindInterfaces", "the request names one"),
    ("GetHostHistory", "the request has a limit"),
    ("GetInstanceHistory", "100 are kept for a host"),
    ("ListDrivers", "they are part of the program"),
    ("ListFacts", "they are part of the program"),
    ("ListFirmware", "it counts hosts by version"),
    ("ListFleetConfigs", "ten are kept"),
    ("ListMachineHealthReports", "a machine has up to 64"),
    ("ListRackReports", "a rack has up to 64"),
    ("ListReportExpiries", "each report has one at most"),
    ("ListValidations", "20 are kept for a host"),
    ("SearchHosts", "the request has a limit"),
];

fn is_list(call: &MethodDescriptor) -> bool {
    let name = call.name();
    ["List", "Find", "Search", "GetAll"].iter().any(|verb| name.starts_with(verb)) || name.ends_with("History")
}

/// Older lists call their token `page`, and have a `limit` or pages of a fixed size.
fn has_pages(call: &MethodDescriptor) -> bool {
    let takes = |name| call.input().get_field_by_name(name).is_some();
    let has_token = |name| takes(name) && call.output().get_field_by_name(&format!("next_{name}")).is_some();
    (has_token("page_token") && (takes("page_size") || takes("limit"))) || has_token("page")
}

#[test]
fn every_list_has_pages_or_stays_short() {
    let pool = DescriptorPool::decode(proto::DESCRIPTORS).unwrap();
    let calls: Vec<_> = pool.services().flat_map(|service| Vec::from_iter(service.methods())).collect();
    let mut without_pages: Vec<_> =
        calls.iter().filter(|call| is_list(call) && !has_pages(call)).map(|call| call.name()).collect();
    let mut excused: Vec<_> = PAGED_BY_ANOTHER.iter().chain(&SHORT).map(|(name, _)| *name).collect();
    without_pages.sort_unstable();
    excused.sort_unstable();
    assert_eq!(without_pages, excused);
    for (_, other) in PAGED_BY_ANOTHER {
        assert!(calls.iter().any(|call| call.name() == other && has_pages(call)), "{other}");
    }
}

/// An `OpError` anywhere between a list and its handler would drop the field.
#[tokio::test(flavor = "multi_thread")]
async fn every_list_names_the_field_of_a_wrong_token() {
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), config(dir.path(), "")).await;
    let channel = daemon.channel().await;
    let pool = DescriptorPool::decode(proto::DESCRIPTORS).unwrap();
    let mut lists = 0;
    for call in pool.services().flat_map(|service| Vec::from_iter(service.methods())) {
        let mut request = DynamicMessage::new(call.input());
        let takes_token = request.try_set_field_by_name("page_token", Value::String("garbage".into())).is_ok();
        if !takes_token || !has_pages(&call) {
            continue;
        }
        let refusal = raw_call(&channel, &call, Request::new(request.encode_to_vec())).await.expect_err(call.name());
        let field = refusal.metadata().get(proto::ERROR_FIELD).map(|field| field.to_str().unwrap());
        assert_eq!((refusal.code(), field), (Code::InvalidArgument, Some("page_token")), "{}: {refusal}", call.name());
        lists += 1;
    }
    assert!(lists > 20, "only {lists} lists were found");
    daemon.stop().await;
}
