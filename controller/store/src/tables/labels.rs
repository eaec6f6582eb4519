//! Labels of hosts. Those that operators set are kept apart from those of the site file, which is read at every start.

use fleet::Labels;
use proto::MachineId;

use crate::{
    error::{Result, failed},
    writer::{Parts, Tx},
};

impl Tx {
    /// Replaces the labels that operators have set on a host.
    pub async fn set_operator_labels(&mut self, host: &MachineId, labels: &Labels) -> Result<()> {
        sqlx::query("UPDATE hosts SET operator_labels = $1 WHERE id = $2")
            .bind(labels.as_str())
            .bind(host.as_str())
            .execute(self.changing_only(host, Parts::NETWORK))
            .await
            .map_err(failed("labelling a host"))?;
        Ok(())
    }
}
