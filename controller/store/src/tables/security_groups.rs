//! Security groups and what they are attached to.

use fleet::{Deletion, SecurityGroup};
use proto::ConfigVersion;

use crate::{
    error::{Result, StoreError, failed, taken_or_failed},
    sql::{Row, micros, to_json},
    writer::Tx,
};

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
    pub async fn security_groups(&mut self) -> Result<Vec<SecurityGroup>> {
        let rows = sqlx::query("SELECT * FROM security_groups ORDER BY name")
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("listing security groups"))?;
        rows.iter().map(|row| read_group(&Row(row))).collect()
    }

    /// A security group by name.
    pub async fn security_group(&mut self, name: &str) -> Result<Option<SecurityGroup>> {
        let row = sqlx::query("SELECT * FROM security_groups WHERE name = $1")
            .bind(name)
            .fetch_optional(&mut *self.inner)
            .await
            .map_err(failed("reading a security group"))?;
        row.as_ref().map(|row| read_group(&Row(row))).transpose()
    }

    /// The groups that this transaction has changed; `None` for those that it has removed.
    pub(crate) async fn changed_groups(&mut self) -> Result<Vec<(String, Option<SecurityGroup>)>> {
        let names = std::mem::take(&mut self.touched.groups);
        self.stored_groups(names).await
    }

    /// Groups by name; `None` for those that do not exist.
    pub(crate) async fn stored_groups(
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
        self.remove_deletion(&Deletion::Group(name.to_owned())).await?;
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
    pub async fn set_vpc_security_group(&mut self, vpc: fleet::VpcId, group: Option<&str>) -> Result<()> {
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
