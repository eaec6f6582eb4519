//! The list of cached tables. What is listed is read at the start and after each change, and compared with the database.

use super::{
    api_tokens::API_TOKENS,
    deletions::DELETIONS,
    extension_services::SERVICES,
    infiniband::PARTITIONS,
    public_addresses::{FORMER_ROUTES, PUBLIC_ADDRESSES},
    racks::RACK_REPORTS,
    reservations::RESERVATIONS,
    tenants::{ITEMS, TENANTS},
    vpc_dns::VPC_DNS,
    vpc_labels::VPC_LABELS,
};
use crate::writer::{AnyCachedTable, Tx};

impl Tx {
    pub(crate) const CACHED_TABLES: &[&dyn AnyCachedTable] = &[
        &API_TOKENS,
        &DELETIONS,
        &FORMER_ROUTES,
        &ITEMS,
        &PARTITIONS,
        &PUBLIC_ADDRESSES,
        &RACK_REPORTS,
        &RESERVATIONS,
        &SERVICES,
        &TENANTS,
        &VPC_DNS,
        &VPC_LABELS,
    ];
}

#[cfg(all(test, debug_assertions))]
mod tests {
    use super::*;
    use crate::writer::Store;

    #[tokio::test]
    #[should_panic = "unnoticed: [(\"extension_services\""]
    async fn a_debug_build_finds_a_statement_that_has_not_asked_its_table() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(&format!("sqlite:{}", dir.path().join("site.db").display())).await.unwrap();
        let (mut tx, id) = (store.write().await.unwrap(), uuid::Uuid::new_v4().to_string());
        let add = |name| sqlx::query("INSERT INTO extension_services VALUES ($1, 'V1-T1', $2, 'acme', '')").bind(name);
        add("dns").bind(&id).execute(SERVICES.changing(&mut tx, &id)).await.unwrap();
        add("ntp").bind(uuid::Uuid::new_v4().to_string()).execute(&mut *tx.inner).await.unwrap();
        tx.read_changes().await.unwrap();
    }
}
