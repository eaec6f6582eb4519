//! What is free for whom, and where the operator sees it.

use futures_util::future::join_all;
use serde_json::{Value, json};

use super::{Market, each};
use crate::support::eventually;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reserved_host_is_free_for_its_tenant_only() {
    let Market { site, acme, globex, operator, .. } = Market::start().await;
    operator.must("POST hosts/host-8/labels", json!({ "set": { "reserved": "globex" } })).await;
    for (client, free) in [(&acme, "0 7"), (&globex, "1 7"), (&operator, "0 7")] {
        assert_eq!(each(&client.get("instance-types").await["types"], "free"), free);
    }
    assert_eq!(operator.get("hosts/host-8").await["summary"]["withheld"], "");
    let wish = json!({ "name": "db", "type": "cpu" });
    assert_eq!(acme.refusal("POST servers", wish.clone()).await, "409 no_capacity count");
    let network =
        json!({ "interfaces": [{ "vpc_prefix_id": { "value": acme.get("vpcs/blue").await["prefixes"][0]["id"] } }] });
    let config = json!({ "tenant": { "tenant_organization_id": "acme" }, "network": network });
    let (status, refusal) =
        operator.call("POST instances", json!({ "machine_id": { "id": "host-8" }, "config": config })).await;
    assert!(status == 409 && refusal.to_string().contains("reserved for another tenant"), "{refusal}");
    assert_eq!(globex.must("POST servers", wish).await["servers"][0]["power"], "on");
    assert_eq!(globex.refusal("POST servers/db/stop", Value::Null).await, "409 try_again");
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn metrics_and_the_first_page_have_what_is_sold_and_what_can_be() {
    let Market { site, acme, operator, metrics, .. } = Market::start().await;
    operator.must("POST tenants", json!({ "name": "a\"b\\", "quota": { "cpu": 3 } })).await;
    acme.must("POST servers", json!({ "name": "train", "count": 3, "type": "gpu-8", "same": "rack" })).await;
    let expected = [
        r#"hosts_free{type="gpu-8"} 4"#,
        r#"hosts_free_in_one_rack{type="gpu-8"} 2"#,
        r#"tenant_hosts{tenant="acme",type="gpu-8"} 3"#,
        r#"tenant_quota{tenant="a\"b\\",type="cpu"} 3"#,
    ];
    let read = async |url: String| operator.http.get(url).send().await.unwrap().text().await.unwrap();
    eventually("the metrics to have the count", async || {
        let text = read(format!("http://{metrics}/metrics")).await;
        expected.iter().all(|line| text.contains(line))
    })
    .await;
    let page = operator.must("POST page-logins", Value::Null).await["address"]
        .as_str()
        .unwrap()
        .replace("127.0.0.1", "localhost");
    let capacity =
        &serde_json::from_str::<Value>(&read(format!("https://{page}/fleet.json")).await).unwrap()["capacity"];
    assert_eq!([each(&capacity["types"], "rented"), each(&capacity["types"], "free")], ["0 3", "1 4"]);
    assert_eq!(capacity["tenants"][0]["name"], "acme");
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_gets_only_so_many_of_the_sites_vnis_also_in_a_race() {
    let Market { site, acme, .. } = Market::start().await;
    let vpc = |number: usize| {
        let prefixes = Vec::from_iter((0..30).map(|at| format!("10.64.{number}.{}/29", at * 8)));
        json!({ "name": format!("net-{number}"), "prefixes": prefixes })
    };
    let mut answers = join_all((1..=3).map(|number| acme.refusal("POST vpcs", vpc(number)))).await;
    answers.sort();
    assert_eq!(answers, ["201", "201", "429 limit_reached"]);
    site.daemon.stop().await;
}
