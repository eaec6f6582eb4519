//! Completes a description without a machine id from the host that it describes, once the site has that. So a delivery
//! sheet can be read again, and a site file can keep its short entries. A BMC that is given no login keeps its own.

use std::{borrow::Cow, collections::HashMap};

use bmc::{Access, Url};
use fleet::{Dpu, HostRecord, MachineAddress, SiteCache, addresses_of};
use proto::site::{BmcSpec, DpuSpec, HostSpec, OobMacs};
use types::MacAddress;

use crate::{
    machine_ids::host_id,
    site_file::{canonical_bmc_url, is_expected},
};

/// A BMC's URL in the form in which it is compared: without scheme and default port.
pub(crate) fn bmc_address(url: &str) -> Option<String> {
    let access = Access { url: canonical_bmc_url(url), ..Access::default() };
    addresses_of(std::iter::empty(), &access).into_iter().find_map(|(_, address)| match address {
        MachineAddress::Bmc(address) => Some(address),
        MachineAddress::Mac(_) => None,
    })
}

/// Whether a listed URL stands for the one at which a BMC was found. One without a port stands for any.
pub(crate) fn is_same_bmc(listed: &str, found: &str) -> bool {
    let host = Url::parse(found).ok().and_then(|url| url.host_str().map(str::to_owned));
    bmc_address(listed).is_some_and(|listed| [bmc_address(found), host].contains(&Some(listed)))
}

/// The descriptions, in which those of expected hosts that the site has are complete. What they leave out is kept.
#[must_use]
pub fn complete_known<'a>(specs: &'a [HostSpec], site: &SiteCache) -> Cow<'a, [HostSpec]> {
    if !specs.iter().any(|spec| is_expected(spec) || bmcs(spec).any(lacks_login)) {
        return Cow::Borrowed(specs);
    }
    let all = site.all();
    let records: Vec<&HostRecord> = all.iter().map(|record| &**record).collect();
    Cow::Owned(complete_from(specs, &records))
}

/// [`complete_known`] for a site that has only these hosts.
pub(super) fn complete_from(specs: &[HostSpec], records: &[&HostRecord]) -> Vec<HostSpec> {
    let mut known: HashMap<String, &HostRecord> = HashMap::new();
    for &record in records {
        let host = &record.host;
        let keys = [host.id.as_str(), &host.name, &host.bmc.mac].map(str::to_owned);
        let more = [host.serial().map(|serial| format!("serial {serial}")), bmc_address(&host.bmc.url)];
        known.extend(keys.into_iter().chain(more.into_iter().flatten()).map(|key| (key, record)));
    }
    known.remove("");
    let complete = |spec: &HostSpec| {
        let whole = match spec.machine_id.as_ref().filter(|_| !is_expected(spec)) {
            Some(id) => known.get(&id.id).map(|record| with_known_logins(spec.clone(), record)),
            None => described_by(spec, &known).map(|record| completed(spec, record)),
        };
        whole.unwrap_or_else(|| spec.clone())
    };
    specs.iter().map(complete).collect()
}

fn bmcs(spec: &HostSpec) -> impl Iterator<Item = &BmcSpec> {
    spec.bmc.iter().chain(spec.dpus.iter().filter_map(|dpu| dpu.bmc.as_ref()))
}

fn lacks_login(bmc: &BmcSpec) -> bool {
    !bmc.url.is_empty() && bmc.username.is_empty() && bmc.password.is_empty()
}

fn with_known_logins(mut spec: HostSpec, record: &HostRecord) -> HostSpec {
    let of_dpus = spec.dpus.iter_mut().filter_map(|given| {
        let known = record.dpu(&given.machine_id.as_ref()?.id.parse().ok()?)?;
        Some((&mut given.bmc, &known.bmc))
    });
    for (given, known) in of_dpus.chain([(&mut spec.bmc, &record.host.bmc)]) {
        if let Some(given) = given.as_mut().filter(|given| lacks_login(given)) {
            (given.username, given.password) = (known.username.clone(), known.password.clone());
        }
    }
    spec
}

/// The complete description of a host.
pub(crate) fn description_of(record: &HostRecord) -> HostSpec {
    completed(&HostSpec::default(), record)
}

/// The host with the same serial number; or the one with the same BMC, unless name or serial number differ.
fn described_by<'a>(spec: &HostSpec, known: &HashMap<String, &'a HostRecord>) -> Option<&'a HostRecord> {
    let get = |key: Option<String>| known.get(&key?).copied();
    let serial = Some(spec.serial.trim().to_ascii_uppercase()).filter(|serial| !serial.is_empty());
    if let Some(serial) = &serial
        && let Some(record) =
            get(Some(format!("serial {serial}"))).or_else(|| get(host_id(serial).ok().map(|id| id.to_string())))
    {
        return Some(record);
    }
    let (bmc, name) = (spec.bmc.as_ref()?, spec.name.trim().to_ascii_lowercase());
    let named = get(Some(name.clone())).filter(|record| is_same_bmc(&bmc.url, &record.host.bmc.url));
    let mac = bmc.mac.parse::<MacAddress>().ok().map(|mac| mac.to_string());
    let record = named.or_else(|| get(mac)).or_else(|| get(bmc_address(&bmc.url)))?;
    let is_other =
        (serial.is_some() && record.host.serial().is_some()) || !(name.is_empty() || name == record.host.name);
    (!is_other).then_some(record)
}

fn given_or(given: &str, known: &str) -> String {
    if given.trim().is_empty() { known } else { given }.to_owned()
}

fn completed(spec: &HostSpec, record: &HostRecord) -> HostSpec {
    let host = &record.host;
    let labels = host.labels.pairs().map(|(key, value)| (key.to_owned(), value.to_owned()));
    let mut dpus: Vec<&Dpu> = record.dpus.iter().collect();
    dpus.sort_by_key(|dpu| dpu.position);
    HostSpec {
        name: given_or(&spec.name, &host.name),
        machine_id: Some((&host.id).into()),
        serial: given_or(&spec.serial, &host.bmc.serial),
        bmc: Some(completed_bmc(spec.bmc.clone().unwrap_or_default(), &host.bmc)),
        dpus: dpus.into_iter().map(|dpu| completed_dpu(spec, dpu)).collect(),
        mac: given_or(&spec.mac, &host.mac),
        oob_macs: spec.oob_macs.clone().or_else(|| host.oob_macs.clone().map(|macs| OobMacs { macs })),
        instance_type: given_or(&spec.instance_type, host.instance_type.as_deref().unwrap_or_default()),
        rack: given_or(&spec.rack, host.rack.as_deref().unwrap_or_default()),
        labels: labels.chain(spec.labels.clone()).collect(),
        ..spec.clone()
    }
}

fn completed_dpu(host: &HostSpec, dpu: &Dpu) -> DpuSpec {
    let serial = &dpu.bmc.serial;
    let given = host.dpus.iter().find(|given| !serial.is_empty() && given.serial.trim().eq_ignore_ascii_case(serial));
    let given = given.cloned().unwrap_or_default();
    // Lists in a sheet's cells need not be in the same order, so addresses stay as they were found.
    // The site file's default login may be for the hosts' user, which the DPU has never accepted.
    let common = host.dpu_bmc.as_ref().filter(|login| login.username.is_empty() || login.username == dpu.bmc.username);
    let logins = [given.bmc.as_ref(), common];
    let login = logins.into_iter().flatten().find(|login| !login.password.is_empty()).cloned().unwrap_or_default();
    let login = BmcSpec { username: login.username, password: login.password, ..BmcSpec::default() };
    DpuSpec {
        machine_id: Some((&dpu.id).into()),
        name: given_or(&given.name, &dpu.name),
        bmc: Some(completed_bmc(login, &dpu.bmc)),
        oob_mac: given_or(&given.oob_mac, &dpu.oob_mac),
        serial: serial.clone(),
    }
}

fn completed_bmc(given: BmcSpec, known: &Access) -> BmcSpec {
    let (username, password) = if given.password.is_empty() {
        (known.username.clone(), known.password.clone())
    } else {
        (given_or(&given.username, &known.username), given.password)
    };
    BmcSpec {
        url: if is_same_bmc(&given.url, &known.url) { known.url.clone() } else { given_or(&given.url, &known.url) },
        username,
        password,
        mac: given_or(&given.mac, &known.mac),
        system_id: given_or(&given.system_id, &known.system_id),
        vendor: given_or(&given.vendor, known.vendor.map_or("", bmc::Class::name)),
        never_lock: given.never_lock || known.never_lock,
    }
}
