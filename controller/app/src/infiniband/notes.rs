//! What the site remembers of its fabric as a whole. Each note is a list of words.

use std::{collections::BTreeSet, str::FromStr};

use store::{StoreError, Tx};
use types::infiniband::{Guid, PKey};

const KNOWN_MANAGERS: &str = "infiniband_managers";
const FREED_KEYS: &str = "infiniband_freed_keys";

/// Returns the subnet managers that have been on the fabric with an agent, and that no operator has deleted.
pub(crate) async fn known_managers(tx: &mut Tx) -> Result<BTreeSet<Guid>, StoreError> {
    Ok(BTreeSet::from_iter(read_list(tx, KNOWN_MANAGERS).await?))
}

pub(crate) async fn put_known_managers(tx: &mut Tx, managers: &BTreeSet<Guid>) -> Result<(), StoreError> {
    let words: Vec<String> = managers.iter().map(ToString::to_string).collect();
    tx.put_site_note(KNOWN_MANAGERS, &words.join(" ")).await
}

/// Returns each key that a deleted partition has had. The one that was freed last comes last.
pub(crate) async fn freed_keys(tx: &mut Tx) -> Result<Vec<PKey>, StoreError> {
    read_list(tx, FREED_KEYS).await
}

pub(super) async fn note_freed_key(tx: &mut Tx, key: PKey) -> Result<(), StoreError> {
    let mut keys = freed_keys(tx).await?;
    keys.retain(|other| *other != key);
    keys.push(key);
    let words: Vec<String> = keys.iter().map(ToString::to_string).collect();
    tx.put_site_note(FREED_KEYS, &words.join(" ")).await
}

/// A damaged word is left out, because an error would stop the driver, and with it every quarantine.
async fn read_list<T: FromStr>(tx: &mut Tx, name: &str) -> Result<Vec<T>, StoreError> {
    let note = tx.site_note(name).await?.unwrap_or_default();
    Ok(note.split_whitespace().filter_map(|word| word.parse().ok()).collect())
}
