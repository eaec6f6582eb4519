//! The labels of VPCs. No DPU's configuration depends on them.

use std::collections::BTreeMap;

use fleet::VpcId;

use crate::{
    error::{Result, failed},
    sql::Row,
    writer::{CachedTable, Tx},
};

const STORING: &str = "storing a VPC's labels";

pub(super) const VPC_LABELS: CachedTable<(String, String)> = CachedTable {
    name: "vpc_labels",
    key: "vpc_id",
    order: "vpc_id, label",
    read: read_label,
    collection: |site| &site.vpc_labels,
};

impl Tx {
    /// Returns a VPC's labels.
    pub async fn vpc_labels(&mut self, vpc: VpcId) -> Result<BTreeMap<String, String>> {
        Ok(VPC_LABELS.rows(self, Some(&vpc.to_string())).await?.into_iter().collect())
    }

    /// Replaces all labels of a VPC.
    pub async fn put_vpc_labels(&mut self, vpc: VpcId, labels: &BTreeMap<String, String>) -> Result<()> {
        let id = vpc.to_string();
        let delete = sqlx::query("DELETE FROM vpc_labels WHERE vpc_id = $1").bind(&id);
        delete.execute(VPC_LABELS.changing(self, &id)).await.map_err(failed(STORING))?;
        for (key, value) in labels {
            let insert = sqlx::query("INSERT INTO vpc_labels (vpc_id, label, value) VALUES ($1, $2, $3)");
            let insert = insert.bind(&id).bind(key).bind(value);
            insert.execute(VPC_LABELS.changing(self, &id)).await.map_err(failed(STORING))?;
        }
        Ok(())
    }
}

fn read_label(row: &Row<'_>) -> Result<(String, String)> {
    Ok((row.text("label")?, row.text("value")?))
}
