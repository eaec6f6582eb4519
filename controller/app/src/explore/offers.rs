//! Which credentials each BMC is offered. It gets those of one host only if an address, a lease or its service root
//! shows that it is that host's; otherwise they are a guess, which is rationed.

use std::collections::HashSet;

use bmc::{Access, Class, RootInfo};
use proto::site::{BmcSpec, HostSpec};
use store::ExpectedHost;

use super::{
    listed::{Index, Key},
    logins::{Basis, Candidate, Credentials, guesses},
    pairing::{Explored, Findings},
    visit::Offer,
};

/// The reasons of BMCs that have not been visited.
pub(super) const NOT_LISTED: &str = "it belongs to no expected host";
pub(super) const NOT_NEEDED: &str = "it is a DPU's, and no expected host that needs one was found";

/// The BMCs that have answered and were not visited yet.
fn unvisited(all: &[Explored]) -> impl Iterator<Item = (usize, &Explored, &RootInfo)> {
    all.iter().enumerate().filter_map(|(place, bmc)| {
        let is_waiting = bmc.found.as_ref().is_err_and(|reason| [NOT_LISTED, NOT_NEEDED].contains(&reason.as_str()));
        Some((place, bmc, bmc.root.as_ref().filter(|_| is_waiting)?))
    })
}

fn keys_of(spec: &HostSpec) -> Vec<Key> {
    Key::of_listed(&spec.serial, spec.bmc.as_ref())
}

fn offer(bmc: &Explored, listed: Option<&BmcSpec>, all: Vec<Candidate>, replacement: Option<Credentials>) -> Offer {
    let access = Access {
        url: bmc.url.clone(),
        system_id: listed.map(|listed| listed.system_id.clone()).unwrap_or_default(),
        vendor: listed.and_then(|listed| listed.vendor.parse().ok()),
        ..Access::default()
    };
    let mut seen = HashSet::new();
    let candidates = all.into_iter().filter(|(credentials, _)| seen.insert(credentials.clone())).collect();
    Offer { access, candidates, replacement }
}

/// For the BMCs that are known to be those of expected hosts.
pub(super) fn listed_offers(hosts: &[ExpectedHost], all: &[Explored]) -> Vec<(usize, Offer)> {
    let listed = Index::new(hosts.iter().map(|host| (keys_of(&host.spec), &host.spec)));
    let offers = unvisited(all).filter_map(|(place, bmc, root)| {
        let spec = listed.find(&bmc.keys())?.bmc.as_ref();
        let own = Credentials::of(spec);
        let factory = Credentials::of_factory(root.class)
            .filter(|factory| own.as_ref().is_none_or(|own| own.username == factory.username))
            .map(|factory| (factory, if own.is_some() { Basis::Fallback } else { Basis::Factory }));
        let candidates = own.clone().map(|own| (own, Basis::Listed)).into_iter().chain(factory).collect();
        Some((place, offer(bmc, spec, candidates, own)))
    });
    offers.collect()
}

/// For the BMCs that may be those of the expected hosts to which nothing points.
pub(super) fn guessed_offers(hosts: &[ExpectedHost], all: &[Explored]) -> Vec<(usize, Offer)> {
    let answered = Index::new(all.iter().filter(|bmc| bmc.root.is_some()).map(|bmc| (bmc.keys(), ())));
    let has_address = |spec: &HostSpec| spec.bmc.as_ref().is_some_and(|bmc| !bmc.url.is_empty());
    let specs = hosts.iter().map(|host| &host.spec);
    let open: Vec<&HostSpec> =
        specs.filter(|spec| !has_address(spec) && answered.find(&keys_of(spec)).is_none()).collect();
    let others = unvisited(all).filter(|(_, _, root)| root.class != Class::BlueField && !root.is_closed);
    let offers = others.filter_map(|(place, bmc, root)| {
        // A serial number or MAC address that is known on both sides would have matched.
        let knows_mac = !bmc.macs().is_empty();
        let may_be = |spec: &&HostSpec| {
            let has_mac = spec.bmc.as_ref().is_some_and(|bmc| !bmc.mac.is_empty());
            let is_other = (has_mac && knows_mac) || (root.serial.is_some() && !spec.serial.is_empty());
            !is_other
        };
        let possible: Vec<_> =
            open.iter().copied().filter(may_be).map(|spec| Credentials::of(spec.bmc.as_ref())).collect();
        if possible.is_empty() {
            return None;
        }
        let factory = Credentials::of_factory(root.class).filter(|factory| {
            possible.iter().any(|listed| listed.as_ref().is_none_or(|listed| listed.username == factory.username))
        });
        let mut candidates = guesses(possible.into_iter().flatten());
        candidates.extend(factory.map(|factory| (factory, Basis::Factory)));
        Some((place, offer(bmc, None, candidates, None)))
    });
    offers.collect()
}

/// For the BMCs that may be those of DPUs in the hosts that were found.
pub(super) fn dpu_offers(hosts: &[ExpectedHost], all: &[Explored]) -> Vec<(usize, Offer)> {
    let findings = Findings::of(all);
    let specs = hosts.iter().map(|host| &host.spec);
    let found: Vec<&HostSpec> = specs.filter(|spec| !spec.without_dpus && findings.host_of(spec).is_some()).collect();
    if found.is_empty() {
        return Vec::new();
    }
    let dpus = found.iter().flat_map(|host| host.dpus.iter().map(move |dpu| (*host, dpu)));
    let listed = Index::new(dpus.clone().map(|(host, dpu)| (Key::of_listed("", dpu.bmc.as_ref()), (host, dpu))));
    let given = found.iter().map(|host| host.dpu_bmc.as_ref()).chain(dpus.map(|(_, dpu)| dpu.bmc.as_ref()));
    let given: Vec<Credentials> = given.filter_map(Credentials::of).collect();
    let common = given.first().filter(|first| given.iter().all(|other| other == *first)).cloned();
    let factory = Credentials::of_factory(Class::BlueField).map(|factory| (factory, Basis::Factory));
    // The one password that is listed for all DPUs is likelier than the factory's; any other is less likely.
    let mut usual = Vec::from_iter(common.clone().map(|common| (common, Basis::Guess)));
    usual.extend(factory);
    usual.extend(guesses(given));
    usual.extend(guesses(found.iter().filter_map(|host| Credentials::of(host.bmc.as_ref()))));
    let offers = unvisited(all).filter_map(|(place, bmc, root)| {
        let entry = listed.find(&bmc.keys());
        if entry.is_none() && root.class != Class::BlueField {
            return None;
        }
        let own = entry.and_then(|(host, dpu)| {
            Credentials::of(dpu.bmc.as_ref()).or_else(|| Credentials::of(host.dpu_bmc.as_ref()))
        });
        let mut candidates = Vec::from_iter(own.clone().map(|own| (own, Basis::Listed)));
        if let Some((host, _)) = entry {
            candidates.extend(usual.iter().filter(|(_, basis)| *basis == Basis::Factory).cloned());
            candidates.extend(Credentials::of(host.bmc.as_ref()).map(|of_host| (of_host, Basis::Guess)));
        } else {
            candidates.extend(usual.iter().cloned());
        }
        Some((place, offer(bmc, None, candidates, own.or_else(|| common.clone()))))
    });
    offers.collect()
}
