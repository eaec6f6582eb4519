//! What tenants asked of their instances, what else changed those, and what DPUs answered. It outlives the instance and its
//! host.

use std::net::IpAddr;

use fleet::{ImageUrl, Instance, InstanceId, InstanceInterface};
use proto::{
    ConfigVersion, MachineId,
    forge::{self, instance_operating_system_config::Variant},
};
use sqlx::AssertSqlSafe;
use types::Timestamp;

use crate::{
    error::{Result, StoreError, failed},
    sql::{BatchRow, BatchStatement, CHUNK, Row, micros, placeholders, to_json},
    writer::{Parts, Tx},
};

/// Entries kept for all instances that a host has had.
const KEPT: i64 = 100;
/// An entry leaves out the SSH keys, or an image's CAs, if they are longer than this.
const MAX_PART_BYTES: usize = 4 << 10;
/// Of a config that is still longer than this, an entry keeps only the tenant and the security group.
const MAX_CONFIG_BYTES: usize = 16 << 10;

/// The cause of an instance's last entry.
pub const RELEASED: &str = "released";
/// The same if its host was deleted by force.
pub(crate) const DELETED: &str = "deleted with its host";

/// One entry of an instance's history.
#[derive(Debug, Clone, PartialEq)]
pub struct InstanceChange {
    /// Id of the instance, which may be gone.
    pub instance: InstanceId,
    /// The host that it ran on at that time.
    pub host: MachineId,
    /// When.
    pub at: Timestamp,
    /// What happened, for people.
    pub cause: String,
    /// Who caused it, for people.
    pub author: String,
    /// Config version from then on.
    pub config_version: ConfigVersion,
    /// Instance network version from then on.
    pub desired_instance_version: ConfigVersion,
    /// The config from then on, without the tenant's secrets: iPXE script, user data, credentials of the image's URL.
    pub config: forge::InstanceConfig,
    /// The addresses of its interfaces in this network version.
    pub addresses: Vec<IpAddr>,
}

static ADD: BatchStatement = BatchStatement {
    text: "INSERT INTO instance_history \
           (host_id, instance_id, at, cause, author, config_version, network_version, config, addresses, number) \
           SELECT given.*, COALESCE((SELECT MAX(number) FROM instance_history WHERE host_id = column1), 0) + 1 \
           FROM $rows",
    doing: "writing an instance's history",
    refusal: None,
};

/// Removes the entry that the newest one has pushed out.
static TRIM: BatchStatement = BatchStatement {
    text: "DELETE FROM instance_history WHERE (host_id, number) IN \
           (SELECT column1, (SELECT MAX(number) FROM instance_history WHERE host_id = column1) - column2 FROM $rows)",
    doing: "trimming an instance's history",
    refusal: None,
};

/// As [`ADD`], once for each author and pair of versions: a DPU that wavers must not push the wishes out.
static ANSWER: BatchStatement = BatchStatement {
    text: "INSERT INTO instance_history \
           (host_id, instance_id, at, cause, author, config_version, network_version, config, addresses, number) \
           SELECT given.*, COALESCE((SELECT MAX(number) FROM instance_history WHERE host_id = column1), 0) + 1 \
           FROM $rows WHERE NOT EXISTS (SELECT 1 FROM instance_history WHERE host_id = column1 \
           AND author = column5 AND config_version = column6 AND network_version = column7)",
    ..ADD
};

/// A statement of its own, so that it follows the answers in any batch.
static TRIM_AFTER_ANSWER: BatchStatement = BatchStatement { ..TRIM };

static RENEW: BatchStatement = BatchStatement {
    text: "UPDATE instances SET network_version = column3 FROM $rows WHERE host_id = column1 AND network_version = column2",
    doing: "giving instances new versions",
    refusal: Some(|host| StoreError::conflict("instance on host", host)),
};

fn entry(
    statement: &'static BatchStatement,
    instance: &Instance,
    cause: &str,
    author: &str,
    now: Timestamp,
) -> Result<BatchRow> {
    let addresses = instance.interfaces.iter().flat_map(InstanceInterface::addresses);
    Ok(statement
        .row(&instance.host)
        .text(instance.id)
        .int(micros(now))
        .text(cause)
        .text(author)
        .text(instance.config_version)
        .text(instance.desired_instance_version)
        .text(kept_config(&instance.config)?)
        .text(addresses.map(|address| address.to_string()).collect::<Vec<_>>().join(" ")))
}

/// Returns a config as the history keeps it: without secrets, and short, since each entry has a copy.
fn kept_config(whole: &forge::InstanceConfig) -> Result<String> {
    let mut config = whole.clone();
    if let Some(os) = &mut config.os {
        os.user_data.iter_mut().for_each(String::clear);
        match &mut os.variant {
            Some(Variant::Ipxe(inline)) => inline.ipxe_script.clear(),
            Some(Variant::Image(image)) => {
                image.url = ImageUrl::masked(&image.url);
                if image.ca_pem.len() > MAX_PART_BYTES {
                    image.ca_pem = "(left out)".to_owned();
                }
            }
            _ => {}
        }
        if let Some(keys) = &mut os.ssh_keys
            && keys.items.iter().map(String::len).sum::<usize>() > MAX_PART_BYTES
        {
            keys.items = vec![format!("({} left out)", keys.items.len())];
        }
    }
    let json = to_json("config", &config)?;
    if json.len() <= MAX_CONFIG_BYTES {
        return Ok(json);
    }
    // The tenant decides who may read the entry.
    let tenant = config.tenant.map(|tenant| forge::TenantConfig { tenant_keyset_ids: Vec::new(), ..tenant });
    let network_security_group_id = config.network_security_group_id;
    to_json("config", &forge::InstanceConfig { tenant, network_security_group_id, ..Default::default() })
}

impl Tx {
    /// The name of its author, or `fallback` if it has none.
    pub(super) fn author_name_or<'a>(&'a self, fallback: &'a str) -> &'a str {
        self.author().map_or(fallback, |author| &author.name)
    }

    /// Adds an entry to the history of an instance as it is now. `author` counts if the transaction has none.
    pub async fn note_instance(
        &mut self,
        instance: &Instance,
        cause: &str,
        author: &str,
        now: Timestamp,
    ) -> Result<()> {
        let row = entry(&ADD, instance, cause, self.author_name_or(author), now)?;
        self.inner.write(row).await?;
        self.inner.write(TRIM.row(&instance.host).int(KEPT)).await
    }

    /// Adds what DPUs have answered to the present versions of an instance, unless that author has answered to them.
    pub async fn note_answer(&mut self, instance: &Instance, answer: &str, author: &str, now: Timestamp) -> Result<()> {
        self.inner.write(entry(&ANSWER, instance, answer, author, now)?).await?;
        self.inner.write(TRIM_AFTER_ANSWER.row(&instance.host).int(KEPT)).await
    }

    /// Gives the networks of different instances their next versions, each with an entry in its history.
    ///
    /// # Errors
    /// [`StoreError::Conflict`] if one no longer has the version that was read.
    pub(crate) async fn renew_instances(
        &mut self,
        instances: Vec<Instance>,
        cause: &str,
        author: &str,
        now: Timestamp,
    ) -> Result<()> {
        let mut rows = Vec::new();
        for mut instance in instances {
            let read = instance.desired_instance_version;
            instance.desired_instance_version = read.next(now.micros());
            self.changing_only(&instance.host, Parts::INSTANCE);
            rows.push(RENEW.row(&instance.host).text(read).text(instance.desired_instance_version));
            rows.push(entry(&ADD, &instance, cause, author, now)?);
            rows.push(TRIM.row(&instance.host).int(KEPT));
        }
        self.inner.write_all(&rows).await
    }

    /// The history of an instance, which may be gone, newest first.
    pub async fn instance_history(&mut self, id: InstanceId) -> Result<Vec<InstanceChange>> {
        let rows = sqlx::query("SELECT * FROM instance_history WHERE instance_id = $1 ORDER BY number DESC")
            .bind(id.to_string())
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading an instance's history"))?;
        rows.iter().map(Row).map(read).collect()
    }

    /// The last entries of those of the instances that were released or deleted after `since`.
    pub async fn released_instances(&mut self, ids: &[InstanceId], since: Timestamp) -> Result<Vec<InstanceChange>> {
        let mut rows = Vec::new();
        for some in ids.chunks(CHUNK) {
            let ids = placeholders(4, some.len());
            let text = format!(
                "SELECT * FROM instance_history WHERE cause IN ($1, $2) AND at > $3 AND instance_id IN ({ids})"
            );
            let query = sqlx::query(AssertSqlSafe(text)).bind(RELEASED).bind(DELETED).bind(micros(since));
            let query = some.iter().fold(query, |query, id| query.bind(id.to_string()));
            rows.extend(query.fetch_all(&mut *self.inner).await.map_err(failed("reading released instances"))?);
        }
        let mut released = rows.iter().map(Row).map(read).collect::<Result<Vec<_>>>()?;
        // Tenants can use an id again.
        released.sort_by_key(|entry| (entry.instance, std::cmp::Reverse(entry.at)));
        released.dedup_by_key(|entry| entry.instance);
        Ok(released)
    }
}

fn read(row: Row<'_>) -> Result<InstanceChange> {
    Ok(InstanceChange {
        instance: row.parsed("instance_id")?,
        host: row.parsed("host_id")?,
        at: row.timestamp("at")?,
        cause: row.text("cause")?,
        author: row.text("author")?,
        config_version: row.parsed("config_version")?,
        desired_instance_version: row.parsed("network_version")?,
        config: row.json("config")?,
        addresses: row.list("addresses")?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_is_short_and_keeps_its_tenant() {
        let kept = |key: &str, keyset: &str| {
            let config = serde_json::json!({
                "tenant": { "tenant_organization_id": "acme", "tenant_keyset_ids": [keyset] },
                "os": { "ssh_keys": { "items": [key] } },
            });
            kept_config(&serde_json::from_value(config).unwrap()).unwrap()
        };
        let long = "x".repeat(100_000);
        assert!(kept("my key", "").contains("my key"));
        assert!(kept(&long, "").contains("(1 left out)"));
        for entry in [kept(&long, ""), kept("", &long)] {
            assert!(entry.len() < 1_000 && entry.contains("acme"), "{entry}");
        }
    }
}
