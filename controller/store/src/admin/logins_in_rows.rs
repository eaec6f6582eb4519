//! Reads the format of schema 5, which has the logins of BMCs in the rows of hosts and DPUs.

use bmc::Access as Bmc;
use proto::MachineId;

use crate::{
    error::{Result, failed},
    sql::Row,
    writer::Store,
};

/// Rows of an earlier release, which contained logins.
const WITH_LOGIN: [(&str, &str); 2] = [
    (
        "SELECT id, bmc FROM hosts WHERE bmc NOT LIKE '%\"username\":\"\",\"password\":\"\"%'",
        "UPDATE hosts SET bmc = $1 WHERE id = $2",
    ),
    (
        "SELECT id, bmc FROM dpus WHERE bmc NOT LIKE '%\"username\":\"\",\"password\":\"\"%'",
        "UPDATE dpus SET bmc = $1 WHERE id = $2",
    ),
];

impl Store {
    /// Moves logins that an earlier release stored in the database to the file.
    pub(crate) async fn take_logins_out(&self) -> Result<()> {
        let doing = failed("moving the logins of BMCs out of the database");
        let mut found = Vec::new();
        let mut tx = self.read().await?;
        for (read, write) in WITH_LOGIN {
            let rows = sqlx::query(read).fetch_all(&mut *tx.inner).await.map_err(&doing)?;
            for row in rows.iter().map(Row) {
                found.push((row.parsed::<MachineId>("id")?, row.json::<Bmc>("bmc")?, write));
            }
        }
        drop(tx);
        if found.is_empty() {
            return Ok(());
        }
        let mut tx = self.write().await?;
        for (machine, bmc, write) in &found {
            let bare = tx.row_of(machine, bmc)?;
            sqlx::query(*write).bind(bare).bind(machine.as_str()).execute(&mut *tx.inner).await.map_err(&doing)?;
        }
        tx.commit().await?;
        self.overwrite_free_space().await?;
        tracing::warn!(
            machines = found.len(),
            "logins of BMCs have been moved to a separate file; older copies of the database still contain them"
        );
        Ok(())
    }
}
