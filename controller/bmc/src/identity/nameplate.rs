//! What tells one machine from another, in few requests and without a change of its BMC.

use serde_json::Value;

use super::values::{bmc_macs, linked, mac, mac_of_port, serial};
use crate::{
    Access, BmcError, Class, Redfish, boot,
    machine::Machine,
    transport::{Resource, id_of},
};

const DOING: &str = "reading which machine it has";

/// Parts of the ids of a host's USB link to its BMC, whose MAC address many machines share.
const INNER_PORTS: [&str; 2] = ["usb", "tomanager"];

/// Network adapters whose first MAC address is read.
const MAX_ADAPTERS: usize = 8;

/// The serial numbers and MAC addresses that a BMC shows of its machine.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Nameplate {
    /// In upper case, the system's own first. Machines in one enclosure can share the others.
    pub serials: Vec<String>,
    /// In lower case, those of the BMC first.
    pub macs: Vec<String>,
}

impl Nameplate {
    /// Takes texts in any case, and leaves out placeholders.
    #[must_use]
    pub fn new(serials: Vec<String>, macs: Vec<String>) -> Self {
        let macs = macs.into_iter().filter_map(|text| mac(&Value::from(text))).filter(|mac| mac.octets() != [0xff; 6]);
        Self {
            serials: distinct(serials.into_iter().filter_map(|text| serial(&Value::from(text)))),
            macs: distinct(macs.map(|mac| mac.to_string())),
        }
    }
}

fn distinct(texts: impl Iterator<Item = String>) -> Vec<String> {
    let mut all = Vec::new();
    for text in texts {
        if !all.contains(&text) {
            all.push(text);
        }
    }
    all
}

impl Redfish {
    /// Unlike other operations, it leaves a factory password as it is, and only reads with it.
    pub(crate) async fn read_nameplate(&self, access: &Access) -> Result<Nameplate, BmcError> {
        let call = self.call(access, DOING)?;
        let root = call.root().await?;
        let given = access.vendor.or_else(|| self.vendor_tables.class_of(&root));
        let mut machine = Machine::new(call, given.unwrap_or_else(|| Class::of(&root, false)));
        let needs_systems = given.is_none() && machine.class.needs_systems();
        let factory = if needs_systems { Class::Viking } else { machine.class }.factory_login();
        let factory = factory.filter(|(user, password)| *user == access.username && *password != access.password);
        let refused = match self.nameplate_of(&mut machine, &root, needs_systems).await {
            Err(refused) if refused.is_about_login() => refused,
            read => return read,
        };
        // An iDRAC shows both without a login.
        let dell = &root["Oem"]["Dell"];
        if let Some(tag) = serial(&dell["ServiceTag"]) {
            let own = mac(&dell["ManagerMACAddress"]).map(|mac| mac.to_string());
            return Ok(Nameplate::new(vec![tag], Vec::from_iter(own)));
        }
        let (Some((_, password)), BmcError::Unauthorized { .. }) = (factory, &refused) else { return Err(refused) };
        let with_factory = Access { password: password.to_owned(), ..access.clone() };
        let mut machine = Machine::new(self.call(&with_factory, DOING)?, machine.class);
        if machine.call.was_accepted() == Some(false) {
            return Err(refused);
        }
        self.nameplate_of(&mut machine, &root, needs_systems).await.map_err(|_| refused)
    }

    async fn nameplate_of<'a>(
        &'a self,
        machine: &mut Machine<'a>,
        root: &Value,
        needs_systems: bool,
    ) -> Result<Nameplate, BmcError> {
        if needs_systems {
            let systems = machine.call.members(&machine.call.service("Systems").await?).await?;
            machine.class = Class::of(root, systems.iter().any(|path| id_of(path) == "DGX"));
        }
        machine.models = self.vendor_tables.candidates(machine.class, root);
        Box::pin(read(machine)).await
    }
}

async fn read(machine: &Machine<'_>) -> Result<Nameplate, BmcError> {
    let system = machine.system().await?;
    // Dell's service tag is the SKU. Elsewhere that names a model.
    let tag = serial(&system.body["SKU"]).filter(|_| machine.class == Class::Dell);
    let mut serials: Vec<String> = tag.into_iter().chain(serial(&system.body["SerialNumber"])).collect();
    serials.extend(if_any(chassis_serials(machine, &system).await, !serials.is_empty())?);
    let has_serial = !serials.is_empty();
    let mut macs: Vec<String> = if_any(bmc_macs(machine).await, has_serial)?.iter().map(ToString::to_string).collect();
    macs.extend(if_any(port_macs(machine, &system).await, has_serial)?);
    // Each of these is a request, so only a machine with nothing else is asked for them.
    if !has_serial && macs.is_empty() {
        macs = if_any(function_macs(machine, &system).await, false)?;
    }
    Ok(Nameplate::new(serials, macs))
}

/// Nothing for a part that the BMC lacks, or that fails while the machine is known without it.
fn if_any<T>(part: Result<Vec<T>, BmcError>, is_known: bool) -> Result<Vec<T>, BmcError> {
    match part {
        Err(error) if is_known || !(error.retryable() || error.is_about_login()) => Ok(Vec::new()),
        part => part,
    }
}

async fn chassis_serials(machine: &Machine<'_>, system: &Resource) -> Result<Vec<String>, BmcError> {
    let call = &machine.call;
    let chassis = match machine.class {
        Class::BlueField => Vec::from_iter(call.find(&call.chassis("Card1").await?).await?),
        _ => linked(call, system, "Chassis").await?,
    };
    Ok(chassis.iter().filter_map(|chassis| serial(&chassis.body["SerialNumber"])).collect())
}

async fn port_macs(machine: &Machine<'_>, system: &Resource) -> Result<Vec<String>, BmcError> {
    let mut ports = linked(&machine.call, system, "EthernetInterfaces").await?;
    if ports.is_empty() {
        return boot::macs(machine, system).await;
    }
    ports.retain(|port| !INNER_PORTS.iter().any(|inner| id_of(&port.path).to_ascii_lowercase().contains(inner)));
    Ok(ports.iter().filter_map(mac_of_port).map(|mac| mac.to_string()).collect())
}

async fn function_macs(machine: &Machine<'_>, system: &Resource) -> Result<Vec<String>, BmcError> {
    let call = &machine.call;
    let chassis = match system.link("Chassis/0") {
        Some(chassis) => chassis,
        None if machine.class == Class::Dell => call.chassis("System.Embedded.1").await?,
        None => return Ok(Vec::new()),
    };
    let (adapters, mut macs) = (call.below(&chassis, "NetworkAdapters").await?, Vec::new());
    for adapter in call.members_if_any(&adapters).await?.into_iter().take(MAX_ADAPTERS) {
        let functions = call.members_if_any(&call.below(&adapter, "NetworkDeviceFunctions").await?).await?;
        let Some(first) = functions.first() else { continue };
        let function = call.find(first).await?;
        macs.extend(function.and_then(|function| function.body["Ethernet"]["MACAddress"].as_str().map(str::to_owned)));
    }
    Ok(macs)
}
