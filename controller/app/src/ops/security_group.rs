//! Stores, deletes and attaches security groups.

use fleet::{SecurityGroup, Used, network::parse_rules};
use proto::{ConfigVersion, site};
use types::Timestamp;

use super::{
    caller::{Caller, Permission},
    context::Operations,
    error::{OpError, invalid},
    fields::check_name,
    vpc::known_vpc,
};
use crate::network::{attach_security_group, delete_security_group, put_security_group};

impl Operations {
    /// Creates or replaces a group. The instances that have it get new versions.
    pub async fn put_security_group(
        &self,
        caller: &Caller,
        request: site::SecurityGroup,
    ) -> Result<SecurityGroup, OpError> {
        caller.require(Permission::Operate)?;
        let now = Timestamp::now();
        let group = parse_group(request, now)?;
        let mut tx = self.begin(caller).await?;
        let group = put_security_group(&mut tx, group, now).await?;
        let users = tx.instances_using(Used::Group(&group.name)).await?;
        self.check_change(&mut tx, "rules", &users).await?;
        let vpcs: Vec<_> = tx.vpcs_with_group(&group.name).await?.iter().map(|vpc| vpc.id).collect();
        self.check_change_of(&mut tx, "rules", &vpcs).await?;
        tx.describe(format!("set security group {} (V{})", group.name, group.version.number()));
        tx.commit().await?;
        Ok(group)
    }

    /// Deletes a group that nothing uses.
    pub async fn delete_security_group(&self, caller: &Caller, name: &str) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        let mut tx = self.begin(caller).await?;
        delete_security_group(&mut tx, name).await?;
        tx.describe(format!("deleted security group {name}"));
        tx.commit().await
    }

    /// Attaches a group to a VPC, or detaches the one that it has.
    pub async fn attach_security_group(&self, caller: &Caller, vpc: &str, group: Option<&str>) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        let mut tx = self.begin(caller).await?;
        let vpc = &known_vpc(&mut tx, vpc).await?;

        attach_security_group(&mut tx, vpc, group, Timestamp::now()).await?;
        self.check_change_of(&mut tx, "group", &[vpc.id]).await?;
        tx.describe(match group {
            Some(group) => format!("attached security group {group} to VPC {}", vpc.name),
            None => format!("detached the security group of VPC {}", vpc.name),
        });
        tx.commit().await
    }
}

fn parse_group(group: site::SecurityGroup, now: Timestamp) -> Result<SecurityGroup, OpError> {
    check_name("name", &group.name)?;
    check_name("tenant_organization_id", &group.tenant_organization_id)?;
    let rules = parse_rules("rules", group.rules).map_err(|error| invalid(&error.field, error.fault))?;
    Ok(SecurityGroup {
        name: group.name,
        tenant: group.tenant_organization_id,
        version: ConfigVersion::first(now.micros()),
        stateful_egress: group.stateful_egress,
        rules,
        created_at: now,
    })
}
