//! A count of the fleet remembers the rules' answers, and never uses one that is out of date.

use std::time::Duration;

use types::Timestamp;

use crate::support::{ManagedSite, host};

#[tokio::test]
async fn a_quiet_host_is_looked_at_again_when_it_changes_or_its_time_has_come() {
    let site = ManagedSite::start(1, "Ready").await;
    site.acknowledge_all(1).await;
    let now = Timestamp::now();
    let cache = site.store.cached().await.unwrap();
    let ops = site.app.operations();
    let dpus_ready =
        |at| ops.quiet_hosts().get(&cache, &cache.host(&host(1)).unwrap(), at).map(|quiet| quiet.dpus_ready);
    let after = |seconds| now.after(Duration::from_secs(seconds));
    assert_eq!(dpus_ready(after(100)), Some(2));
    assert_eq!(dpus_ready(after(302)), None, "its DPUs are silent by then");
    assert_eq!(dpus_ready(now), Some(2), "the clock was set back");
    site.put_alert("Maintenance", "PreventAllocations").await.unwrap();
    assert_eq!(dpus_ready(now), None);
}

#[tokio::test]
async fn the_rules_are_asked_ahead_only_while_somebody_counts() {
    let site = ManagedSite::start(2, "Ready").await;
    let cache = site.store.cached().await.unwrap();
    let ops = site.app.operations();
    // An answer refers weakly to the record that it is about.
    let is_answered = || std::sync::Arc::weak_count(&cache.host(&host(2)).unwrap()) > 0;
    ops.quiet_hosts().renew(&cache, Duration::ZERO).await;
    assert!(!is_answered());
    ops.quiet_hosts().get(&cache, &cache.host(&host(1)).unwrap(), Timestamp::now());
    ops.quiet_hosts().renew(&cache, Duration::ZERO).await;
    assert!(is_answered());
}

#[tokio::test]
async fn a_tenants_count_follows_its_instances() {
    let site = ManagedSite::start(2, "Ready").await;
    site.acknowledge_all(1).await;
    site.acknowledge_all(2).await;
    let vpc = site.create_vpc().await;
    let first = site.create_instance(1, &vpc).await;
    let second = site.create_instance(2, &vpc).await;
    let cache = site.store.cached().await.unwrap();
    let counts = || Vec::from_iter(cache.rented_by(&vpc.tenant).hosts.into_values());
    site.release(&first).await.unwrap();
    assert_eq!(counts(), [2], "an instance counts until it is gone");
    site.drop_instance(&first).await;
    assert_eq!(counts(), [1]);
    site.drop_instance(&second).await;
    assert!(counts().is_empty());
}
