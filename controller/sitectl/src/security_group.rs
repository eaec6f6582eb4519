//! `sitectl security-group`.

use std::path::PathBuf;

use proto::site::{
    AttachSecurityGroupRequest, DeleteSecurityGroupRequest, ListSecurityGroupsRequest, SecurityGroup, SecurityRule,
};

use crate::{
    connect::{Controller, heeded},
    failure::Failure,
    output::{Format, table},
};

#[derive(clap::Subcommand)]
pub(crate) enum SecurityGroupCommand {
    /// Creates a security group or changes its rules; the DPUs of instances that have it then have to confirm it
    Put {
        /// Name of the group
        name: String,
        /// Organization that owns it; not needed with credentials that are bound to one
        #[arg(long, default_value = "", hide_default_value = true)]
        tenant: String,
        /// YAML file: `stateful_egress`, and `rules` with direction, action, protocol, and optionally priority, ipv6,
        /// source, destination, source_ports, destination_ports, id
        #[arg(long)]
        file: PathBuf,
    },
    /// Lists security groups with their rules
    List,
    /// Sets the security group of all interfaces in a VPC, except for instances that have their own
    Attach {
        /// Name of the group
        name: String,
        /// Id or name of the VPC
        #[arg(long)]
        vpc: String,
    },
    /// Removes the security group from a VPC
    Detach {
        /// Id or name of the VPC
        #[arg(long)]
        vpc: String,
    },
    /// Deletes a security group that no VPC or instance uses
    Delete {
        /// Name of the group
        name: String,
    },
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
        SecurityGroupCommand::Put { name, tenant, file } => {
            let group = app::read_security_group(&file).map_err(|error| Failure::Usage(error.to_string()))?;
            let group = SecurityGroup { name, tenant_organization_id: tenant, ..group };
            let group = site.put_security_group(group).await.map(heeded).map_err(failure)?;
            format.answer(&group, |group| list(std::slice::from_ref(group)))
        }
        SecurityGroupCommand::List => {
            let answer =
                site.list_security_groups(ListSecurityGroupsRequest::default()).await.map_err(failure)?.into_inner();
            format.answer(&answer, |answer| list(&answer.groups))
        }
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
        SecurityGroupCommand::Delete { name } => {
            let text = format!("{name} is deleted");
            site.delete_security_group(DeleteSecurityGroupRequest { name }).await.map_err(failure)?;
            done(text)
        }
    }
}

fn list(groups: &[SecurityGroup]) -> String {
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
        ]
    };
    let rows = groups.iter().flat_map(|group| group.rules.iter().map(move |rule| row(group, rule)));
    let head = ["GROUP", "TENANT", "VERSION", "RULE", "WHAT", "FROM", "TO"];
    table(head, rows.collect(), "no security groups with rules")
}
