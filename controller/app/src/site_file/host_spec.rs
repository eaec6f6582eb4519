//! Descriptions of hosts, from the site file or an operator, checked as a whole.

use std::{collections::HashMap, fmt};

use bmc::Access as Bmc;
use fleet::{DPU_MAC, HOST_MAC, Labels, MachineAddress, NewDpu, NewHost, OOB_MACS, addresses_of};
use proto::{MachineId, MachineKind, common, site};
use rules::StatePath;
use types::{HostName, MacAddress};

use super::bmc_url;
use crate::machine_ids::{dpu_id, host_id};

/// What is wrong with one field of a host's description.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SpecFault {
    /// Field, e.g. `hosts[2].dpus[0].machine_id`.
    pub field: String,
    /// What is wrong with it.
    pub fault: String,
    /// Field of another machine with the same address.
    pub other: Option<String>,
}

impl fmt::Display for SpecFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.field, self.fault)?;
        self.other.as_ref().map_or(Ok(()), |other| write!(f, " is that of {other}, too"))
    }
}

/// Maximum number of DPUs of a host.
const MAX_DPUS: usize = 16;

/// Checks host descriptions together: ids and names must be valid and unique. A host without a state starts in
/// `initial`. Expected hosts are checked, too, but not returned.
///
/// # Errors
/// All errors.
pub fn check_hosts(specs: &[site::HostSpec], initial: &StatePath) -> Result<Vec<NewHost>, Vec<SpecFault>> {
    let entries = check_entries(specs, initial)?.into_iter().zip(specs);
    Ok(entries.filter(|(_, spec)| !is_expected(spec)).map(|(host, _)| host).collect())
}

/// Whether a description lacks a machine id, so that its host has to be found before it is added.
#[must_use]
pub fn is_expected(spec: &site::HostSpec) -> bool {
    is_missing(spec.machine_id.as_ref())
}

fn is_missing(id: Option<&common::MachineId>) -> bool {
    id.is_none_or(|id| id.id.is_empty())
}

/// What a machine can be found by: its serial number, or else an address of its BMC.
fn clue<'a>(serial: &'a str, bmc: Option<&'a site::BmcSpec>) -> Option<&'a str> {
    let addresses = bmc.into_iter().flat_map(|bmc| [bmc.mac.as_str(), bmc.url.as_str()]);
    std::iter::once(serial).chain(addresses).map(str::trim).find(|text| !text.is_empty())
}

/// The name of an expected host that was given none.
fn default_name(spec: &site::HostSpec) -> String {
    let bmc = spec.bmc.clone().unwrap_or_default();
    let text = match (spec.serial.trim(), bmc.mac.parse::<MacAddress>()) {
        ("", Ok(mac)) => format!("host-{}", mac.to_string().replace(':', "")),
        // A URL with a user is refused, and must not show in the name either.
        ("", Err(_)) => format!("host-{}", bmc_url::canonical(&bmc.url).rsplit(['/', '@']).next().unwrap_or_default()),
        (serial, _) => serial.to_owned(),
    };
    let words = text.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    words.collect::<Vec<_>>().join("-")
}

/// [`check_hosts`] with one result for each description. Expected hosts and their DPUs get provisional ids.
///
/// # Errors
/// All errors.
pub fn check_entries(specs: &[site::HostSpec], initial: &StatePath) -> Result<Vec<NewHost>, Vec<SpecFault>> {
    let mut check = Check::default();
    let mut hosts = Vec::with_capacity(specs.len());
    for (place, spec) in specs.iter().enumerate() {
        let at = format!("hosts[{place}]");
        let found_by = clue(&spec.serial, spec.bmc.as_ref()).filter(|_| is_expected(spec));
        let name = if spec.name.is_empty() && found_by.is_some() { default_name(spec) } else { spec.name.clone() };
        let name = check.name(&at, &name);
        let id = match found_by {
            Some(clue) => host_id(clue).ok(),
            None => check.machine_id(&at, spec.machine_id.as_ref(), MachineKind::Host),
        };
        let mac = check.mac(&format!("{at}.mac"), &spec.mac);
        let bmc = Bmc { serial: check.serial(&at, &spec.serial), ..check.bmc(&format!("{at}.bmc"), spec.bmc.as_ref()) };
        let oob_macs = spec.oob_macs.as_ref().map(|oob| {
            let field = format!("{at}.{OOB_MACS}");
            oob.macs.iter().map(|mac| check.mac(&field, mac)).collect::<Vec<_>>()
        });
        let ports = oob_macs.iter().flatten().map(|mac| (OOB_MACS, mac.as_str()));
        check.addresses(&at, [(HOST_MAC, mac.as_str())].into_iter().chain(ports), &bmc);
        if spec.dpus.len() > MAX_DPUS {
            check.fault(format!("{at}.dpus"), format!("{} DPUs are more than a host can have", spec.dpus.len()));
        }
        let mut dpus = Vec::with_capacity(spec.dpus.len());
        for (place, dpu) in spec.dpus.iter().enumerate() {
            let at = format!("{at}.dpus[{place}]");
            let default = format!("{name}-dpu{place}");
            let name = check.name(&at, if dpu.name.is_empty() { &default } else { &dpu.name });
            let derived_from = clue(&dpu.serial, dpu.bmc.as_ref().filter(|_| found_by.is_some()));
            let id = match derived_from.filter(|_| is_missing(dpu.machine_id.as_ref())) {
                Some(clue) => dpu_id(clue).ok(),
                None => check.machine_id(&at, dpu.machine_id.as_ref(), MachineKind::Dpu),
            };
            let serial = check.serial(&at, &dpu.serial);
            let bmc = Bmc { serial, ..check.bmc(&format!("{at}.bmc"), dpu.bmc.as_ref()) };
            let oob_mac = check.mac(&format!("{at}.oob_mac"), &dpu.oob_mac);
            check.addresses(&at, [(DPU_MAC, oob_mac.as_str())], &bmc);
            if let Some(id) = id {
                dpus.push(NewDpu { id, name, bmc, oob_mac });
            }
        }
        let instance_type = check.label(&at, "instance_type", &spec.instance_type);
        let rack = check.label(&at, "rack", &spec.rack);
        let labels = Labels::new(spec.labels.iter().map(|(key, value)| (key.as_str(), value.as_str())));
        let labels = labels.map_err(|error| check.fault(format!("{at}.labels"), error.to_string())).unwrap_or_default();
        let state =
            if spec.initial_state.is_empty() { initial.clone() } else { StatePath::from(spec.initial_state.as_str()) };
        if let Some(id) = id {
            hosts.push(NewHost { id, name, mac, oob_macs, bmc, instance_type, rack, labels, dpus, state });
        }
    }
    if check.faults.is_empty() { Ok(hosts) } else { Err(check.faults) }
}

#[derive(Default)]
struct Check {
    faults: Vec<SpecFault>,
    /// Names and ids, with their field.
    seen: HashMap<String, String>,
    /// Serial numbers, with their field.
    serials: HashMap<String, String>,
    /// Addresses, with their machine and field.
    addresses: HashMap<MachineAddress, (String, String)>,
}

impl Check {
    fn fault(&mut self, field: String, fault: impl Into<String>) {
        self.faults.push(SpecFault { field, fault: fault.into(), other: None });
    }

    fn unique(&mut self, field: String, value: &str) {
        match self.seen.get(value) {
            Some(first) => {
                let fault = format!("`{value}` is used by {first}, too");
                self.fault(field, fault);
            }
            None => {
                self.seen.insert(value.to_owned(), field);
            }
        }
    }

    /// Checks the addresses of the machine at `at`. Its BMC may share a MAC address with one of its ports.
    fn addresses<'m>(&mut self, at: &str, ports: impl IntoIterator<Item = (&'static str, &'m str)>, bmc: &Bmc) {
        for (field, address) in addresses_of(ports, bmc) {
            let (owner, field) = (at.to_owned(), format!("{at}.{field}"));
            match self.addresses.get(&address) {
                Some((first, other)) if *first != owner => {
                    let (fault, other) = (address.to_string(), Some(other.clone()));
                    self.faults.push(SpecFault { field, fault, other });
                }
                Some(_) => {}
                None => drop(self.addresses.insert(address, (owner, field))),
            }
        }
    }

    fn name(&mut self, at: &str, name: &str) -> String {
        let field = format!("{at}.name");
        match name.parse::<HostName>() {
            _ if name.is_empty() => self.fault(field, "is missing"),
            Err(error) => self.fault(field, error.about(name)),
            Ok(name) if name.as_str().parse::<MachineId>().is_ok() => {
                self.fault(field, format!("`{name}` is a machine id, which would stand for another machine"));
            }
            Ok(name) => {
                self.unique(field, name.as_str());
                return name.to_string();
            }
        }
        name.to_owned()
    }

    /// In upper case; empty if not given.
    fn serial(&mut self, at: &str, text: &str) -> String {
        let (field, serial) = (format!("{at}.serial"), text.trim().to_ascii_uppercase());
        if serial.len() > 64 || !serial.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic()) {
            self.fault(field, "must have at most 64 ASCII letters, digits and signs");
        } else if let Some(first) = self.serials.get(&serial) {
            let fault = format!("`{serial}` is used by {first}, too");
            self.fault(field, fault);
        } else if !serial.is_empty() {
            self.serials.insert(serial.clone(), field);
        }
        serial
    }

    /// A name that hosts can share; `None` if not given.
    fn label(&mut self, at: &str, key: &str, text: &str) -> Option<String> {
        if text.len() > 63 || text.chars().any(char::is_control) {
            self.fault(format!("{at}.{key}"), "must have at most 63 bytes, without control characters");
        }
        (!text.is_empty()).then(|| text.to_owned())
    }

    fn machine_id(&mut self, at: &str, id: Option<&common::MachineId>, kind: MachineKind) -> Option<MachineId> {
        let field = format!("{at}.machine_id");
        let Some(id) = id.filter(|id| !id.id.is_empty()) else {
            self.fault(field, "is missing");
            return None;
        };
        match MachineId::try_from(id) {
            Ok(id) if id.kind() == kind => {
                self.unique(field, id.as_str());
                Some(id)
            }
            Ok(id) => {
                let wanted =
                    if kind == MachineKind::Dpu { "a DPU (sixth letter d)" } else { "a host (sixth letter h)" };
                self.fault(field, format!("`{id}` does not name {wanted}"));
                None
            }
            Err(error) => {
                self.fault(field, error.to_string());
                None
            }
        }
    }

    /// Lower-case text with colons; empty if not given.
    fn mac(&mut self, field: &str, text: &str) -> String {
        let Ok(mac) = text.parse::<MacAddress>() else {
            if !text.is_empty() {
                self.fault(field.to_owned(), format!("`{}` is not a MAC address", text.escape_default()));
            }
            return String::new();
        };
        mac.to_string()
    }

    fn bmc(&mut self, at: &str, bmc: Option<&site::BmcSpec>) -> Bmc {
        let Some(bmc) = bmc else { return Bmc::default() };
        let url = bmc_url::canonical(&bmc.url);
        if !url.is_empty() && !url.starts_with("https://") && !url.starts_with("http://") {
            // The message must not show the URL, which may contain a password.
            self.fault(format!("{at}.url"), "must start with https:// or http://");
        }
        if url.contains('@') {
            self.fault(format!("{at}.url"), "must not carry a user: give username and password");
        } else if let Err(error) = bmc::Url::parse(&url)
            && !url.is_empty()
        {
            self.fault(format!("{at}.url"), format!("is not a valid address: {error}"));
        }
        let vendor = Some(bmc.vendor.as_str()).filter(|name| !name.is_empty()).map(str::parse::<bmc::Class>);
        let vendor = vendor.transpose().unwrap_or_else(|error| {
            self.fault(format!("{at}.vendor"), error.to_string());
            None
        });
        Bmc {
            url,
            username: bmc.username.clone(),
            password: bmc.password.clone(),
            mac: self.mac(&format!("{at}.mac"), &bmc.mac),
            system_id: bmc.system_id.clone(),
            serial: String::new(),
            vendor,
            never_lock: bmc.never_lock,
            uefi: bmc::UefiPasswords::default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(letter: char, n: u32) -> Option<common::MachineId> {
        Some(common::MachineId { id: format!("fm100{letter}s{n:0>52}") })
    }

    fn host(name: &str, n: u32) -> site::HostSpec {
        site::HostSpec {
            name: name.into(),
            machine_id: id('h', n),
            dpus: vec![site::DpuSpec { machine_id: id('d', n), ..Default::default() }],
            ..Default::default()
        }
    }

    #[test]
    fn a_host_starts_where_it_says_or_where_the_rules_say() {
        let taken_over = site::HostSpec { initial_state: "Ready".into(), ..host("b", 2) };
        let hosts = check_hosts(&[host("a", 1), taken_over], &StatePath::from("Created")).unwrap();
        assert_eq!((hosts[0].state.as_str(), hosts[1].state.as_str()), ("Created", "Ready"));
        assert_eq!(hosts[0].dpus[0].name, "a-dpu0");
    }

    #[test]
    fn every_fault_is_named_with_its_field() {
        let mut twin = host("a", 1);
        twin.mac = "aa:bb".into();
        twin.bmc = Some(site::BmcSpec { url: "ftp://root:secret@192.0.2.1".into(), ..Default::default() });
        let nameless = site::HostSpec { machine_id: id('d', 9), ..Default::default() };
        let bad_name = host("Rack 7/Ü", 4);
        let mut posing = host(&id('h', 6).unwrap().id, 5);
        posing.dpus[0].name = "b-dpu0".into();
        posing.bmc =
            Some(site::BmcSpec { url: "https://[::1".into(), vendor: "supermikro".into(), ..Default::default() });
        let faults = check_hosts(&[host("a", 1), twin, nameless, bad_name, posing], &StatePath::from("X")).unwrap_err();
        let faults: Vec<String> = faults.iter().map(ToString::to_string).collect();
        let host_id = format!("fm100hs{:0>52}", 1);
        assert_eq!(
            faults,
            [
                "hosts[1].name: `a` is used by hosts[0].name, too".to_owned(),
                format!("hosts[1].machine_id: `{host_id}` is used by hosts[0].machine_id, too"),
                "hosts[1].mac: `aa:bb` is not a MAC address".to_owned(),
                "hosts[1].bmc.url: must start with https:// or http://".to_owned(),
                "hosts[1].bmc.url: must not carry a user: give username and password".to_owned(),
                "hosts[1].dpus[0].name: `a-dpu0` is used by hosts[0].dpus[0].name, too".to_owned(),
                format!("hosts[1].dpus[0].machine_id: `fm100ds{:0>52}` is used by hosts[0].dpus[0].machine_id, too", 1),
                "hosts[2].name: is missing".to_owned(),
                format!("hosts[2].machine_id: `fm100ds{:0>52}` does not name a host (sixth letter h)", 9),
                "hosts[3].name: `Rack 7/\\u{dc}` is not a DNS label: 1 to 63 of a-z, 0-9 and - (not first or last)"
                    .to_owned(),
                "hosts[3].dpus[0].name: `Rack 7/\\u{dc}-dpu0` is not a DNS label: 1 to 63 of a-z, 0-9 and - (not first \
                 or last)"
                    .to_owned(),
                format!("hosts[4].name: `fm100hs{:0>52}` is a machine id, which would stand for another machine", 6),
                "hosts[4].bmc.url: is not a valid address: invalid IPv6 address".to_owned(),
                "hosts[4].bmc.vendor: there is no vendor `supermikro`, did you mean `supermicro`?".to_owned(),
            ]
        );
    }
}
