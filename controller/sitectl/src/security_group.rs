//! `sitectl security-group`.

use std::path::PathBuf;

use app::ops::network_state;
use proto::site::{
    AttachSecurityGroupRequest, DeleteSecurityGroupRequest, ListSecurityGroupsRequest, ListSecurityGroupsResponse,
    SecurityGroup, SecurityGroupRef, SecurityRule,
};

use crate::{
    connect::{Controller, heeded},
    failure::Failure,
    filter::TenantFilter,
    output::{Format, Listing},
    owned::{Named, Owned, creating, deleted},
};

#[derive(clap::Subcommand)]
pub(crate) enum SecurityGroupCommand {
    /// Creates a security group from a file of rules
    #[command(after_help = "Example:\n  sitectl security-group create web --tenant acme --file web.yaml")]
    Create(GroupArgs),
    /// Replaces the rules of a security group; the DPUs of the instances that have it then have to confirm them
    #[command(after_help = "Example:\n  sitectl security-group update web --file web.yaml")]
    Update(GroupArgs),
    /// Creates a security group, or replaces its rules if it exists
    #[command(hide = true)]
    Put(GroupArgs),
    /// Lists security groups with their rules
    #[command(after_help = "Example:\n  sitectl security-group list --tenant acme")]
    List(TenantFilter),
    /// Shows one security group with its rules
    #[command(after_help = "Example:\n  sitectl security-group show web -o json > web.json")]
    Show(Named),
    /// Sets the security group of all interfaces in a VPC, except for instances that have their own
    #[command(after_help = "Example:\n  sitectl security-group attach web --vpc blue")]
    Attach {
        /// Name of the group
        name: String,
        /// Id or name of the VPC
        #[arg(long)]
        vpc: String,
    },
    /// Removes the security group from a VPC
    #[command(after_help = "Example:\n  sitectl security-group detach --vpc blue")]
    Detach {
        /// Id or name of the VPC
        #[arg(long)]
        vpc: String,
    },
    /// Deletes a security group whose VPCs and instances are deleted, or are being deleted
    #[command(after_help = "Example:\n  sitectl security-group delete web")]
    Delete(Named),
}

#[derive(clap::Args)]
pub(crate) struct GroupArgs {
    #[command(flatten)]
    named: Named,
    /// YAML file: `stateful_egress`, and `rules` with direction, action, protocol, and optionally priority, ipv6,
    /// source, destination, source_ports, destination_ports, id
    #[arg(long, short)]
    file: PathBuf,
}

impl GroupArgs {
    fn read(&self) -> Result<SecurityGroup, Failure> {
        let group = app::read_security_group(&self.file).map_err(|error| Failure::Usage(error.to_string()))?;
        Ok(SecurityGroup {
            name: self.named.name.clone(),
            tenant_organization_id: self.named.of.tenant.clone(),
            ..group
        })
    }
}

impl Owned for SecurityGroup {
    const KIND: &'static str = "security group";

    fn name(&self) -> &str {
        &self.name
    }

    fn tenant(&self) -> &str {
        &self.tenant_organization_id
    }
}

pub(crate) async fn run(
    command: SecurityGroupCommand,
    mut controller: Controller,
    format: Format,
) -> Result<String, Failure> {
    let failure = controller.failure();
    let site = &mut controller.site;
    let done = |text: String| format.answer(&serde_json::json!({}), |_| text);
    match command {
        SecurityGroupCommand::Create(args) => {
            let wanted = args.read()?;
            let mut others = all(&mut controller).await?;
            others.retain(|other| other.state != network_state(true));
            args.named.check_new(others)?;
            let group = controller.site.put_security_group(creating(wanted)).await.map(heeded).map_err(failure)?;
            format.answer(&group, show)
        }
        SecurityGroupCommand::Update(args) => {
            let SecurityGroup { stateful_egress, rules, .. } = args.read()?;
            let stored = args.named.find(all(&mut controller).await?)?;
            let wanted = SecurityGroup { stateful_egress, rules, ..stored };
            let group = controller.site.put_security_group(wanted).await.map(heeded).map_err(failure)?;
            format.answer(&group, show)
        }
        SecurityGroupCommand::Put(args) => {
            let group = site.put_security_group(args.read()?).await.map(heeded).map_err(failure)?;
            format.answer(&group, |group| list(std::slice::from_ref(group)).table())
        }
        SecurityGroupCommand::List(filter) => {
            let mut groups = all(&mut controller).await?;
            groups.retain(|group| filter.admits(group.tenant()));
            let listing = list(&groups);
            format.list(&ListSecurityGroupsResponse { groups, ..Default::default() }, listing)
        }
        SecurityGroupCommand::Show(named) => format.answer(&named.find(all(&mut controller).await?)?, show),
        SecurityGroupCommand::Attach { name, vpc } => {
            let text = format!("VPC {vpc} has security group {name}");
            site.attach_security_group(AttachSecurityGroupRequest { vpc, group: name }).await.map_err(failure)?;
            done(text)
        }
        SecurityGroupCommand::Detach { vpc } => {
            let text = format!("VPC {vpc} has no security group");
            let request = AttachSecurityGroupRequest { vpc, group: String::new() };
            site.attach_security_group(request).await.map_err(failure)?;
            done(text)
        }
        SecurityGroupCommand::Delete(named) => {
            let typed = named.name.clone();
            let name =
                if named.of.tenant.is_empty() { named.name } else { named.find(all(&mut controller).await?)?.name };
            let request = DeleteSecurityGroupRequest { name: name.clone(), when_unused: false };
            controller.site.delete_security_group(request).await.map_err(failure)?;
            let is_left = controller.site.get_security_group(SecurityGroupRef { name }).await.is_ok();
            done(deleted(&typed, is_left))
        }
    }
}

async fn all(controller: &mut Controller) -> Result<Vec<SecurityGroup>, Failure> {
    let answer = controller.site.list_security_groups(ListSecurityGroupsRequest::default()).await;
    Ok(answer.map_err(controller.failure())?.into_inner().groups)
}

fn show(group: &SecurityGroup) -> String {
    let rules = if group.rules.is_empty() {
        format!("{} of {} has no rules\nstate: {}", group.name, group.tenant(), group.state)
    } else {
        list(std::slice::from_ref(group)).table()
    };
    format!("{rules}\nstateful egress: {}", if group.stateful_egress { "on" } else { "off" })
}

/// Returns one row for each rule, and one for each group without rules.
fn list(groups: &[SecurityGroup]) -> Listing {
    let end = |net: &str, ports: &str| {
        let net = if net.is_empty() { "anywhere" } else { net };
        if ports.is_empty() { net.to_owned() } else { format!("{net} port {ports}") }
    };
    let row = |group: &SecurityGroup, rule: &SecurityRule| {
        [
            group.name.clone(),
            group.tenant_organization_id.clone(),
            group.version.split('-').next().unwrap_or_default().to_owned(),
            rule.id.clone(),
            format!("{} {} {}", rule.action, rule.direction, rule.protocol),
            end(&rule.source, &rule.source_ports),
            end(&rule.destination, &rule.destination_ports),
            group.state.clone(),
        ]
    };
    let mut rows = Vec::new();
    for group in groups {
        rows.extend(group.rules.iter().map(|rule| row(group, rule)));
        if group.rules.is_empty() {
            let [name, tenant, version, .., state] = row(group, &SecurityRule::default());
            rows.push([
                name,
                tenant,
                version,
                String::new(),
                "no rules".to_owned(),
                String::new(),
                String::new(),
                state,
            ]);
        }
    }
    let head = ["GROUP", "TENANT", "VERSION", "RULE", "WHAT", "FROM", "TO", "STATE"];
    let names = groups.iter().map(|group| group.name.clone()).collect();
    Listing::new(head, rows, "no security groups").named(names)
}
