//! Partitions and their keys.

use proto::forge::{self, forge_server::Forge as _};
use serde_json::json;
use tonic::{Code, Request};

use super::{Fabric, absent, guid};
use crate::support::{Database, TENANT};

on_each_database!(a_key_is_reused_only_when_no_port_has_it);

#[tokio::test]
async fn a_key_is_one_of_the_pool_that_nobody_has() {
    let database = Database::sqlite();
    let mut site = Fabric::start(&database).await;
    let key = |partition: forge::IbPartition| partition.status.unwrap().pkey.unwrap();
    assert_eq!(key(site.create("a", TENANT, Some("26")).await.unwrap()), "0x1a");
    for (wanted, code) in [
        ("0x001A", Code::AlreadyExists),
        ("0", Code::InvalidArgument),
        ("0x7fff", Code::InvalidArgument),
        ("0x801b", Code::InvalidArgument),
        ("0x1d", Code::InvalidArgument),
    ] {
        let refusal = site.create("b", TENANT, Some(wanted)).await.unwrap_err();
        assert!(refusal.code() == code && refusal.message().starts_with("config.pkey: "), "{wanted}: {refusal}");
    }
    assert_eq!(site.create("a", TENANT, None).await.unwrap_err().code(), Code::AlreadyExists);
    // As after a restore, which has lost a partition.
    site.status.pkeys_in_use = vec!["0x1b".into()];
    site.round().await;
    assert_eq!(key(site.create("a", "another", None).await.unwrap()), "0x1c");
    assert_eq!(site.create("c", TENANT, None).await.unwrap_err().code(), Code::ResourceExhausted);
}

#[tokio::test]
async fn a_partition_is_found_and_renamed_but_keeps_tenant_and_key() {
    let database = Database::sqlite();
    let site = Fabric::start(&database).await;
    let (id, other) = (site.partition("a").await, site.create("a", "another", None).await.unwrap());
    let update = async |more: serde_json::Value| {
        let request = forge::IbPartitionUpdateRequest { id: Some(id.clone()), ..serde_json::from_value(more).unwrap() };
        site.forge.update_ib_partition(Request::new(request)).await
    };
    for (change, field) in
        [(json!({ "pkey": "0x1c" }), "config.pkey"), (json!({ "tenant_organization_id": "another" }), "config.tenant")]
    {
        assert!(update(json!({ "config": change })).await.unwrap_err().message().starts_with(field));
    }
    let stale = json!({ "metadata": { "name": "b" }, "if_version_match": other.config_version });
    assert_eq!(update(stale.clone()).await.unwrap_err().code(), Code::FailedPrecondition);
    let renamed = update(json!({ "metadata": { "name": "b" } })).await.unwrap().into_inner();
    assert_eq!(update(stale).await.unwrap().into_inner(), renamed, "it changes nothing now");
    let filter = forge::IbPartitionSearchFilter {
        tenant_org_id: Some(TENANT.into()),
        name: Some("b".into()),
        ..Default::default()
    };
    let ids = site.forge.find_ib_partition_ids(Request::new(filter)).await.unwrap().into_inner().ib_partition_ids;
    let request = forge::IbPartitionsByIdsRequest { ib_partition_ids: ids, include_history: false };
    let [found] = site
        .forge
        .find_ib_partitions_by_ids(Request::new(request))
        .await
        .unwrap()
        .into_inner()
        .ib_partitions
        .try_into()
        .unwrap();
    assert!(found.id == Some(id) && found.config_version.starts_with("V2-"), "{found:?}");
}

#[tokio::test]
async fn a_freed_key_is_used_last() {
    let database = Database::sqlite();
    let mut site = Fabric::start(&database).await;
    for key in ["0x1a", "0x1b", "0x1c", "0x1a", "0x1b"] {
        let partition = site.create("a", TENANT, None).await.unwrap();
        assert_eq!(partition.status.unwrap().pkey(), key);
        site.delete(&partition.id.unwrap()).await.unwrap();
        site.round().await;
    }
}

async fn a_key_is_reused_only_when_no_port_has_it(database: &Database) {
    let mut site = Fabric::start(database).await;
    let partition = site.partition("a").await;
    let instance = site.member(1, &partition).await;
    assert!(site.delete(&partition).await.unwrap_err().message().contains("is used by instance"));
    site.odd.insert(guid(1, 2), absent());
    site.take_back(1, &instance).await;
    site.delete(&partition).await.unwrap();
    site.round().await;
    assert_eq!(site.create("a", TENANT, Some("0x1a")).await.unwrap_err().code(), Code::AlreadyExists, "a port is down");

    // The site no longer lists the port, and the agent still knows of its key.
    site.status.pkeys_in_use = vec!["0x1a".into()];
    let former = site.wanted().await;
    site.forget_host(1).await;
    site.round().await;
    assert!(site.keys(1).await.is_empty() && site.overview("").await.partitions[0].is_terminating);
    site.status.pkeys_in_use.clear();
    site.confirm(&former).await;
    assert_eq!(site.overview("").await.partitions.len(), 1, "a report of another version says nothing");
    site.round().await;
    site.create("a", TENANT, Some("0x1a")).await.unwrap();
}
