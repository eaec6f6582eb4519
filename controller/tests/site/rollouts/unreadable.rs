//! A host whose mark cannot be read does not stop a rollout.

use super::{LINKS, Rolling, request};
use crate::support::{DAMAGED, host, repair_finding};

#[tokio::test]
async fn an_unreadable_mark_is_in_no_stage_and_is_not_replaced() {
    let site = Rolling::start(3).await;
    site.put_raw_finding(&host(3), "rollout.reached", DAMAGED).await;
    site.apply(request(LINKS)).await.unwrap();
    site.advance().await;
    assert!(!site.reached().await.contains(&3));
    site.finish().await;
    assert_eq!(site.reached().await, [1, 2, 3]);
    assert_eq!(site.raw_finding(&host(3), "rollout.reached").await, DAMAGED);
    repair_finding(&site.app, 3).await.unwrap();
    assert!(site.raw_finding(&host(3), "rollout.reached").await.is_null());
}
