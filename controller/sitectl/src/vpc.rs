//! `sitectl vpc`.

use std::collections::BTreeMap;

use proto::site::{
    CreateVpcRequest, DeleteVpcRequest, ListVpcsRequest, ListVpcsResponse, PeerVpcsRequest, SetVpcSourceCheckRequest,
    UpdateVpcRequest, Vpc, VpcRef,
};

use crate::{
    connect::{Controller, heeded},
    failure::Failure,
    filter::{TenantFilter, label},
    output::{Format, Listing},
    owned::{Named, Owned, deleted},
};

#[derive(clap::Subcommand)]
pub(crate) enum VpcCommand {
    /// Creates a VPC with the prefixes its instances take addresses from
    #[command(after_help = "Example:\n  sitectl vpc create green --tenant acme --prefix 10.20.8.0/24")]
    Create {
        /// Name of the VPC
        name: String,
        /// Tenant that owns it; not needed with credentials that are bound to one
        #[arg(long, default_value = "", hide_default_value = true)]
        tenant: String,
        /// Prefix in CIDR notation; may be repeated; an IPv6 prefix right after an IPv4 prefix shares its segment.
        /// Without one, it gets a /24 from the tenant's blocks
        #[arg(long = "prefix", value_name = "CIDR")]
        prefixes: Vec<String>,
        /// How its traffic is separated: `etv` or `fnn`
        #[arg(long, default_value = "")]
        virtualization: String,
        /// For a routed VPC: one of `fnn.routing_profiles` in the site file
        #[arg(long, default_value = "")]
        routing_profile: String,
        /// Lets its hosts send from any address, as routers do
        #[arg(long)]
        no_source_check: bool,
        #[command(flatten)]
        dns: Dns,
        /// A label; may be repeated
        #[arg(long = "label", value_name = "KEY=VALUE", value_parser = label)]
        labels: Vec<(String, String)>,
    },
    /// Changes a VPC's name servers, domain, labels or source check, or adds prefixes
    #[command(group(clap::ArgGroup::new("change").required(true).multiple(true)
        .args(["nameservers", "domain", "clear_nameservers", "add_prefixes", "source_check", "labels", "remove_labels"])))]
    #[command(after_help = "Example:\n  sitectl vpc update blue --nameserver 10.20.0.53 --domain acme.example")]
    Update {
        #[command(flatten)]
        vpc: Named,
        #[command(flatten)]
        dns: Dns,
        /// Returns to the site's name servers
        #[arg(long, conflicts_with = "nameservers")]
        clear_nameservers: bool,
        /// A further prefix for its instances; may be repeated
        #[arg(long = "add-prefix", value_name = "CIDR")]
        add_prefixes: Vec<String>,
        /// Checks source addresses (anti-spoofing); `off` lets its hosts send from any address, as routers do
        #[arg(long, value_name = "on|off")]
        source_check: Option<types::Truth>,
        /// Sets a label; may be repeated
        #[arg(long = "label", value_name = "KEY=VALUE", value_parser = label)]
        labels: Vec<(String, String)>,
        /// Removes a label; may be repeated
        #[arg(long = "remove-label", value_name = "KEY")]
        remove_labels: Vec<String>,
    },
    /// Shows one VPC with its name servers, domain and labels
    #[command(after_help = "Example:\n  sitectl vpc show blue")]
    Show(Named),
    /// Lists VPCs with their VNI and prefixes
    #[command(after_help = "Example:\n  sitectl vpc list --tenant acme")]
    List(TenantFilter),
    /// Peers two VPCs, so that their hosts can reach each other
    #[command(after_help = "Example:\n  sitectl vpc peer blue green")]
    Peer {
        /// Id or name
        vpc: String,
        /// Id or name of the peer VPC
        peer: String,
        /// Ends the peering instead
        #[arg(long)]
        end: bool,
    },
    /// Turns source address checks (anti-spoofing) of a VPC on or off
    #[command(hide = true)]
    SourceCheck {
        /// Id or name
        vpc: String,
        /// `off` lets them send from any address, as routers do
        #[arg(value_name = "on|off")]
        state: types::Truth,
    },
    /// Deletes a VPC whose instances are deleted, or are being deleted
    #[command(after_help = "Example:\n  sitectl vpc delete green")]
    Delete(Named),
}

#[derive(clap::Args)]
pub(crate) struct Dns {
    /// A name server that its hosts get in place of the site's; up to three
    #[arg(long = "nameserver", value_name = "ADDRESS")]
    nameservers: Vec<String>,
    /// Ends the names of its hosts; an empty one stands for the site's
    #[arg(long)]
    domain: Option<String>,
}

impl Owned for Vpc {
    const KIND: &'static str = "VPC";

    fn name(&self) -> &str {
        &self.name
    }

    fn tenant(&self) -> &str {
        &self.tenant_organization_id
    }

    fn id(&self) -> Option<&str> {
        Some(&self.id)
    }
}

pub(crate) async fn run(command: VpcCommand, mut controller: Controller, format: Format) -> Result<String, Failure> {
    let failure = controller.failure();
    let site = &mut controller.site;
    match command {
        VpcCommand::Create {
            name,
            tenant,
            prefixes,
            virtualization,
            routing_profile,
            no_source_check,
            dns,
            labels,
        } => {
            let request = CreateVpcRequest {
                name,
                tenant_organization_id: tenant,
                prefixes,
                virtualization,
                routing_profile,
                no_source_check,
                nameservers: dns.nameservers,
                domain: dns.domain.unwrap_or_default(),
                labels: labels.into_iter().collect(),
            };
            let vpc = site.create_vpc(request).await.map(heeded).map_err(failure)?;
            format.answer(&vpc, |vpc| list(std::slice::from_ref(vpc)).table())
        }
        VpcCommand::Update { vpc, dns, clear_nameservers, add_prefixes, source_check, labels, remove_labels } => {
            let vpc = reference(&mut controller, vpc).await?;
            let site = &mut controller.site;
            let changes = UpdateVpcRequest {
                vpc: String::new(),
                nameservers: dns.nameservers,
                clear_nameservers,
                domain: dns.domain,
                add_prefixes,
                labels: labels.into_iter().collect(),
                remove_labels,
            };
            if changes != UpdateVpcRequest::default() {
                site.update_vpc(UpdateVpcRequest { vpc: vpc.clone(), ..changes }).await.map_err(&failure)?;
            }
            if let Some(types::Truth(source_check)) = source_check {
                let request = SetVpcSourceCheckRequest { vpc: vpc.clone(), source_check };
                site.set_vpc_source_check(request).await.map_err(&failure)?;
            }
            format.answer(site.get_vpc(VpcRef { vpc }).await.map_err(failure)?.get_ref(), show)
        }
        VpcCommand::Show(named) => {
            let vpc = reference(&mut controller, named).await?;
            format.answer(controller.site.get_vpc(VpcRef { vpc }).await.map_err(failure)?.get_ref(), show)
        }
        VpcCommand::List(filter) => {
            let mut vpcs = all(&mut controller).await?;
            vpcs.retain(|vpc| filter.admits(vpc.tenant()));
            let listing = list(&vpcs);
            format.list(&ListVpcsResponse { vpcs, ..Default::default() }, listing)
        }
        VpcCommand::Peer { vpc, peer, end } => {
            let said = if end { "are no longer peered" } else { "are peered" };
            let text = format!("{vpc} and {peer} {said}; this takes effect once the DPUs have applied it");
            site.peer_vpcs(PeerVpcsRequest { vpc, peer, end }).await.map_err(failure)?;
            format.answer(&serde_json::json!({}), |_| text)
        }
        VpcCommand::SourceCheck { vpc, state: types::Truth(source_check) } => {
            let state = if source_check { "on" } else { "off" };
            let text = format!("the source check of {vpc} is {state}; this takes effect once the DPUs have applied it");
            let request = SetVpcSourceCheckRequest { vpc, source_check };
            site.set_vpc_source_check(request).await.map_err(failure)?;
            format.answer(&serde_json::json!({}), |_| text)
        }
        VpcCommand::Delete(named) => {
            let name = named.name.clone();
            let vpc = reference(&mut controller, named).await?;
            controller.site.delete_vpc(DeleteVpcRequest { vpc: vpc.clone() }).await.map_err(failure)?;
            let is_left = controller.site.get_vpc(VpcRef { vpc }).await.is_ok();
            format.answer(&serde_json::json!({}), |_| deleted(&name, is_left))
        }
    }
}

pub(crate) async fn all(controller: &mut Controller) -> Result<Vec<Vpc>, Failure> {
    let answer = controller.site.list_vpcs(ListVpcsRequest::default()).await;
    Ok(answer.map_err(controller.failure())?.into_inner().vpcs)
}

/// Returns the name or id by which the controller finds a VPC.
pub(crate) async fn reference(controller: &mut Controller, named: Named) -> Result<String, Failure> {
    if named.of.tenant.is_empty() {
        return Ok(named.name);
    }
    Ok(named.find(all(controller).await?)?.id)
}

fn show(vpc: &Vpc) -> String {
    let or_of_site = |own: &str| if own.is_empty() { "the site's" } else { own }.to_owned();
    let mut lines = vec![
        list(std::slice::from_ref(vpc)).table().trim_end().to_owned(),
        format!("name servers: {}", or_of_site(&vpc.nameservers.join(" "))),
        format!("domain: {}", or_of_site(&vpc.domain)),
    ];
    if !vpc.labels.is_empty() {
        let labels = BTreeMap::from_iter(&vpc.labels).into_iter().map(|(key, value)| format!("{key}={value}"));
        lines.push(format!("labels: {}", Vec::from_iter(labels).join(",")));
    }
    let without = vpc.instances_without_nameservers;
    if without > 0 {
        lines.push(format!(
            "instances that keep the site's name servers until their DPUs have a newer agent: {without}"
        ));
    }
    lines.join("\n")
}

fn list(vpcs: &[Vpc]) -> Listing {
    let row = |vpc: &Vpc| {
        let nets = vpc.prefixes.iter().flat_map(|prefix| [prefix.prefix.as_str(), prefix.ipv6_prefix.as_str()]);
        let prefixes = nets.filter(|net| !net.is_empty()).collect::<Vec<_>>().join(" ");
        [
            vpc.name.clone(),
            vpc.tenant_organization_id.clone(),
            vpc.vni.to_string(),
            vpc.virtualization.clone(),
            vpc.routing_profile.clone(),
            prefixes,
            peers(vpc),
            vpc.id.clone(),
            if vpc.source_check { "on" } else { "off" }.to_owned(),
            vpc.state.clone(),
        ]
    };
    Listing::new(
        ["VPC", "TENANT", "VNI", "VIRTUALIZATION", "PROFILE", "PREFIXES", "PEERS", "ID", "SOURCE-CHECK", "STATE"],
        vpcs.iter().map(row).collect(),
        "no VPCs",
    )
}

/// Names a VPC's peers. One of another tenant has its id and its prefixes in place of a name.
fn peers(vpc: &proto::site::Vpc) -> String {
    let mut peers = vpc.peers.clone();
    peers.extend(vpc.foreign_peers.iter().map(|peer| format!("{}({})", peer.id, peer.prefixes.join(","))));
    peers.join(" ")
}
