//! Stores descriptions without a machine id as expected hosts.

use std::collections::{HashMap, HashSet};

use bmc::Access;
use fleet::{NewHost, SiteCache};
use proto::{
    MachineId,
    site::{BmcSpec, HostSpec},
};
use store::{Added, Author, ExpectedHost, Store, StoreError};
use types::Timestamp;

use super::{completion::bmc_address, shared_addresses::refuse_shared};
use crate::{change::ChangeContext, site_file::is_expected};

/// The expected hosts among checked descriptions, by their provisional ids.
pub struct ExpectedEntries(HashMap<MachineId, HostSpec>);

impl ExpectedEntries {
    /// `entries` are the result of [`crate::site_file::check_entries`] for `specs`.
    #[must_use]
    pub fn of(specs: &[HostSpec], entries: &[NewHost]) -> Self {
        let expected = specs.iter().zip(entries).filter(|(spec, _)| is_expected(spec));
        Self(expected.map(|(spec, entry)| (entry.id.clone(), normalised(spec, entry))).collect())
    }

    /// Splits entries into hosts and expected hosts.
    ///
    /// # Errors
    /// If an expected host has a name or an address of a machine of the site.
    pub fn split(
        mut self,
        entries: Vec<NewHost>,
        site: &SiteCache,
    ) -> Result<(Vec<NewHost>, Vec<HostSpec>), StoreError> {
        let (expected, hosts): (Vec<_>, Vec<_>) = entries.into_iter().partition(|entry| self.0.contains_key(&entry.id));
        refuse_shared(site, &Vec::from_iter(&expected))?;
        if let Some(entry) = expected.iter().find(|entry| site.has_name(&entry.name)) {
            return Err(StoreError::Taken { what: "host name", id: entry.name.clone() });
        }
        Ok((hosts, expected.iter().filter_map(|entry| self.0.remove(&entry.id)).collect()))
    }
}

/// The description with its values in the spelling in which they are compared.
pub(super) fn normalised(spec: &HostSpec, entry: &NewHost) -> HostSpec {
    let bmc = |given: Option<&BmcSpec>, checked: &Access| {
        Some(BmcSpec { url: checked.url.clone(), mac: checked.mac.clone(), ..given.cloned().unwrap_or_default() })
    };
    let mut spec = spec.clone();
    (spec.name, spec.serial, spec.mac) = (entry.name.clone(), entry.bmc.serial.clone(), entry.mac.clone());
    spec.bmc = bmc(spec.bmc.as_ref(), &entry.bmc);
    // Nothing else of it is checked or used.
    spec.dpu_bmc = spec.dpu_bmc.take().map(|BmcSpec { username, password, .. }| BmcSpec {
        username,
        password,
        ..BmcSpec::default()
    });
    for (dpu, checked) in spec.dpus.iter_mut().zip(&entry.dpus) {
        (dpu.serial, dpu.bmc) = (checked.bmc.serial.clone(), bmc(dpu.bmc.as_ref(), &checked.bmc));
    }
    spec
}

/// The addresses of an expected host's BMC, in words.
fn addresses(spec: &HostSpec) -> Vec<String> {
    let Some(bmc) = &spec.bmc else { return Vec::new() };
    let mac = (!bmc.mac.is_empty()).then(|| format!("MAC address `{}`", bmc.mac));
    mac.into_iter().chain(bmc_address(&bmc.url).map(|address| format!("BMC address `{address}`"))).collect()
}

/// What storing `specs` does with each, and the stored hosts that they replace: those with their name or serial number.
fn compare<'a>(
    stored: &'a [ExpectedHost],
    specs: &[HostSpec],
) -> Result<(Vec<Added>, Vec<&'a ExpectedHost>), StoreError> {
    let by_name: HashMap<&str, &HostSpec> = specs.iter().map(|spec| (spec.name.as_str(), spec)).collect();
    let serials: HashSet<&str> = specs.iter().map(|spec| spec.serial.as_str()).filter(|it| !it.is_empty()).collect();
    let owners: HashMap<String, &str> = specs
        .iter()
        .flat_map(|spec| addresses(spec).into_iter().map(|address| (address, spec.name.as_str())))
        .collect();
    let (mut same, mut replaced) = (HashSet::new(), Vec::new());
    for host in stored {
        let (spec, name) = (&host.spec, host.spec.name.as_str());
        if by_name.get(name) == Some(&spec) {
            same.insert(name);
        } else if by_name.contains_key(name) || serials.contains(spec.serial.as_str()) {
            replaced.push(host);
        } else if let Some((address, machine)) = addresses(spec).iter().find_map(|own| owners.get_key_value(own)) {
            let owner = format!("the expected host {name}");
            return Err(StoreError::Shared { address: address.clone(), machine: (*machine).to_owned(), owner });
        }
    }
    let names: HashSet<&str> = replaced.iter().map(|host| host.spec.name.as_str()).collect();
    let serials: HashSet<&str> =
        replaced.iter().map(|host| host.spec.serial.as_str()).filter(|it| !it.is_empty()).collect();
    let change = |spec: &HostSpec| match spec.name.as_str() {
        name if same.contains(name) => Added::Unchanged,
        name if names.contains(name) || serials.contains(spec.serial.as_str()) => Added::Changed,
        _ => Added::New,
    };
    Ok((specs.iter().map(change).collect(), replaced))
}

/// What [`expect_hosts`] would do with each description.
///
/// # Errors
/// The same.
pub async fn plan_expected(store: &Store, specs: &[HostSpec]) -> Result<Vec<Added>, StoreError> {
    if specs.is_empty() {
        return Ok(Vec::new());
    }
    let stored = store.read().await?.expected_hosts().await?;
    Ok(compare(&stored, specs)?.0)
}

/// Stores expected hosts from [`ExpectedEntries::split`], all or none, and returns what it did with each.
///
/// # Errors
/// If another expected host has the address of one's BMC, or the database fails.
pub async fn expect_hosts(
    store: &Store,
    author: Option<&Author>,
    specs: &[HostSpec],
) -> Result<Vec<Added>, StoreError> {
    expect_hosts_in(ChangeContext::new(store, author), specs).await
}

/// [`expect_hosts`] in one change, unless all are stored as described.
pub(crate) async fn expect_hosts_in(
    changes: ChangeContext<'_, '_>,
    specs: &[HostSpec],
) -> Result<Vec<Added>, StoreError> {
    let plan = plan_expected(changes.store, specs).await?;
    if plan.iter().all(|change| *change == Added::Unchanged) {
        return Ok(plan);
    }
    let mut tx = changes.begin().await?;
    let stored = tx.expected_hosts().await?;
    let (plan, replaced) = compare(&stored, specs)?;
    for host in replaced {
        tx.remove_expected_host(host).await?;
    }
    for (spec, change) in specs.iter().zip(&plan) {
        if *change != Added::Unchanged {
            let reason = first_reason(spec).to_owned();
            tx.add_expected_host(&ExpectedHost { spec: spec.clone(), changed_at: Timestamp::now(), reason }).await?;
        }
    }
    let count = |wanted: Added| plan.iter().filter(|change| **change == wanted).count();
    tx.describe(format!("listed expected hosts: {} new, {} known", count(Added::New), count(Added::Changed)));
    tx.commit().await?;
    Ok(plan)
}

fn first_reason(spec: &HostSpec) -> &'static str {
    if spec.bmc.as_ref().is_some_and(|bmc| !bmc.url.is_empty()) {
        "its BMC has not been queried yet"
    } else {
        "its BMC has no known address: it needs a lease of the management DHCP, or `sitectl host discover PREFIX`"
    }
}
