//! A tenant beyond its share is told when to come back, and holds nobody else up.

use serde_json::{Value, json};

use super::Market;
use crate::support::{Database, eventually};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_beyond_its_cpu_time_is_told_when_to_retry() {
    let market = Market::with(&Database::sqlite(), "cpu_millis_per_second = 1\ncalls_per_second = 10000").await;
    // This request never reaches an operation, so only its JSON takes time.
    let costly = json!({ "prefixes": vec!["10.64.1.0/24"; 5_000], "unknown": true });
    eventually("acme to use up its time", async || {
        let responses = (0..8).map(|_| market.acme.send("POST vpcs", costly.clone(), &[]));
        let responses = futures_util::future::join_all(responses).await;
        let Some(refusal) = responses.into_iter().find(|response| response.status() == 429) else { return false };
        assert!(refusal.headers()["retry-after"].to_str().unwrap().parse::<u64>().unwrap() >= 1);
        let refusal: Value = serde_json::from_str(&refusal.text().await.unwrap()).unwrap();
        assert_eq!(refusal["reason"], "try_again");
        refusal["message"].as_str().unwrap().contains("CPU time")
    })
    .await;
    let page = market.operator.http.get(format!("http://{}/metrics", market.metrics)).send().await.unwrap();
    let metrics = page.text().await.unwrap();
    assert!(metrics.contains("tenant_cpu_refusals_total{tenant=\"globex\"} 0"), "{metrics}");
    assert!(!metrics.contains("tenant_cpu_refusals_total{tenant=\"acme\"} 0"), "{metrics}");
    eventually("globex to be served", async || market.globex.call("GET vpcs", Value::Null).await.0 == 200).await;
    market.site.daemon.stop().await;
}
