//! Gives a site the past that it needs to accept a harmful pack.

use controller::{
    Timestamp,
    store::{PackFile, Store, StoredPack},
};

/// Records that the site has run a pack before its active one, as a release without today's proofs has allowed.
pub(crate) async fn record_as_run_before(store: &Store, files: &[PackFile]) {
    let hash = app::load_pack_files(files.to_vec()).unwrap().hash().to_owned();
    let now = Timestamp::now();
    let mut tx = store.write().await.unwrap();
    let active = tx.pack_uses(1).await.unwrap().pop();
    tx.put_pack(&StoredPack { hash: hash.clone(), files: files.to_vec(), stored_at: now }).await.unwrap();
    tx.use_pack(&hash, now).await.unwrap();
    if let Some(active) = active {
        tx.use_pack(&active.hash, now).await.unwrap();
    }
    tx.commit().await.unwrap();
}
