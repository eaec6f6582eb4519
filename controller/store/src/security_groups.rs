//! Security groups and what they are attached to.

use ipnet::IpNet;
use proto::ConfigVersion;
use serde::{Deserialize, Serialize};
use traffic::{Match, Protocol};

use super::{
    Result, StoreError, Tx,
    error::{failed, taken_or_failed},
    row::{Row, micros, to_json},
};
use crate::Timestamp;

/// Which traffic of an instance's interfaces is permitted. Traffic that matches no rule is denied.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SecurityGroup {
    /// Unique name.
    pub name: String,
    /// Tenant organization.
    pub tenant: String,
    /// Increases with every change.
    pub version: ConfigVersion,
    /// Responses to the host's own traffic are permitted.
    pub stateful_egress: bool,
    /// Rules; those with a lower priority number come first.
    pub rules: Vec<SecurityRule>,
    /// When it was created.
    pub created_at: Timestamp,
}

/// One rule of a security group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SecurityRule {
    /// Unique in its group.
    pub id: String,
    /// Seen from the host.
    pub direction: TrafficDirection,
    /// What happens to the traffic.
    pub action: TrafficAction,
    /// Protocol.
    pub protocol: TrafficProtocol,
    /// Priority; lower numbers come first.
    pub priority: u32,
    /// Whether it applies to IPv6.
    pub ipv6: bool,
    /// Where it comes from; anywhere if absent.
    pub source: Option<IpNet>,
    /// Where it goes; anywhere if absent.
    pub destination: Option<IpNet>,
    /// First and last port.
    pub source_ports: Option<(u16, u16)>,
    /// First and last port.
    pub destination_ports: Option<(u16, u16)>,
}

impl SecurityRule {
    /// A rule for these packets, with the first priority.
    pub fn of(id: String, direction: TrafficDirection, action: TrafficAction, packets: Match) -> Self {
        let prefix = |prefix: IpNet| Some(prefix).filter(|prefix| prefix.prefix_len() > 0);
        let protocol = PROTOCOLS.iter().find(|(_, number)| packets.protocol == Some(*number));
        Self {
            id,
            direction,
            action,
            protocol: protocol.map_or(TrafficProtocol::Any, |(protocol, _)| *protocol),
            priority: 0,
            ipv6: packets.is_ipv6(),
            source: prefix(packets.source),
            destination: prefix(packets.destination),
            source_ports: packets.source_ports.range(),
            destination_ports: packets.destination_ports.range(),
        }
    }

    /// The packets that it applies to.
    pub fn packets(&self) -> Match {
        let anywhere = traffic::any_address(self.ipv6);
        Match {
            source: self.source.unwrap_or(anywhere),
            destination: self.destination.unwrap_or(anywhere),
            protocol: PROTOCOLS.iter().find(|(protocol, _)| *protocol == self.protocol).map(|(_, number)| *number),
            source_ports: self.source_ports.into(),
            destination_ports: self.destination_ports.into(),
        }
    }

    /// The rules of a list for one direction, in the order in which they are tried.
    pub fn in_order(rules: &[Self], direction: TrafficDirection) -> impl Iterator<Item = &Self> {
        let mut rules: Vec<_> = rules.iter().filter(|rule| rule.direction == direction).collect();
        rules.sort_by_key(|rule| rule.priority);
        rules.into_iter()
    }
}

const PROTOCOLS: [(TrafficProtocol, Protocol); 4] = [
    (TrafficProtocol::Icmp, Protocol::ICMP),
    (TrafficProtocol::Icmp6, Protocol::ICMP6),
    (TrafficProtocol::Udp, Protocol::UDP),
    (TrafficProtocol::Tcp, Protocol::TCP),
];

/// Direction of traffic, seen from the host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TrafficDirection {
    /// To the host.
    Ingress,
    /// From the host.
    Egress,
}

/// What happens to traffic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TrafficAction {
    /// It is permitted.
    Permit,
    /// It is dropped.
    Deny,
}

/// Protocol of traffic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TrafficProtocol {
    /// Any.
    Any,
    /// ICMP of IPv4.
    Icmp,
    /// ICMP of IPv6.
    Icmp6,
    /// UDP.
    Udp,
    /// TCP.
    Tcp,
}

impl Tx {
    /// Adds a security group.
    ///
    /// # Errors
    /// [`StoreError::Taken`] if its name is taken.
    pub async fn add_security_group(&mut self, group: &SecurityGroup) -> Result<()> {
        sqlx::query(
            "INSERT INTO security_groups (name, tenant, version, stateful_egress, rules, created_at) \
             VALUES ($1, $2, $3, $4, $5, $6)",
        )
        .bind(&group.name)
        .bind(&group.tenant)
        .bind(group.version.to_string())
        .bind(i64::from(group.stateful_egress))
        .bind(to_json("rules", &group.rules)?)
        .bind(micros(group.created_at))
        .execute(self.changing_group(&group.name))
        .await
        .map_err(taken_or_failed("security group", &group.name, "adding a security group"))?;
        Ok(())
    }

    /// Stores changed rules of a security group.
    ///
    /// # Errors
    /// [`StoreError::Conflict`] if its version is no longer `read`.
    pub async fn store_security_group(&mut self, group: &SecurityGroup, read: ConfigVersion) -> Result<()> {
        let done = sqlx::query(
            "UPDATE security_groups SET version = $1, stateful_egress = $2, rules = $3 WHERE name = $4 AND version = $5",
        )
        .bind(group.version.to_string())
        .bind(i64::from(group.stateful_egress))
        .bind(to_json("rules", &group.rules)?)
        .bind(&group.name)
        .bind(read.to_string())
        .execute(self.changing_group(&group.name))
        .await
        .map_err(failed("storing a security group"))?;
        if done.rows_affected() == 0 { Err(StoreError::conflict("security group", &group.name)) } else { Ok(()) }
    }

    /// All security groups by name.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn security_groups(&mut self) -> Result<Vec<SecurityGroup>> {
        let rows = sqlx::query("SELECT * FROM security_groups ORDER BY name")
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("listing security groups"))?;
        rows.iter().map(|row| read_group(&Row(row))).collect()
    }

    /// A security group by name.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn security_group(&mut self, name: &str) -> Result<Option<SecurityGroup>> {
        let row = sqlx::query("SELECT * FROM security_groups WHERE name = $1")
            .bind(name)
            .fetch_optional(&mut *self.inner)
            .await
            .map_err(failed("reading a security group"))?;
        row.as_ref().map(|row| read_group(&Row(row))).transpose()
    }

    /// The groups that this transaction has changed; `None` for those that it has removed.
    pub(super) async fn changed_groups(&mut self) -> Result<Vec<(String, Option<SecurityGroup>)>> {
        let names = std::mem::take(&mut self.touched.groups);
        self.stored_groups(names).await
    }

    /// Groups by name; `None` for those that do not exist.
    pub(super) async fn stored_groups(
        &mut self,
        names: impl IntoIterator<Item = String>,
    ) -> Result<Vec<(String, Option<SecurityGroup>)>> {
        let mut groups = Vec::new();
        for name in names {
            let group = self.security_group(&name).await?;
            groups.push((name, group));
        }
        Ok(groups)
    }

    /// Removes a security group. The caller ensures that nothing uses it.
    ///
    /// # Errors
    /// [`StoreError::Missing`] if there is none.
    pub async fn remove_security_group(&mut self, name: &str) -> Result<()> {
        let done = sqlx::query("DELETE FROM security_groups WHERE name = $1")
            .bind(name)
            .execute(self.changing_group(name))
            .await
            .map_err(failed("removing a security group"))?;
        if done.rows_affected() == 0 { Err(StoreError::missing("security group", name)) } else { Ok(()) }
    }

    /// Sets or removes the security group of all interfaces in a VPC.
    ///
    /// # Errors
    /// [`StoreError::Missing`] if there is no such VPC.
    pub async fn set_vpc_security_group(&mut self, vpc: crate::VpcId, group: Option<&str>) -> Result<()> {
        let done = sqlx::query("UPDATE vpcs SET security_group = $1 WHERE id = $2")
            .bind(group)
            .bind(vpc.to_string())
            .execute(self.changing_vpc(vpc))
            .await
            .map_err(failed("giving a VPC a security group"))?;
        if done.rows_affected() == 0 { Err(StoreError::missing("VPC", vpc)) } else { Ok(()) }
    }
}

fn read_group(row: &Row<'_>) -> Result<SecurityGroup> {
    Ok(SecurityGroup {
        name: row.text("name")?,
        tenant: row.text("tenant")?,
        version: row.parsed("version")?,
        stateful_egress: row.int("stateful_egress")? != 0,
        rules: row.json("rules")?,
        created_at: row.timestamp("created_at")?,
    })
}
