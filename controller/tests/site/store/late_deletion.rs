//! A host that is deleted while `host add` checks its description stays deleted.

use std::sync::{
    Arc,
    atomic::{AtomicI32, Ordering},
};

use controller::{
    SiteFile,
    store::{CommitFate, Interference, Store},
};
use proto::site::{AddHostsRequest, site_server::Site as _};
use tonic::Request;

use crate::support::{ManagedSite, host, site_text};

/// Deletes the first host once a number of transactions have begun.
#[derive(Debug)]
struct Deletion {
    store: Store,
    after: AtomicI32,
}

#[async_trait::async_trait]
impl Interference for Deletion {
    async fn before_transaction(&self) {
        if self.after.fetch_sub(1, Ordering::Relaxed) == 0 {
            let mut tx = self.store.write().await.unwrap();
            tx.forget_host(&host(1)).await.unwrap();
            tx.commit().await.unwrap();
        }
    }

    fn statement(&self) -> bool {
        true
    }

    fn commit(&self) -> CommitFate {
        CommitFate::Answered
    }
}

#[tokio::test]
async fn adding_a_host_undoes_no_deletion_that_comes_between() {
    for after in 0.. {
        let site = ManagedSite::start(1, "Ready").await;
        let deletion = Arc::new(Deletion { store: site.store.clone(), after: after.into() });
        site.store.interfere(deletion.clone());
        let hosts = SiteFile::parse("site.yaml", &site_text(1)).unwrap().hosts;
        let answer = site.operators.add_hosts(Request::new(AddHostsRequest { hosts })).await;
        if deletion.after.load(Ordering::Relaxed) >= 0 {
            assert_eq!(answer.unwrap().into_inner().added, 0);
            assert!(after > 1, "the check and the write are transactions of their own");
            return;
        }
        let refusal = answer.expect_err(&format!("after {after} transactions"));
        assert!(refusal.message().contains("`sitectl host restore host-1` lets it come back"), "{refusal}");
        assert!(site.store.cached().await.unwrap().host(&host(1)).is_none());
    }
}
