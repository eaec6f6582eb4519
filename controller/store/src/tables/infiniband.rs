//! InfiniBand partitions, and the hosts of port GUIDs.

use fleet::{IbPartition, IbPartitionId};
use proto::MachineId;
use types::infiniband::Guid;

use crate::{
    error::{Result, failed},
    sql::{Row, to_json},
    writer::{CachedTable, Tx},
};

pub(super) const PARTITIONS: CachedTable<IbPartition> = CachedTable {
    name: "ib_partitions",
    key: "id",
    order: "id",
    read: read_partition,
    collection: |site| &site.partitions,
};

impl Tx {
    /// Stores a new or changed partition.
    pub async fn put_partition(&mut self, partition: &IbPartition) -> Result<()> {
        let id = partition.id.to_string();
        sqlx::query(
            "INSERT INTO ib_partitions (id, tenant, pkey, metadata, version, terminating) VALUES ($1, $2, $3, $4, $5, $6) \
             ON CONFLICT (id) DO UPDATE SET metadata = excluded.metadata, version = excluded.version, \
             terminating = excluded.terminating",
        )
        .bind(&id)
        .bind(&partition.tenant)
        .bind(partition.pkey.to_string())
        .bind(to_json("metadata", &partition.metadata)?)
        .bind(partition.version.to_string())
        .bind(i64::from(partition.is_terminating))
        .execute(PARTITIONS.changing(self, &id))
        .await
        .map_err(failed("storing a partition"))?;
        Ok(())
    }

    /// A partition, terminating or not.
    pub async fn partition(&mut self, id: IbPartitionId) -> Result<Option<IbPartition>> {
        Ok(PARTITIONS.rows(self, Some(&id.to_string())).await?.pop())
    }

    /// All partitions, terminating or not.
    pub async fn partitions(&mut self) -> Result<Vec<IbPartition>> {
        PARTITIONS.rows(self, None).await
    }

    /// Removes a partition, which frees its key.
    pub async fn remove_partition(&mut self, id: IbPartitionId) -> Result<()> {
        let id = id.to_string();
        let query = sqlx::query("DELETE FROM ib_partitions WHERE id = $1").bind(&id);
        query.execute(PARTITIONS.changing(self, &id)).await.map(drop).map_err(failed("removing a partition"))
    }

    /// Gives a host a GUID. If another host has it, returns that one's name instead.
    pub async fn claim_guid(&mut self, host: &MachineId, guid: Guid) -> Result<Option<String>> {
        let claim = sqlx::query("INSERT INTO ib_guids (guid, host_id) VALUES ($1, $2) ON CONFLICT (guid) DO NOTHING");
        let claim = claim.bind(guid.to_string()).bind(host.as_str());
        if claim.execute(&mut *self.inner).await.map_err(failed("claiming a GUID"))?.rows_affected() > 0 {
            return Ok(None);
        }
        let owner = sqlx::query("SELECT name FROM ib_guids JOIN hosts ON id = host_id WHERE guid = $1 AND id <> $2");
        let owner = owner.bind(guid.to_string()).bind(host.as_str()).fetch_optional(&mut *self.inner).await;
        owner.map_err(failed("reading the host of a GUID"))?.map(|row| Row(&row).text("name")).transpose()
    }

    /// Returns the GUIDs that a host has claimed.
    pub async fn guids_of(&mut self, host: &MachineId) -> Result<Vec<Guid>> {
        let query = sqlx::query("SELECT guid FROM ib_guids WHERE host_id = $1 ORDER BY guid").bind(host.as_str());
        let rows = query.fetch_all(&mut *self.inner).await.map_err(failed("reading a host's GUIDs"))?;
        rows.iter().map(|row| Row(row).parsed("guid")).collect()
    }

    /// Takes a GUID from a host, if that has it.
    pub async fn release_guid(&mut self, host: &MachineId, guid: Guid) -> Result<()> {
        let query = sqlx::query("DELETE FROM ib_guids WHERE guid = $1 AND host_id = $2");
        let query = query.bind(guid.to_string()).bind(host.as_str());
        query.execute(&mut *self.inner).await.map(drop).map_err(failed("releasing a GUID"))
    }
}

fn read_partition(row: &Row<'_>) -> Result<IbPartition> {
    let (id, tenant, pkey) = (row.parsed("id")?, row.text("tenant")?, row.parsed("pkey")?);
    let mut partition = IbPartition::new(id, tenant, pkey, row.json("metadata")?, row.parsed("version")?);
    partition.is_terminating = row.int("terminating")? != 0;
    Ok(partition)
}
