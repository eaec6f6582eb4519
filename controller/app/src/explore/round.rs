//! One run of discovery: probes all addresses without credentials, logs in where an expected host may be, and adds the
//! hosts that are complete.

use std::{
    collections::{HashMap, HashSet},
    slice,
    sync::Arc,
    time::Duration,
};

use bmc::{BmcError, Class, DpuMode, Identity, Redfish, RootInfo};
use fleet::{MachineAddress, config::Discovery};
use proto::{
    MachineId,
    site::{BmcSpec, DiscoveredDpu, DiscoveredHost, DiscoveryReport, HostSpec, LeftOverBmc},
};
use store::{ExpectedHost, Store};
use tokio::task::JoinSet;
use tracing::info;
use types::{Timestamp, one_line};

use super::{
    logins::Keyring,
    offers::{NOT_LISTED, NOT_NEEDED, dpu_offers, guessed_offers, listed_offers},
    pairing::{Explored, Findings, Pairing},
    targets::Lease,
    visit::{Found, Offer, Visitor},
};
use crate::{
    inventory::{bmc_address, complete_known},
    ops::{Caller, OpError, Operations},
    site_file::is_expected,
};

/// Addresses that are queried at the same time.
const PARALLEL: usize = 128;
/// Limit for the service root. With [`PARALLEL`], a /22 without any response takes about a minute.
const PROBE_LIMIT: Duration = Duration::from_secs(8);
/// Limit for all requests to one BMC.
const VISIT_LIMIT: Duration = Duration::from_secs(300);
/// How long attempts to log in are remembered.
const ATTEMPTS_KEPT: Duration = Duration::from_secs(30 * 86_400);

/// Is told what a run does, and how many of how many addresses that is done for.
pub type Progress = dyn Fn(&str, usize, usize) + Send + Sync;

pub(super) struct Round<'a> {
    pub(super) ops: &'a Operations,
    pub(super) store: &'a Store,
    pub(super) redfish: &'a Redfish,
    pub(super) settings: &'a Discovery,
    pub(super) caller: &'a Caller,
    pub(super) progress: &'a Progress,
    pub(super) leases: Vec<Lease>,
    /// An operator has asked for it.
    pub(super) is_requested: bool,
}

impl Round<'_> {
    pub(super) async fn run(self, targets: Vec<String>) -> Result<DiscoveryReport, OpError> {
        let hosts = self.settle(&HashMap::new()).await?;
        let mut report = DiscoveryReport::default();
        let mut all = self.probe(&hosts, targets, &mut report).await?;
        let (management, keyring) = (self.ops.management().clone(), Keyring::of(&hosts));
        let visitor = Arc::new(Visitor::new(self.store, self.redfish, management, keyring, self.is_requested).await?);
        let offers = listed_offers(&hosts, &all);
        self.visit("reading listed BMCs", &visitor, offers, &mut all).await?;
        let offers = guessed_offers(&hosts, &all);
        self.visit("reading other BMCs", &visitor, offers, &mut all).await?;
        let offers = dpu_offers(&hosts, &all);
        self.visit("reading DPUs' BMCs", &visitor, offers, &mut all).await?;

        let pairings: Vec<Pairing> = {
            let findings = Findings::of(&all);
            hosts.iter().map(|host| findings.pair(&host.spec, self.settings)).collect()
        };
        let still_listed = self.store.read().await?.expected_hosts().await?;
        let still_listed: HashSet<(String, u64)> = still_listed.iter().map(version_of).collect();
        let (mut reasons, mut taken, mut claimed) = (HashMap::new(), HashSet::new(), HashMap::new());
        for (place, Pairing { bmcs, result }) in pairings.into_iter().enumerate() {
            let Some(host) = hosts.get(place).filter(|host| still_listed.contains(&version_of(host))) else { continue };
            let result = match result {
                Some(Ok(spec)) => self.add(&spec).await,
                Some(Err(reason)) => Err(reason),
                None if self.is_requested && !all.is_empty() => Err(not_found(report.addresses)),
                None => continue,
            };
            match result {
                Ok(added) => {
                    taken.extend(added.dpus.iter().map(|dpu| dpu.bmc_url.clone()).chain([added.bmc_url.clone()]));
                    let reason = |place| Some((place, left_out(all.get(place)?, &added.name)));
                    claimed.extend(bmcs.into_iter().filter_map(reason));
                    report.added.push(added);
                }
                Err(reason) => {
                    let own = format!("{} is not added: {reason}", host.spec.name);
                    claimed.extend(bmcs.into_iter().map(|bmc| (bmc, own.clone())));
                    reasons.insert(version_of(host), one_line(&reason));
                }
            }
        }
        self.settle(&reasons).await?;
        let others = all.iter().enumerate().filter(|(_, bmc)| !taken.contains(&bmc.url));
        report.left_over =
            others.filter_map(|(place, bmc)| left_over(bmc, claimed.remove(&place), &report.added)).collect();
        report.expected = self.ops.expected_hosts(self.caller).await?;
        Ok(report)
    }

    /// Removes the expected hosts that the site has, records the reasons of the others, and returns those.
    async fn settle(&self, reasons: &HashMap<(String, u64), String>) -> Result<Vec<ExpectedHost>, OpError> {
        let listed = self.store.read().await?.expected_hosts().await?;
        let specs: Vec<HostSpec> = listed.iter().map(|host| host.spec.clone()).collect();
        let completed = complete_known(&specs, &*self.store.cached().await?);
        let known: HashSet<(String, u64)> = listed
            .iter()
            .zip(completed.iter())
            .filter(|(_, spec)| !is_expected(spec))
            .map(|(host, _)| version_of(host))
            .collect();
        let (mut tx, mut waiting) = (self.store.write().await?, Vec::new());
        for host in tx.expected_hosts().await? {
            if known.contains(&version_of(&host)) {
                tx.remove_expected_host(&host).await?;
                continue;
            }
            if let Some(reason) = reasons.get(&version_of(&host))
                && *reason != host.reason
            {
                tx.set_expected_reason(&host.spec.name, reason).await?;
            }
            waiting.push(host);
        }
        tx.delete_login_attempts_before(Timestamp::now().before(ATTEMPTS_KEPT)).await?;
        tx.commit().await?;
        Ok(waiting)
    }

    /// Reads the service root at each address that is not the site's already.
    async fn probe(
        &self,
        hosts: &[ExpectedHost],
        targets: Vec<String>,
        report: &mut DiscoveryReport,
    ) -> Result<Vec<Explored>, OpError> {
        let site = self.store.cached().await?;
        let (mut all, mut jobs) = (addresses(hosts, &self.leases, targets), Vec::new());
        report.addresses = u32::try_from(all.len()).unwrap_or(u32::MAX);
        for (place, bmc) in all.iter_mut().enumerate() {
            let address = MachineAddress::Bmc(bmc_address(&bmc.url).unwrap_or_default());
            let mac = bmc.leased_to.map(|mac| MachineAddress::Mac(mac.to_string()));
            if let Some(owner) = [Some(address), mac].iter().flatten().find_map(|it| site.owner_of(it, |_| true)) {
                bmc.found = Err(format!("it is that of {owner}"));
                report.known += 1;
            } else {
                jobs.push((place, probe(self.redfish.clone(), bmc.url.clone())));
            }
        }
        for (place, root) in in_parallel("querying addresses", jobs, self.progress).await? {
            let Some(bmc) = all.get_mut(place) else { continue };
            match root {
                Ok(root) => {
                    let reason = if root.class == Class::BlueField { NOT_NEEDED } else { NOT_LISTED };
                    (bmc.root, bmc.found) = (Some(root), Err(reason.to_owned()));
                }
                Err((reason, has_answered)) => {
                    // It may be a BMC that is starting. It gets a reason, but no login.
                    let unusable = RootInfo { class: Class::Generic, serial: None, mac: None, is_closed: true };
                    (bmc.root, bmc.found) = (has_answered.then_some(unusable), Err(reason));
                    report.silent += u32::from(!has_answered);
                }
            }
        }
        Ok(all)
    }

    async fn visit(
        &self,
        step: &str,
        visitor: &Arc<Visitor>,
        offers: Vec<(usize, Offer)>,
        all: &mut [Explored],
    ) -> Result<(), OpError> {
        let jobs: Vec<_> =
            offers.into_iter().map(|(place, offer)| (place, visit(Arc::clone(visitor), offer))).collect();
        for (place, found) in in_parallel(step, jobs, self.progress).await? {
            if let Some(bmc) = all.get_mut(place) {
                bmc.found = found;
            }
        }
        Ok(())
    }

    async fn add(&self, spec: &HostSpec) -> Result<DiscoveredHost, String> {
        let id_of = |id: Option<&proto::common::MachineId>| id.map(|id| id.id.clone()).unwrap_or_default();
        let url_of = |bmc: Option<&BmcSpec>| bmc.map(|bmc| bmc.url.clone()).unwrap_or_default();
        let machine_id = id_of(spec.machine_id.as_ref());
        let site = self.store.cached().await.map_err(|error| error.to_string())?;
        // A BMC that claims the serial number of a host must not take that host's place.
        if let Some(known) = machine_id.parse::<MachineId>().ok().and_then(|id| site.host(&id)) {
            return Err(format!("its BMC reports serial {}, which is that of host {}", spec.serial, known.host.name));
        }
        self.ops.add_hosts(self.caller, slice::from_ref(spec)).await.map_err(|error| error.to_string())?;
        info!(host = %spec.name, serial = %spec.serial, dpus = spec.dpus.len(), "an expected host was found and added");
        let mut dpus = Vec::new();
        for dpu in &spec.dpus {
            let (machine_id, bmc_url) = (id_of(dpu.machine_id.as_ref()), url_of(dpu.bmc.as_ref()));
            dpus.push(DiscoveredDpu { machine_id, serial: dpu.serial.clone(), bmc_url });
        }
        let bmc_url = url_of(spec.bmc.as_ref());
        Ok(DiscoveredHost { name: spec.name.clone(), machine_id, serial: spec.serial.clone(), bmc_url, dpus })
    }
}

/// What differs once an expected host is changed.
fn version_of(host: &ExpectedHost) -> (String, u64) {
    (host.spec.name.clone(), host.changed_at.micros())
}

fn not_found(addresses: u32) -> String {
    format!(
        "its BMC was not identified at the {addresses} addresses of the last `sitectl host discover`: see the BMCs that \
         were left over, or list its address"
    )
}

/// The listed addresses, those of the leases and the targets, each once.
fn addresses(hosts: &[ExpectedHost], leases: &[Lease], targets: Vec<String>) -> Vec<Explored> {
    let bmcs = hosts.iter().flat_map(|host| host.spec.dpus.iter().map(|dpu| &dpu.bmc).chain([&host.spec.bmc]));
    let listed = bmcs.flatten().map(|bmc| bmc.url.clone());
    let macs: HashMap<_, _> = leases.iter().map(|lease| (bmc_address(&lease.url), lease.mac)).collect();
    // The targets first: `--http` counts for an address that is listed without a scheme.
    let urls = targets.into_iter().chain(listed).chain(leases.iter().map(|lease| lease.url.clone()));
    let (mut seen, mut all) = (HashSet::new(), Vec::new());
    for url in urls {
        let address = bmc_address(&url);
        let leased_to = macs.get(&address).copied();
        if address.is_some() && seen.insert(address) {
            all.push(Explored { url, leased_to, root: None, found: Err(String::new()) });
        }
    }
    all
}

/// The service root; or why there is none, and whether anything has answered.
async fn probe(redfish: Redfish, url: String) -> Result<RootInfo, (String, bool)> {
    match tokio::time::timeout(PROBE_LIMIT, redfish.probe(&url)).await {
        Ok(Ok(root)) => Ok(root),
        Ok(Err(error)) => {
            let is_silent =
                matches!(error, BmcError::Unreachable { .. } | BmcError::Late { .. } | BmcError::BadAddress { .. });
            Err((error.to_string(), !is_silent))
        }
        Err(_) => Err((format!("BMC {url} did not answer within {} s", PROBE_LIMIT.as_secs()), false)),
    }
}

async fn visit(visitor: Arc<Visitor>, offer: Offer) -> Result<Found, String> {
    let found = tokio::time::timeout(VISIT_LIMIT, Box::pin(visitor.visit(offer))).await;
    found.unwrap_or_else(|_| Err(format!("it could not be read within {} s", VISIT_LIMIT.as_secs())))
}

/// The results of numbered jobs, of which [`PARALLEL`] run at a time. They are aborted if this is dropped.
async fn in_parallel<T, F>(step: &str, jobs: Vec<(usize, F)>, progress: &Progress) -> Result<Vec<(usize, T)>, OpError>
where
    T: Send + 'static,
    F: Future<Output = T> + Send + 'static,
{
    let (total, mut waiting) = (jobs.len(), jobs.into_iter());
    let (mut running, mut results) = (JoinSet::new(), Vec::with_capacity(total));
    while results.len() < total {
        progress(step, results.len(), total);
        for (place, job) in waiting.by_ref().take(PARALLEL - running.len()) {
            running.spawn(async move { (place, job.await) });
        }
        let Some(ended) = running.join_next().await else { break };
        results.push(ended.map_err(|error| OpError::Internal(format!("{step}: {error}")))?);
    }
    Ok(results)
}

/// Why a card is no DPU of the host that it is in.
fn left_out(card: &Explored, host: &str) -> String {
    match &card.found {
        Ok(Found { identity: Identity::Dpu(dpu), .. }) if dpu.mode != Some(DpuMode::Nic) => {
            format!("it is declared as not managed, in host {host}")
        }
        _ => format!("it is in NIC mode, in host {host}"),
    }
}

fn left_over(bmc: &Explored, claimed: Option<String>, added: &[DiscoveredHost]) -> Option<LeftOverBmc> {
    let (root, serial) = (bmc.root.as_ref()?, bmc.serials().into_iter().next().unwrap_or_default());
    let has_it = |host: &&DiscoveredHost| host.serial == serial || host.dpus.iter().any(|dpu| dpu.serial == serial);
    let reason = claimed.unwrap_or_else(|| match (&bmc.found, added.iter().find(has_it)) {
        (Err(reason), _) => reason.clone(),
        (Ok(_), Some(host)) => format!("a BMC of host {} has the same serial at another address", host.name),
        (Ok(Found { identity: Identity::Host(_), .. }), None) => NOT_LISTED.to_owned(),
        (Ok(_), None) => "it is a DPU's that is in none of the expected hosts that were found".to_owned(),
    });
    Some(LeftOverBmc { url: bmc.url.clone(), vendor: root.class.name().to_owned(), serial, reason: one_line(&reason) })
}
