//! The deletions of VPCs and security groups that have not finished.

use fleet::Deletion;

use crate::{
    error::{Result, failed},
    sql::Row,
    writer::{CachedTable, Tx},
};

pub(super) const DELETIONS: CachedTable<Deletion> = CachedTable {
    name: "deletions",
    key: "name",
    order: "name, kind",
    read: read_deletion,
    collection: |site| &site.deletions,
};

impl Tx {
    /// Records a deletion, which must not be recorded yet.
    pub async fn add_deletion(&mut self, deletion: &Deletion) -> Result<()> {
        let name = deletion.name();
        let query = sqlx::query("INSERT INTO deletions (name, kind) VALUES ($1, $2)").bind(&name).bind(deletion.kind());
        query.execute(DELETIONS.changing(self, &name)).await.map(drop).map_err(failed("recording a deletion"))
    }

    /// Forgets a deletion, if it is recorded.
    pub async fn remove_deletion(&mut self, deletion: &Deletion) -> Result<()> {
        let name = deletion.name();
        let query =
            sqlx::query("DELETE FROM deletions WHERE name = $1 AND kind = $2").bind(&name).bind(deletion.kind());
        query.execute(DELETIONS.changing(self, &name)).await.map(drop).map_err(failed("forgetting a deletion"))
    }
}

fn read_deletion(row: &Row<'_>) -> Result<Deletion> {
    let group = Deletion::Group(row.text("name")?);
    if row.text("kind")? == group.kind() { Ok(group) } else { Ok(Deletion::Vpc(row.parsed("name")?)) }
}
