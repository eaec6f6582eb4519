//! The journal of a host that rests leaves memory, and stays for people.

use std::time::Duration;

use controller::{Timestamp, store::ActionStatus};
use proto::ConfigVersion;

use crate::support::{ManagedSite, eventually, host, settings};

#[tokio::test]
async fn only_the_past_of_a_host_that_rests_is_archived() {
    // Minutes in its state, an action of an earlier state, and the lines that stay in the record.
    let cases = [
        (59, "redfish.power_on", 2),
        (61, "sku.find_match", 2),
        (61, "suppress.oob_dhcp", 2),
        (61, "redfish.power_on", 1),
    ];
    let site = ManagedSite::start(cases.len(), "Ready").await;
    let ago = |minutes: u64| Timestamp::now().before(Duration::from_secs(60 * minutes));
    for (n, (minutes, action, _)) in (1..).zip(cases) {
        site.put_in_state_at(&host(n), "Ready", ago(minutes)).await;
        let current = (site.record(n).await.life.version, "redfish.power_on", ago(1));
        for (version, name, at) in [(ConfigVersion::first(1), action, ago(100)), current] {
            site.write(async |tx| {
                let line = tx.intend_action(&host(n), version, name, "", &Default::default(), at).await.unwrap();
                tx.finish_action(&host(n), line, ActionStatus::Done, "", at).await.unwrap();
            })
            .await;
        }
    }
    let running = site.reconcile(settings());
    eventually("all hosts to wait", async || running.figures().waits >= 4).await;
    running.stop().await;
    for (n, (_, _, kept)) in (1..).zip(cases) {
        assert_eq!(site.record(n).await.actions.len(), kept, "host {n}");
        assert_eq!(site.store.read().await.unwrap().actions(&host(n), 10).await.unwrap().len(), 2);
    }
}
