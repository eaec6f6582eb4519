//! Gives a reported instance a security group with the rules that its DPUs enforce.
//!
//! No stored group is changed, because other instances may use it, and their DPUs may know better.

use fleet::{SecurityGroup, SecurityRule, TrafficAction, TrafficDirection, Used, Vpc};
use proto::ConfigVersion;
use traffic::Match;

use super::{adoption::Adoption, reported::ReportedGroup};
use crate::ops::{
    error::OpError,
    fields::check_name,
    tenant_name::{ScopedName, TenantName},
};

/// What a port lets pass, without the names and ids that change nothing about that.
#[derive(PartialEq)]
pub(super) struct Filter {
    stateful_egress: bool,
    rules: Vec<(TrafficDirection, TrafficAction, u32, Match)>,
}

impl Filter {
    fn new(stateful_egress: bool, rules: &[SecurityRule]) -> Self {
        let rules = rules.iter().map(|rule| (rule.direction, rule.action, rule.priority, rule.packets())).collect();
        Self { stateful_egress, rules }
    }

    /// A port without a group is like one whose group permits everything.
    pub(super) fn of_reported(group: Option<&ReportedGroup>) -> Self {
        group.map_or_else(|| Self::new(false, &open_rules()), |group| Self::new(group.stateful_egress, &group.rules))
    }

    fn of_stored(group: Option<&SecurityGroup>) -> Self {
        group.map_or_else(|| Self::of_reported(None), |group| Self::new(group.stateful_egress, &group.rules))
    }
}

fn open_rules() -> Vec<SecurityRule> {
    let mut rules = Vec::new();
    for (name, direction) in [("ingress", TrafficDirection::Ingress), ("egress", TrafficDirection::Egress)] {
        for (family, is_ipv6) in [("ipv4", false), ("ipv6", true)] {
            let all = Match::to(traffic::any_address(is_ipv6));
            rules.push(SecurityRule::of(format!("all-{name}-{family}"), direction, TrafficAction::Permit, all));
        }
    }
    rules
}

impl Adoption<'_> {
    /// Returns the group that the instance has to name itself, if it needs one. `vpcs` are those of its ports.
    pub(super) async fn restore_groups(&mut self, vpcs: &[Vpc]) -> Result<Option<String>, OpError> {
        let ports = &self.reported.ports;
        let first = ports.first().and_then(|port| port.group.as_ref());
        if first.is_some_and(|group| !group.is_of_vpc) {
            return self.group_with(first).await.map(Some);
        }
        for (port, vpc) in ports.iter().zip(vpcs) {
            let vpc = self.vpc(vpc.id).await?;
            let stored = match &vpc.security_group {
                Some(name) => self.tx.security_group(name).await?,
                None => None,
            };
            if Filter::of_stored(stored.as_ref()) == Filter::of_reported(port.group.as_ref()) {
                continue;
            }
            let name = self.group_with(port.group.as_ref()).await?;
            let users = self.tx.instances_using(Used::Vpc(vpc.id)).await?;
            if stored.is_some() || users.iter().any(|user| user.own_group().is_none()) {
                self.steps.push(format!("gives it the group `{name}`, since VPC `{}` has other rules", vpc.name));
                self.lost.push("its VPC's last change of security group, whose rules it keeps as its own".to_owned());
                return Ok(Some(name));
            }
            self.tx.set_vpc_security_group(vpc.id, Some(&name)).await?;
            self.steps.push(format!("gives VPC `{}` the group `{name}`", vpc.name));
        }
        Ok(None)
    }

    /// Returns the name of a group of the tenant with these rules. That is the reported name, unless the database has other
    /// rules under it.
    async fn group_with(&mut self, reported: Option<&ReportedGroup>) -> Result<String, OpError> {
        let tenant = &self.reported.tenant;
        let id = self.reported.id.to_string();
        let own = format!("recovered-{}", id.rsplit('-').next().unwrap_or_default());
        let own_name = ScopedName { name: &own, tenant: &TenantName::new(tenant) }.to_stored();
        let mut name = own_name.clone();
        if let Some(group) = reported {
            check_name(
                "the name of its security group",
                ScopedName::as_known(&group.name, &TenantName::new(tenant)).name,
            )?;
            match self.tx.security_group(&group.name).await? {
                None => name.clone_from(&group.name),
                Some(stored) if self.is_usable(&stored, reported) => return Ok(stored.name),
                Some(_) => {}
            }
        }
        if let Some(stored) = self.tx.security_group(&name).await?.filter(|stored| self.is_usable(stored, reported)) {
            return Ok(stored.name);
        }
        let group = SecurityGroup {
            name,
            tenant: tenant.clone(),
            version: ConfigVersion::first(self.now.micros()),
            stateful_egress: reported.is_some_and(|group| group.stateful_egress),
            rules: reported.map_or_else(open_rules, |group| group.rules.clone()),
            created_at: self.now,
        };
        self.tx.add_security_group(&group).await?;
        self.steps.push(format!("makes the security group `{}`, with the rules that its DPUs enforce", group.name));
        if let Some(former) = reported.filter(|_| group.name == own_name) {
            let former = ScopedName::as_known(&former.name, &TenantName::new(tenant)).name;
            self.lost.push(format!("the last rules of the security group `{former}`, which are now in `{own}`"));
        }
        Ok(group.name)
    }

    fn is_usable(&self, stored: &SecurityGroup, reported: Option<&ReportedGroup>) -> bool {
        stored.tenant == self.reported.tenant
            && !self.cache.is_deleting_group(&stored.name)
            && Filter::of_stored(Some(stored)) == Filter::of_reported(reported)
    }
}
