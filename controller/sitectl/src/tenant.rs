//! `sitectl tenant`.

use std::collections::{BTreeMap, HashMap};

use proto::tenants::{
    CreateTenantRequest, ListTenantsRequest, ListUsageRequest, Tenant, TenantRef, UpdateTenantRequest, UsageRecord,
};

use crate::{
    arguments::OfTenant,
    connect::{Controller, all_pages, heeded},
    failure::Failure,
    output::{Format, Listing, clock, csv, fields, table},
    terminal::warn,
};

#[derive(clap::Subcommand)]
pub(crate) enum TenantCommand {
    /// Creates a tenant
    #[command(after_help = "Example:\n  sitectl tenant create globex --quota gpu-8=4 --block 10.22.0.0/20")]
    Create {
        /// Its name
        name: String,
        #[command(flatten)]
        grants: Grants,
    },
    /// Changes a tenant's quota or blocks; it keeps the hosts and VPCs that it has
    #[command(after_help = "Example:\n  sitectl tenant update globex --quota gpu-8=6")]
    Update {
        /// Its name
        name: String,
        #[command(flatten)]
        grants: Grants,
        /// Removes its quota, before any --quota is set
        #[arg(long)]
        clear_quota: bool,
        /// Takes a block from it; may be repeated
        #[arg(long = "remove-block", value_name = "CIDR")]
        remove_blocks: Vec<String>,
    },
    /// Lists the tenants with their hosts, GPUs, quotas and blocks
    #[command(after_help = "Example:\n  sitectl tenant list")]
    List,
    /// Shows one tenant
    #[command(after_help = "Example:\n  sitectl tenant show acme")]
    Show {
        /// Its name
        name: String,
    },
    /// Lists for how long tenants have had each host; also as CSV
    #[command(after_help = "Example:\n  sitectl tenant usage --from 2026-11-01 --to 2026-12-01 -o csv")]
    Usage {
        /// A date in UTC, e.g. 2026-11-01, or a time in RFC 3339; the site's beginning by default
        #[arg(long)]
        from: Option<String>,
        /// The end, which is not included; now by default
        #[arg(long)]
        to: Option<String>,
        #[command(flatten)]
        of: OfTenant,
    },
    /// Deletes a tenant that has nothing left but images and keys, with those
    #[command(after_help = "Example:\n  sitectl tenant delete globex")]
    Delete {
        /// Its name
        name: String,
    },
}

#[derive(clap::Args)]
pub(crate) struct Grants {
    /// How many hosts of a type it may have; may be repeated. With any quota, other types are refused
    #[arg(long, value_name = "TYPE=COUNT", value_parser = quota)]
    quota: Vec<(String, u32)>,
    /// A prefix from which its VPCs get theirs; may be repeated
    #[arg(long = "block", value_name = "CIDR")]
    blocks: Vec<String>,
    /// One of `fnn.routing_profiles` in the site file, for its new routed VPCs; an empty one stands for the default
    #[arg(long, value_name = "NAME")]
    routing_profile: Option<String>,
    /// How many public addresses it may have; none by default
    #[arg(long, value_name = "COUNT")]
    public_addresses: Option<u32>,
}

fn quota(text: &str) -> Result<(String, u32), &'static str> {
    let parsed =
        text.rsplit_once('=').and_then(|(name, count)| Some((name.trim().to_owned(), count.trim().parse().ok()?)));
    parsed.ok_or("expected TYPE=COUNT, e.g. gpu-8=4")
}

pub(crate) async fn run(command: TenantCommand, mut controller: Controller, format: Format) -> Result<String, Failure> {
    let (failure, site) = (controller.failure(), &mut controller.site);
    let changed = match command {
        TenantCommand::Create { name, grants } => {
            let request = CreateTenantRequest {
                name,
                quota: HashMap::from_iter(grants.quota),
                blocks: grants.blocks,
                routing_profile: grants.routing_profile.unwrap_or_default(),
                public_address_quota: grants.public_addresses.unwrap_or_default(),
            };
            site.create_tenant(request).await
        }
        TenantCommand::Update { name, grants, clear_quota, remove_blocks } => {
            let request = UpdateTenantRequest {
                tenant: name,
                version: String::new(),
                quota: HashMap::from_iter(grants.quota),
                clear_quota,
                add_blocks: grants.blocks,
                remove_blocks,
                routing_profile: grants.routing_profile,
                public_address_quota: grants.public_addresses,
            };
            site.update_tenant(request).await
        }
        TenantCommand::List => {
            let answer = site.list_tenants(ListTenantsRequest::default()).await.map_err(failure)?.into_inner();
            return format.list(&answer, list(&answer.tenants));
        }
        TenantCommand::Show { name } => {
            let tenant = site.get_tenant(TenantRef { tenant: name, ..Default::default() }).await.map_err(failure)?;
            return format.answer(tenant.get_ref(), show);
        }
        TenantCommand::Usage { from, to, of } => {
            let [from, to] = [from, to].map(Option::unwrap_or_default);
            let period = ListUsageRequest { from, to, tenant: of.tenant, ..Default::default() };
            let pages = all_pages(async |page_token| {
                let page = site.list_usage(ListUsageRequest { page_token, ..period.clone() }).await?.into_inner();
                Ok((page.records, page.next_page_token))
            });
            return usage(&pages.await.map_err(failure)?, format);
        }
        TenantCommand::Delete { name } => {
            site.delete_tenant(TenantRef { tenant: name.clone(), ..Default::default() }).await.map_err(failure)?;
            return format.answer(&serde_json::json!({}), |_| format!("{name} is deleted"));
        }
    };
    let tenant = changed.map(heeded).map_err(&failure)?;
    let types = site.list_instance_types(TenantRef::default()).await.map_err(failure)?.into_inner().types;
    for name in tenant.quota.keys().filter(|name| types.iter().all(|one| one.name != **name)) {
        warn(&format!("the quota is set, but no host has the type `{name}`; see `sitectl instance types`"));
    }
    format.answer(&tenant, |tenant| list(std::slice::from_ref(tenant)).table())
}

/// Writes numbers of hosts by their type.
fn counts(all: &HashMap<String, u32>, none: &str) -> String {
    let counts = Vec::from_iter(BTreeMap::from_iter(all).iter().map(|(name, count)| format!("{name}={count}")));
    if counts.is_empty() { none.to_owned() } else { counts.join(" ") }
}

fn show(tenant: &Tenant) -> String {
    fields(&[
        ("tenant", tenant.name.clone()),
        ("created", clock(&tenant.created_at)),
        ("hosts", counts(&tenant.hosts, "0")),
        ("being released", counts(&tenant.releasing, "")),
        ("GPUs", tenant.gpus.to_string()),
        ("quota", counts(&tenant.quota, "unlimited")),
        ("public address quota", tenant.public_address_quota.to_string()),
        ("blocks", tenant.blocks.join(" ")),
        ("routing profile", tenant.routing_profile.clone()),
    ])
}

fn list(tenants: &[Tenant]) -> Listing {
    let row = |one: &Tenant| {
        let mut quota = counts(&one.quota, "unlimited");
        if one.public_address_quota > 0 {
            quota = format!("{quota}; public addresses: {}", one.public_address_quota);
        }
        [one.name.clone(), counts(&one.hosts, "0"), one.gpus.to_string(), quota, one.blocks.join(" ")]
    };
    Listing::new(["TENANT", "HOSTS", "GPUS", "QUOTA", "BLOCKS"], tenants.iter().map(row).collect(), "no tenants")
}

fn usage(records: &[UsageRecord], format: Format) -> Result<String, Failure> {
    let row = |one: &UsageRecord, time: fn(&str) -> String, length: fn(u64) -> String| {
        let [from, to, first_ready] = [&one.created_at, &one.released_at, &one.first_ready_at]
            .map(|at| if at.is_empty() { String::new() } else { time(at) });
        [
            one.tenant.clone(),
            one.name.clone(),
            one.r#type.clone(),
            one.gpus.to_string(),
            from,
            to,
            length(one.seconds),
            one.instance_id.clone(),
            first_ready,
            one.reserved_hosts.to_string(),
            length(one.reserved_seconds),
        ]
    };
    if format == Format::Csv {
        let header = [
            "tenant",
            "name",
            "type",
            "gpus",
            "created_at",
            "released_at",
            "seconds",
            "instance_id",
            "first_ready_at",
            "reserved_hosts",
            "reserved_seconds",
        ];
        let rows = records.iter().map(|one| row(one, str::to_owned, |seconds| seconds.to_string()));
        return csv(std::iter::once(header.map(str::to_owned)).chain(rows).map(Vec::from));
    }
    let hours = |seconds| format!("{:.2}", std::time::Duration::from_secs(seconds).as_secs_f64() / 3_600.0);
    let headers = [
        "TENANT",
        "NAME",
        "TYPE",
        "GPUS",
        "CREATED",
        "RELEASED",
        "HOURS",
        "ID",
        "FIRST READY",
        "RESERVED HOSTS",
        "RESERVED HOURS",
    ];
    format.answer(&records, |_| table(headers, records.iter().map(|one| row(one, clock, hours)).collect(), "no usage"))
}
