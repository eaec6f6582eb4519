//! Which machine is behind a BMC: its serial numbers, MAC addresses and DPUs. Nothing here changes a BMC.

mod dpu;
mod host;
mod nameplate;
mod values;

use types::MacAddress;

use self::values::mac;
use crate::{
    Access, BmcError, Class, Redfish,
    machine::Machine,
    transport::{Call, id_of},
    vendors,
};

pub use dpu::{DpuIdentity, DpuMode};
pub use host::HostIdentity;
pub(crate) use host::links_to_bmc;
pub use nameplate::Nameplate;
pub(crate) use values::{PLACEHOLDERS, bmc_macs, serial};

/// What a BMC reports without a login.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RootInfo {
    /// Its class, as far as the service root shows it.
    pub class: Class,
    /// Serial number of its machine. iDRACs report it.
    pub serial: Option<String>,
    /// Its own MAC address. iDRACs report it.
    pub mac: Option<MacAddress>,
    /// Even the service root needs a login, so it may be any web server.
    pub is_closed: bool,
}

/// The machine behind a BMC.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Identity {
    /// A server.
    Host(HostIdentity),
    /// A BlueField.
    Dpu(DpuIdentity),
}

impl Class {
    /// User and password that all BMCs of the class leave the factory with, if there are such.
    #[must_use]
    pub fn factory_login(self) -> Option<(&'static str, &'static str)> {
        vendors::login(self)
    }
}

impl Redfish {
    /// Reads the service root at a URL. It sends no credentials.
    ///
    /// # Errors
    /// If nothing answers, or not with Redfish.
    pub async fn probe(&self, url: &str) -> Result<RootInfo, BmcError> {
        let access = Access { url: url.to_owned(), ..Access::default() };
        let call = self.call(&access, "reading the service root")?;
        let Some(root) = call.anonymous_root().await? else {
            return Ok(RootInfo { class: Class::Generic, serial: None, mac: None, is_closed: true });
        };
        if root.get("RedfishVersion").is_none() && root.get("Systems").is_none() {
            return Err(call.unexpected("it is not a Redfish service".to_owned()));
        }
        let dell = &root["Oem"]["Dell"];
        Ok(RootInfo {
            class: self.vendor_tables.class_of(&root).unwrap_or_else(|| Class::of(&root, false)),
            serial: serial(&dell["ServiceTag"]),
            mac: mac(&dell["ManagerMACAddress"]),
            is_closed: false,
        })
    }

    /// Tries a login with one request. Unlike other operations, it does not fall back to the factory's password.
    ///
    /// # Errors
    /// If the login is refused, or the request fails.
    pub async fn log_in(&self, access: &Access) -> Result<(), BmcError> {
        let call = self.call(access, "logging in")?;
        call.get(&call.service("Systems").await?).await.map(drop)
    }

    /// Identifies the machine behind a BMC.
    ///
    /// # Errors
    /// If any part cannot be read, because that part may be a DPU.
    pub async fn identify(&self, access: &Access) -> Result<Identity, BmcError> {
        let call = self.call(access, "identifying its machine")?;
        let systems = call.members(&call.service("Systems").await?).await?;
        if systems.iter().any(|path| id_of(path) == "Bluefield") {
            return Box::pin(dpu::read(&Machine::new(call, Class::BlueField))).await.map(Identity::Dpu);
        }
        let machine = self.recognise(call, access).await?;
        Box::pin(host::read(&machine)).await.map(Identity::Host)
    }

    /// Finds the class and the models of a host. Unlike [`Self::open`], it leaves a default password as it is.
    pub(crate) async fn recognise<'a>(&'a self, call: Call<'a>, access: &Access) -> Result<Machine<'a>, BmcError> {
        let root = call.root().await?;
        let systems = call.members(&call.service("Systems").await?).await?;
        let lists_dgx = systems.iter().any(|path| id_of(path) == "DGX");
        let class = access.vendor.or_else(|| self.vendor_tables.class_of(&root));
        let mut machine = Machine::new(call, class.unwrap_or_else(|| Class::of(&root, lists_dgx)));
        machine.models = self.vendor_tables.candidates(machine.class, &root);
        Ok(machine)
    }
}
