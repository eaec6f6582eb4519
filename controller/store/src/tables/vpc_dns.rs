//! The name servers and domains of VPCs.

use fleet::{VpcDns, VpcId};

use crate::{
    error::{Result, failed},
    sql::Row,
    writer::{CachedTable, Tx},
};

pub(super) const VPC_DNS: CachedTable<VpcDns> =
    CachedTable { name: "vpc_dns", key: "vpc_id", order: "vpc_id", read: read_dns, collection: |site| &site.vpc_dns };

impl Tx {
    /// Returns a VPC's own name servers and domain.
    pub async fn vpc_dns(&mut self, vpc: VpcId) -> Result<VpcDns> {
        Ok(VPC_DNS.rows(self, Some(&vpc.to_string())).await?.pop().unwrap_or_default())
    }

    /// Replaces them. The default has no row.
    pub async fn put_vpc_dns(&mut self, vpc: VpcId, dns: &VpcDns) -> Result<()> {
        let id = vpc.to_string();
        // The configurations of DPUs are tagged with the revisions of their VPCs.
        self.changing_vpc(vpc);
        let query = if *dns == VpcDns::default() {
            sqlx::query("DELETE FROM vpc_dns WHERE vpc_id = $1").bind(&id)
        } else {
            sqlx::query(
                "INSERT INTO vpc_dns (vpc_id, nameservers, domain) VALUES ($1, $2, $3) \
                 ON CONFLICT (vpc_id) DO UPDATE SET nameservers = excluded.nameservers, domain = excluded.domain",
            )
            .bind(&id)
            .bind(Vec::from_iter(dns.nameservers.iter().map(ToString::to_string)).join(" "))
            .bind(&dns.domain)
        };
        query.execute(VPC_DNS.changing(self, &id)).await.map(drop).map_err(failed("storing a VPC's name servers"))
    }
}

fn read_dns(row: &Row<'_>) -> Result<VpcDns> {
    let mut dns = VpcDns::default();
    dns.nameservers = row.list("nameservers")?;
    dns.domain = row.text_if_any("domain")?;
    Ok(dns)
}
