//! Removes a new database again after its first start was refused.

use std::fs;

use crate::{
    sql::{ENDINGS, with_ending},
    writer::Store,
};

impl Store {
    /// Removes the files of a database that was created just now and has no host. The caller has the leader lock.
    pub async fn discard_if_unused(&self) {
        let Some(path) = self.file().filter(|_| self.is_new()) else { return };
        if !matches!(async { self.read().await?.has_had_hosts().await }.await, Ok(false)) {
            return;
        }
        let logins = async { self.read().await.ok()?.file_of_leaf_passwords_only() }.await;
        self.close().await;
        if let Some(file) = logins {
            let _ = fs::remove_file(file);
        }
        for ending in ENDINGS {
            // What remains does no harm: it counts as a new database.
            let _ = fs::remove_file(with_ending(&path, ending));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[tokio::test]
    async fn nobody_else_reads_the_files_of_a_database() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("site.db");
        let modes = || {
            let mode = |ending: &str| {
                let file = dir.path().join(format!("site.db{ending}"));
                fs::metadata(file).unwrap().permissions().mode() & 0o777
            };
            ["", "-wal", "-shm"].map(mode)
        };
        let url = format!("sqlite:{}", path.display());
        let store = Store::open(&url).await.unwrap();
        assert_eq!(modes(), [0o600; 3]);
        store.close().await;
        // As an older release created it.
        fs::set_permissions(&path, fs::Permissions::from_mode(0o644)).unwrap();
        let store = Store::open(&url).await.unwrap();
        assert_eq!(modes(), [0o600; 3]);
        store.close().await;
    }
}
