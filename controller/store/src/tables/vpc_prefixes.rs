//! Adds, finds and removes single prefixes and segments of VPCs.

use fleet::{NumberPool, Vpc, VpcId, VpcPrefix};
use ipnet::IpNet;
use sqlx::AssertSqlSafe;
use types::Timestamp;

use crate::{
    error::{Result, failed, taken_or_failed},
    sql::{Row, placeholders},
    writer::Tx,
};

impl Tx {
    /// Adds a prefix with its numbers.
    pub async fn add_vpc_prefix(&mut self, vpc: VpcId, prefix: &VpcPrefix, now: Timestamp) -> Result<()> {
        let id = prefix.id.to_string();
        sqlx::query("INSERT INTO vpc_prefixes (id, vpc_id, prefix, ipv6_prefix, name) VALUES ($1, $2, $3, $4, $5)")
            .bind(&id)
            .bind(vpc.to_string())
            .bind(prefix.prefix.to_string())
            .bind(prefix.ipv6.map(|ipv6| ipv6.to_string()))
            .bind(&prefix.name)
            .execute(self.changing_vpc(vpc))
            .await
            .map_err(taken_or_failed("VPC prefix", prefix.prefix, "adding a VPC"))?;
        prefix.nets().for_each(|net| self.in_use.claimed(net));
        self.claim_number(NumberPool::Vni, prefix.vni, &id, now).await?;
        if let Some(vlan) = prefix.vlan {
            self.claim_number(NumberPool::Vlan, vlan.into(), &id, now).await?;
        }
        Ok(())
    }

    /// The VPC with the lowest prefix that shares addresses with this one.
    pub async fn overlapping_vpc(&mut self, prefix: IpNet) -> Result<Option<Vpc>> {
        let Some(shared) = self.first_in_vpc(prefix).await? else { return Ok(None) };
        // Prefixes are stored as texts, so each one that the address could be in is looked up.
        let nets: Vec<IpNet> = std::iter::successors(Some(shared.into()), IpNet::supernet).collect();
        let keys = placeholders(1, nets.len());
        let text = format!("SELECT vpc_id FROM vpc_prefixes WHERE prefix IN ({keys}) OR ipv6_prefix IN ({keys})");
        let query = nets.iter().fold(sqlx::query(AssertSqlSafe(text)), |query, net| query.bind(net.to_string()));
        let row = query.fetch_optional(&mut *self.inner).await.map_err(failed("reading VPC prefixes"))?;
        let id = row.map(|row| Row(&row).parsed("vpc_id")).transpose()?;
        Ok(self.vpcs_by_id(id.as_slice()).await?.pop())
    }

    /// Marks a segment as deleted. It keeps its prefixes and numbers.
    pub async fn mark_segment_deleted(&mut self, vpc: VpcId, segment: &VpcPrefix) -> Result<()> {
        self.changing_vpc(vpc);
        let mark = "UPDATE vpc_prefixes SET deleted = 1 WHERE id = $1";
        self.run_all("deleting a segment", &[mark], &segment.id.to_string()).await.map(drop)
    }

    /// Removes a segment and releases its prefixes and numbers. The caller ensures that no DPU uses it.
    pub async fn remove_segment(&mut self, vpc: VpcId, segment: &VpcPrefix) -> Result<()> {
        let id = segment.id.to_string();
        self.changing_vpc(vpc);
        self.release_numbers(&id).await?;
        self.run_all("removing a segment", &["DELETE FROM vpc_prefixes WHERE id = $1"], &id).await?;
        segment.nets().for_each(|net| self.in_use.released(net));
        Ok(())
    }
}
