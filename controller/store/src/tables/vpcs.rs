//! VPCs, prefixes and peerings.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use fleet::{Deletion, NumberPool, Vpc, VpcDns, VpcId, VpcPrefix, VpcPrefixId};
use sqlx::{AssertSqlSafe, any::AnyRow};

use crate::{
    error::{Result, StoreError, failed, taken_or_failed},
    sql::{BatchStatement, CHUNK, Row, micros, placeholders},
    writer::Tx,
};

/// With an inner join, SQLite would go through all VNIs of the site to find the prefixes of one VPC.
const PREFIXES: &str = "SELECT vpc_prefixes.*, v.number AS vni, l.number AS vlan FROM vpc_prefixes \
    LEFT JOIN pool_numbers v ON v.pool = 'vni' AND v.owner = vpc_prefixes.id \
    LEFT JOIN pool_numbers l ON l.pool = 'vlan' AND l.owner = vpc_prefixes.id";

static ADD_HOLDER: BatchStatement = BatchStatement {
    text: "INSERT INTO vpc_holders (owner, vpc_id) SELECT * FROM $rows WHERE TRUE ON CONFLICT DO NOTHING",
    doing: "recording who may use a VPC",
    refusal: None,
};

impl Tx {
    /// Adds a VPC with its prefixes and their numbers.
    ///
    /// # Errors
    /// [`StoreError::Taken`] if its name, a prefix or a number is taken.
    pub async fn add_vpc(&mut self, vpc: &Vpc) -> Result<()> {
        let insert = "INSERT INTO vpcs (id, name, tenant, virtualization, created_at, source_check) \
                      VALUES ($1, $2, $3, $4, $5, $6)";
        sqlx::query(insert)
            .bind(vpc.id.to_string())
            .bind(&vpc.name)
            .bind(&vpc.tenant)
            .bind(vpc.virtualization.to_string())
            .bind(micros(vpc.created_at))
            .bind(i64::from(vpc.source_check))
            .execute(self.changing_vpc(vpc.id))
            .await
            .map_err(taken_or_failed("VPC name", &vpc.name, "adding a VPC"))?;
        self.claim_number(NumberPool::Vni, vpc.vni, &vpc.id.to_string(), vpc.created_at).await?;
        for prefix in &vpc.prefixes {
            self.add_vpc_prefix(vpc.id, prefix, vpc.created_at).await?;
        }
        Ok(())
    }

    /// Sets the routing profile of a VPC that has no instances yet.
    pub async fn set_routing_profile(&mut self, vpc: VpcId, profile: &str) -> Result<()> {
        let query =
            sqlx::query("UPDATE vpcs SET routing_profile = $1 WHERE id = $2").bind(profile).bind(vpc.to_string());
        query.execute(self.changing_vpc(vpc)).await.map(drop).map_err(failed("setting a routing profile"))
    }

    /// Turns a VPC's check of source addresses on or off.
    pub async fn set_vpc_source_check(&mut self, vpc: VpcId, is_on: bool) -> Result<()> {
        let query = sqlx::query("UPDATE vpcs SET source_check = $1 WHERE id = $2");
        let query = query.bind(i64::from(is_on)).bind(vpc.to_string());
        query.execute(self.changing_vpc(vpc)).await.map(drop).map_err(failed("setting a VPC's source check"))
    }

    /// All VPCs by name.
    pub async fn vpcs(&mut self) -> Result<Vec<Vpc>> {
        self.read_vpcs(None).await
    }

    /// Some VPCs by name, without those that do not exist.
    pub async fn vpcs_by_id(&mut self, ids: &[VpcId]) -> Result<Vec<Vpc>> {
        if ids.is_empty() { Ok(Vec::new()) } else { self.read_vpcs(Some(ids)).await }
    }

    /// VPCs that have one of the prefixes, by name.
    pub async fn vpcs_of_prefixes(&mut self, prefixes: &[VpcPrefixId]) -> Result<Vec<Vpc>> {
        if let Some(vpcs) = self.unchanged_vpcs(prefixes) {
            return Ok(vpcs);
        }
        let mut ids = BTreeSet::new();
        for some in prefixes.chunks(CHUNK) {
            let text = format!("SELECT vpc_id FROM vpc_prefixes WHERE id IN ({})", placeholders(1, some.len()));
            let query = some.iter().fold(sqlx::query(AssertSqlSafe(text)), |query, id| query.bind(id.to_string()));
            let rows = query.fetch_all(&mut *self.inner).await.map_err(failed("reading VPC prefixes"))?;
            ids.extend(rows.iter().map(|row| Row(row).parsed::<VpcId>("vpc_id")).collect::<Result<Vec<_>>>()?);
        }
        self.vpcs_by_id(&ids.into_iter().collect::<Vec<_>>()).await
    }

    /// The VPC with this id, or otherwise with this name.
    pub async fn find_vpc(&mut self, id_or_name: &str) -> Result<Option<Vpc>> {
        let select =
            "SELECT id FROM vpcs WHERE id = $1 OR name = $1 ORDER BY CASE WHEN id = $1 THEN 0 ELSE 1 END LIMIT 1";
        Ok(self.selected_vpcs(select, id_or_name).await?.pop())
    }

    /// VPCs that have this security group.
    pub async fn vpcs_with_group(&mut self, group: &str) -> Result<Vec<Vpc>> {
        if let Some(known) = self.unchanged_vpcs_with_group(group) {
            return Ok(known);
        }
        self.selected_vpcs("SELECT id FROM vpcs WHERE security_group = $1 ORDER BY name", group).await
    }

    async fn selected_vpcs(&mut self, select: &'static str, text: &str) -> Result<Vec<Vpc>> {
        // PostgreSQL refuses texts with a NUL byte.
        if text.contains('\0') {
            return Ok(Vec::new());
        }
        let rows = sqlx::query(select).bind(text).fetch_all(&mut *self.inner).await.map_err(failed("reading VPCs"))?;
        self.vpcs_by_id(&rows.iter().map(|row| Row(row).parsed("id")).collect::<Result<Vec<_>>>()?).await
    }

    /// VPCs with these ids, or all.
    async fn read_vpcs(&mut self, only: Option<&[VpcId]>) -> Result<Vec<Vpc>> {
        let rows = self.rows_of_vpcs(
            "SELECT vpcs.*, pool_numbers.number AS vni FROM vpcs \
             JOIN pool_numbers ON pool_numbers.pool = 'vni' AND pool_numbers.owner = vpcs.id",
            ("vpcs.id", "name"),
            only,
        );
        let mut vpcs = rows.await?.iter().map(|row| read_vpc(&Row(row))).collect::<Result<Vec<_>>>()?;
        let by_id: HashMap<VpcId, usize> = vpcs.iter().enumerate().map(|(place, vpc)| (vpc.id, place)).collect();
        let prefixes = self.rows_of_vpcs(PREFIXES, ("vpc_prefixes.vpc_id", "vpc_prefixes.prefix"), only);
        for row in &prefixes.await? {
            let row = Row(row);
            if row.int_if_any("vni")?.is_none() {
                continue;
            }
            if let Some(vpc) = by_id.get(&row.parsed("vpc_id")?).and_then(|place| vpcs.get_mut(*place)) {
                vpc.prefixes.push(VpcPrefix {
                    id: row.parsed("id")?,
                    prefix: row.parsed("prefix")?,
                    ipv6: row.parsed_if_any("ipv6_prefix")?,
                    vni: row.number("vni")?,
                    vlan: row.int_if_any("vlan")?.and_then(|vlan| u16::try_from(vlan).ok()),
                    name: row.text_if_any("name")?,
                    deleted: row.int("deleted")? != 0,
                });
            }
        }
        let peerings = self.rows_of_vpcs("SELECT * FROM vpc_peerings", ("vpc_id", "vpc_id, peer_id"), only);
        for row in &peerings.await? {
            let row = Row(row);
            if let Some(vpc) = by_id.get(&row.parsed("vpc_id")?).and_then(|place| vpcs.get_mut(*place)) {
                vpc.peers.push(row.parsed("peer_id")?);
            }
        }
        Ok(vpcs)
    }

    /// Rows of a query that belong to some VPCs, or all: by the column with the VPC's id, in the order of others.
    async fn rows_of_vpcs(
        &mut self,
        select: &'static str,
        (id, order): (&'static str, &'static str),
        only: Option<&[VpcId]>,
    ) -> Result<Vec<AnyRow>> {
        let Some(ids) = only else {
            let query = sqlx::query(AssertSqlSafe(format!("{select} ORDER BY {order}")));
            return query.fetch_all(&mut *self.inner).await.map_err(failed("listing VPCs"));
        };
        let mut rows = Vec::new();
        for some in ids.chunks(CHUNK) {
            let text = format!("{select} WHERE {id} IN ({}) ORDER BY {order}", placeholders(1, some.len()));
            let query = some.iter().fold(sqlx::query(AssertSqlSafe(text)), |query, id| query.bind(id.to_string()));
            rows.extend(query.fetch_all(&mut *self.inner).await.map_err(failed("reading VPCs"))?);
        }
        Ok(rows)
    }

    /// Peers two VPCs, so that their hosts can reach each other.
    ///
    /// # Errors
    /// [`StoreError::Taken`] if they are peers already.
    pub async fn add_vpc_peering(&mut self, one: VpcId, other: VpcId) -> Result<()> {
        for (vpc, peer) in [(one, other), (other, one)] {
            sqlx::query("INSERT INTO vpc_peerings (vpc_id, peer_id) VALUES ($1, $2)")
                .bind(vpc.to_string())
                .bind(peer.to_string())
                .execute(self.changing_vpc(vpc))
                .await
                .map_err(taken_or_failed("VPC peering", format!("{one} and {other}"), "peering VPCs"))?;
        }
        Ok(())
    }

    /// Ends the peering of two VPCs.
    ///
    /// # Errors
    /// [`StoreError::Missing`] if there is none.
    pub async fn remove_vpc_peering(&mut self, one: VpcId, other: VpcId) -> Result<()> {
        self.changing_vpc(other);
        let done = sqlx::query(
            "DELETE FROM vpc_peerings WHERE (vpc_id = $1 AND peer_id = $2) OR (vpc_id = $2 AND peer_id = $1)",
        )
        .bind(one.to_string())
        .bind(other.to_string())
        .execute(self.changing_vpc(one))
        .await
        .map_err(failed("ending a VPC peering"))?;
        let none = done.rows_affected() == 0;
        if none { Err(StoreError::missing("VPC peering", format_args!("{one} and {other}"))) } else { Ok(()) }
    }

    /// Records that the DPUs of instances, which own addresses, may use a VPC although none of their interfaces is in it.
    pub async fn add_vpc_holders(&mut self, vpc: VpcId, owners: &BTreeSet<String>) -> Result<()> {
        let rows: Vec<_> = owners.iter().map(|owner| ADD_HOLDER.row(owner).text(vpc)).collect();
        self.inner.write_all(&rows).await
    }

    /// Owners that were recorded as holders of a VPC.
    pub async fn vpc_holders(&mut self, vpc: VpcId) -> Result<Vec<String>> {
        let rows = sqlx::query("SELECT owner FROM vpc_holders WHERE vpc_id = $1 ORDER BY owner")
            .bind(vpc.to_string())
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading who may use a VPC"))?;
        rows.iter().map(|row| Row(row).text("owner")).collect()
    }

    /// Gives a VPC another name.
    pub async fn rename_vpc(&mut self, vpc: VpcId, name: &str) -> Result<()> {
        let query = sqlx::query("UPDATE vpcs SET name = $1 WHERE id = $2").bind(name).bind(vpc.to_string());
        query.execute(self.changing_vpc(vpc)).await.map(drop).map_err(taken_or_failed("VPC", name, "renaming a VPC"))
    }

    /// Removes a VPC and releases its numbers. The caller ensures that no DPU uses it.
    ///
    /// # Errors
    /// [`StoreError::Missing`] if there is none.
    pub async fn remove_vpc(&mut self, vpc: &Vpc) -> Result<()> {
        for prefix in &vpc.prefixes {
            self.release_numbers(&prefix.id.to_string()).await?;
        }
        self.release_numbers(&vpc.id.to_string()).await?;
        self.put_vpc_dns(vpc.id, &VpcDns::default()).await?;
        self.put_vpc_labels(vpc.id, &BTreeMap::new()).await?;
        self.remove_deletion(&Deletion::Vpc(vpc.id)).await?;
        let id = vpc.id.to_string();
        let statements = [
            "DELETE FROM vpc_holders WHERE vpc_id = $1",
            "DELETE FROM vpc_prefixes WHERE vpc_id = $1",
            "DELETE FROM vpcs WHERE id = $1",
        ];
        self.changing_vpc(vpc.id);
        let gone = self.run_all("removing a VPC", &statements, &id).await?;
        if gone == 0 {
            return Err(StoreError::missing("VPC", id));
        }
        vpc.prefixes.iter().flat_map(VpcPrefix::nets).for_each(|net| self.in_use.released(net));
        Ok(())
    }
}

fn read_vpc(row: &Row<'_>) -> Result<Vpc> {
    Ok(Vpc {
        id: row.parsed("id")?,
        name: row.text("name")?,
        tenant: row.text("tenant")?,
        virtualization: row.parsed("virtualization")?,
        vni: row.number("vni")?,
        prefixes: Vec::new(),
        security_group: row.text_if_any("security_group")?,
        routing_profile: row.text_if_any("routing_profile")?,
        source_check: row.int("source_check")? != 0,
        peers: Vec::new(),
        created_at: row.timestamp("created_at")?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::writer::Store;

    #[tokio::test]
    async fn the_prefixes_of_a_vpc_are_found_by_its_id() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(&format!("sqlite:{}", dir.path().join("site.db").display())).await.unwrap();
        let mut tx = store.write().await.unwrap();
        let query = format!("EXPLAIN QUERY PLAN {PREFIXES} WHERE vpc_prefixes.vpc_id IN ('a') ORDER BY prefix");
        let steps = sqlx::query(AssertSqlSafe(query)).fetch_all(&mut *tx.inner).await.unwrap();
        let first_step = Row(&steps[0]).text("detail").unwrap();
        assert!(first_step.contains("vpc_prefixes_by_vpc"), "{first_step}");
    }
}
