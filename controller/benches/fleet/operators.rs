//! Operators as the controller sees them: they list the site, try rules on it, and change what many hosts share.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use proto::{
    forge::{ManagedHostNetworkStatusRequest, forge_client::ForgeClient},
    site::{
        ApplyRulesRequest, ListAddressesRequest, ListDpusRequest, ListHostsRequest, ListPoolsRequest, RuleFile,
        SecurityGroup, site_client::SiteClient,
    },
};
use tonic::transport::Endpoint;

use super::{
    daemon::{Daemon, PACK},
    site::{GROUP, TENANT},
    table::Figures,
};

/// Measures the lists of all hosts and of all DPUs' reports.
pub(crate) async fn list(endpoint: &Endpoint, hosts: usize, figures: &mut Figures) -> Result<()> {
    let channel = endpoint.connect().await?;
    let mut client = SiteClient::new(channel.clone());
    let (began, mut listed) = (Instant::now(), 0);
    let mut request = ListHostsRequest { page_size: 1_000, ..ListHostsRequest::default() };
    loop {
        let page = client.list_hosts(request.clone()).await?.into_inner();
        if listed == 0 {
            figures.add("host list: first page", "ms", began.elapsed().as_secs_f64() * 1e3);
        }
        listed += page.hosts.len();
        request.page_token = page.next_page_token;
        if request.page_token.is_empty() {
            break;
        }
    }
    ensure!(listed == hosts, "{listed} of {hosts} hosts were listed");
    figures.add("host list: all", "s", began.elapsed().as_secs_f64());
    let (began, mut listed) = (Instant::now(), 0);
    let mut request = ListDpusRequest { page_size: 1_000, ..ListDpusRequest::default() };
    while listed == 0 || !request.page_token.is_empty() {
        let page = client.list_dpus(request.clone()).await?.into_inner();
        ensure!(!page.dpus.is_empty(), "a page has no DPUs");
        (listed, request.page_token) = (listed + page.dpus.len(), page.next_page_token);
    }
    ensure!(listed == 2 * hosts, "{listed} DPUs were listed");
    figures.add("all DPUs' statuses", "s", began.elapsed().as_secs_f64());
    let (began, mut client) = (Instant::now(), client.max_decoding_message_size(usize::MAX));
    let addresses = client.list_addresses(ListAddressesRequest {}).await?.into_inner().addresses;
    figures.add("all addresses", "s", began.elapsed().as_secs_f64());
    ensure!(addresses.len() >= 4 * hosts, "{} addresses were listed", addresses.len());
    let began = Instant::now();
    client.list_pools(ListPoolsRequest::default()).await?;
    figures.add("all pools", "s", began.elapsed().as_secs_f64());
    let (began, mut client) = (Instant::now(), ForgeClient::new(channel).max_decoding_message_size(usize::MAX));
    let all =
        client.get_all_managed_host_network_status(ManagedHostNetworkStatusRequest::default()).await?.into_inner().all;
    figures.add("all DPUs' whole reports in one message", "s", began.elapsed().as_secs_f64());
    ensure!(all.len() == 2 * hosts, "{} statuses were listed", all.len());
    Ok(())
}

/// Measures the first load of each page of the web UI. `/fleet` counts all hosts, also for the two after it.
pub(crate) fn open_pages(daemon: &Daemon, figures: &mut Figures) -> Result<()> {
    for path in ["/fleet", "/attention", "/racks", "/hosts", "/hosts/host-1", "/dpus", "/instances", "/vpcs", "/work"] {
        let began = Instant::now();
        daemon.page(path)?;
        figures.add(&format!("web UI: {path}"), "ms", began.elapsed().as_secs_f64() * 1e3);
    }
    Ok(())
}

fn shipped_rules() -> Result<Vec<RuleFile>> {
    let files = controller::read_pack_dir(PACK.as_ref())?.into_iter();
    Ok(files.map(|file| RuleFile { path: file.path, text: file.text }).collect())
}

/// Seconds for `rules apply --dry-run` with the shipped rules.
pub(crate) async fn try_rules(endpoint: &Endpoint, hosts: usize) -> Result<f64> {
    let files = shipped_rules()?;
    let (mut client, began) = (SiteClient::new(endpoint.connect().await?), Instant::now());
    let verdict = client
        .apply_rules(ApplyRulesRequest { files, dry_run: true, force: false, onto: String::new() })
        .await?
        .into_inner();
    ensure!(verdict.hosts_evaluated as usize == hosts, "the rules were not tried on all hosts: {verdict:?}");
    Ok(began.elapsed().as_secs_f64())
}

/// Activates the shipped rules with other words in a state that no host is in.
pub(crate) async fn change_one_state(endpoint: &Endpoint) -> Result<()> {
    let mut files = shipped_rules()?;
    files.retain(|file| !file.path.starts_with("tests/"));
    for file in files.iter_mut().filter(|file| file.path == "validation.rhai") {
        file.text = file.text.replacen(".wait(\"", ".wait(\"Now: ", 1);
    }
    let request = ApplyRulesRequest { files, ..ApplyRulesRequest::default() };
    let verdict = SiteClient::new(endpoint.connect().await?).apply_rules(request).await?.into_inner();
    ensure!(verdict.applied, "the rules were not activated: {verdict:?}");
    Ok(())
}

/// Seconds for a change of the group that all instances have: until it is answered, and until each has a new version.
pub(crate) async fn change_group(daemon: &Daemon) -> Result<[f64; 2]> {
    let (name, tenant_organization_id) = (GROUP.to_owned(), TENANT.to_owned());
    let group = SecurityGroup { name, tenant_organization_id, stateful_egress: true, ..SecurityGroup::default() };
    let (mut client, began) = (SiteClient::new(daemon.endpoint()?.connect().await?), Instant::now());
    client.put_security_group(group).await?;
    let answered = began.elapsed();
    daemon.until_none_every(&["instance_renewals_due"], Duration::from_millis(500)).await?;
    Ok([answered, began.elapsed()].map(|time| time.as_secs_f64()))
}
