//! What operators read of the present comes from memory, and is what the database has.

use proto::site::{self, site_server::Site as _};
use tonic::Request;

use crate::support::{Database, ManagedSite, dpu, settings};

on_each_database! { lists_and_explanations_need_no_statement, }

async fn lists_and_explanations_need_no_statement(database: &Database) {
    let site = ManagedSite::ready(database).await;
    let running = site.reconcile(settings());
    site.instance_in_use().await;
    running.stop().await;
    site.forget_dpu(&dpu(2, 1)).await;
    let stored = site.store.read().await.unwrap().addresses().await.unwrap();
    let stored: Vec<_> = stored.iter().map(|held| (held.address.to_string(), held.forgotten_at.is_some())).collect();
    assert!(stored.iter().any(|(_, is_forgotten)| *is_forgotten));

    let (operators, before) = (&site.operators, site.store.load().statements());
    let listed = site.list_addresses().await.into_iter().map(|held| (held.address, !held.forgotten_at.is_empty()));
    assert_eq!(Vec::from_iter(listed), stored);
    let pools = operators.list_pools(Request::new(site::ListPoolsRequest::default())).await.unwrap().into_inner().pools;
    let of_addresses = pools.iter().filter(|pool| !pool.family.is_empty());
    assert_eq!(of_addresses.map(|pool| pool.held).sum::<u64>(), stored.len() as u64);
    assert_eq!((site.list_hosts().await.len(), site.list_dpus().await.len()), (2, 3));
    assert_eq!(site.explain(1).await.state, "Assigned/Ready");
    operators.list_work(Request::new(site::ListWorkRequest::default())).await.unwrap();
    operators.list_vpcs(Request::new(site::ListVpcsRequest::default())).await.unwrap();
    operators.list_extension_services(Request::new(site::ListExtensionServicesRequest::default())).await.unwrap();
    assert_eq!(site.store.load().statements(), before);
}
