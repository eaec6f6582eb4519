//! Redfish client for BMCs, with each vendor's differences.
//!
//! [`BmcClient`] has the operations that the controller needs; [`Redfish`] implements them with nv-redfish. The service
//! root shows a BMC's class ([`Class`]); the settings of each class are in tables (`vendors`). Requests use what the
//! BMC declares: allowed values, ETags, settings objects, links. Every call has a time limit and a maximum response
//! size (`wire`); passwords appear only in requests.

mod ac_power;
mod access;
mod account;
mod account_list;
mod bios;
mod bios_registry;
mod bios_resource;
mod bios_write;
mod bluefield;
mod boot;
pub mod check;
mod class;
mod console;
mod error;
mod event_log;
mod factory_reset;
mod firmware;
mod firmware_update;
mod gate;
mod identity;
mod idrac;
mod in_process;
mod keys;
mod lenovo_nics;
mod lockdown;
mod login;
mod machine;
mod manager;
mod password;
mod pattern;
mod power;
mod recording;
mod reset_type;
mod secret;
pub mod sensors;
mod service;
mod setup;
mod storage;
mod tables;
mod task;
mod tls;
mod transport;
mod vendors;
mod wire;
mod words;
mod write;

use async_trait::async_trait;
use types::Timestamp;

pub use access::{Access, UefiPasswords};
pub use account_list::Account;
pub use bios_write::BiosSetup;
pub use class::{Class, UnknownClass};
pub use console::{ConsolePort, ConsoleProtocol};
pub use error::BmcError;
pub use firmware::{InstalledFirmware, Model, inventory_of, plain_version};
pub use firmware_update::{FirmwareImage, ImageSource};
pub use gate::Gate;
pub use identity::{DpuIdentity, DpuMode, HostIdentity, Identity, Nameplate, RootInfo};
pub use in_process::{InProcessBmcs, InProcessReply};
pub use keys::KeyStore;
pub use lockdown::Lockdown;
pub use pattern::fits;
pub use power::{PowerState, ResetType};
pub use reqwest::Url;
pub use secret::Secret;
/// The released name of [`sensors`].
pub use sensors as health;
pub use setup::Difference;
pub use task::{Task, TaskState};
pub use transport::{Redfish, RedfishSettings, RedfishSetupError};
pub use vendors::{VendorTables, VendorTablesError};

/// Operations on a BMC. `boot_mac` is the MAC address of the NIC that the machine has to boot from.
#[async_trait]
pub trait BmcClient: Send + Sync {
    /// Class, power state and last reset of the machine behind the BMC.
    async fn system(&self, access: &Access) -> Result<System, BmcError>;

    /// Secure boot of the machine behind the BMC.
    async fn secure_boot(&self, access: &Access) -> Result<SecureBoot, BmcError>;

    /// Whether the machine has a platform key, which secure boot needs.
    async fn has_platform_key(&self, access: &Access) -> Result<bool, BmcError>;

    /// Uploads a PEM certificate as that key, which the machine takes at its next start.
    async fn add_platform_key(&self, access: &Access, _pem: &str) -> Result<(), BmcError> {
        Err(BmcError::Unsupported { bmc: access.url.clone(), what: "uploading a platform key".to_owned() })
    }

    /// The newest entries about a restart in the BMC's event logs, as text that changes with each further one. `None` if
    /// it has no event log.
    async fn logged_restart(&self, access: &Access) -> Result<Option<String>, BmcError>;

    /// Progress of a task; `path` is what the call that started it returned.
    async fn task(&self, access: &Access, path: &str) -> Result<Task, BmcError>;

    /// Progress of a job, by its id.
    async fn job(&self, access: &Access, id: &str) -> Result<Task, BmcError>;

    /// Firmware version of the BMC itself.
    async fn firmware_version(&self, access: &Access) -> Result<Option<String>, BmcError>;

    /// Vendor and model of the machine.
    async fn model(&self, access: &Access) -> Result<Model, BmcError>;

    /// Installed firmware whose inventory ids match one of the patterns in `wanted`.
    async fn firmware(&self, access: &Access, wanted: &[String]) -> Result<Vec<InstalledFirmware>, BmcError>;

    /// Makes the BMC install firmware. Returns the path of the update task.
    async fn update_firmware(&self, access: &Access, image: &FirmwareImage) -> Result<String, BmcError>;

    /// Progress of a firmware update; `path` is that of its task.
    async fn firmware_task(&self, access: &Access, path: &str) -> Result<Task, BmcError>;

    /// Path of the newest firmware update task that is still running or started at `since` or later.
    async fn firmware_task_since(&self, access: &Access, since: Option<Timestamp>) -> Result<Option<String>, BmcError>;

    /// Version of the image that is installed on the machine, if the BMC reports it.
    async fn image_version(&self, access: &Access) -> Result<Option<String>, BmcError>;

    /// MACs of the machine's NICs, as far as the BMC lists them.
    async fn nic_macs(&self, access: &Access) -> Result<Vec<String>, BmcError>;

    /// What tells the machine from others. It changes nothing, not even a default password.
    async fn nameplate(&self, access: &Access) -> Result<Nameplate, BmcError> {
        Ok(Nameplate::new(Vec::new(), self.nic_macs(access).await?))
    }

    /// Active lockdown, BIOS settings and boot order, each read independently.
    async fn settings(&self, access: &Access, boot_mac: Option<&str>) -> Result<BmcSettings, BmcError>;

    /// Id of the boot storage controller; none if there is none.
    async fn boot_storage(&self, access: &Access) -> Result<Option<String>, BmcError>;

    /// Id of the newest job for the boot storage that is still running or started at `since` or later, if there is one.
    async fn boot_storage_job(&self, access: &Access, since: Timestamp) -> Result<Option<String>, BmcError>;

    /// Resets the machine or changes its power state. Returns once the BMC has accepted that, and its task has ended.
    async fn reset(&self, access: &Access, reset: ResetType) -> Result<(), BmcError>;

    /// AC power cycle of a machine that is off, if its vendor supports that. The BMC may lose power, too, and the
    /// machine has to be powered on afterwards.
    async fn cycle_ac_power(&self, access: &Access) -> Result<(), BmcError>;

    /// Changes the password of the BMC user that the controller logs in as.
    async fn change_password(&self, access: &Access, new: &str) -> Result<(), BmcError>;

    /// The accounts that can log in to the BMC.
    async fn accounts(&self, access: &Access) -> Result<Vec<Account>, BmcError> {
        Err(BmcError::Unsupported { bmc: access.url.clone(), what: "listing its accounts".to_owned() })
    }

    /// Restarts the BMC itself.
    async fn reset_bmc(&self, access: &Access) -> Result<(), BmcError>;

    /// When the BMC itself last restarted, if it reports that.
    async fn last_bmc_reset(&self, access: &Access) -> Result<Option<Timestamp>, BmcError>;

    /// Whether the BMC refuses the login or wants its password changed, as it does after a factory reset.
    async fn has_lost_login(&self, access: &Access) -> Result<bool, BmcError>;

    /// Restarts the root of trust (CEC) of a DPU, which activates its new firmware.
    async fn reset_root_of_trust(&self, access: &Access) -> Result<(), BmcError>;

    /// Resets the BMC to factory defaults, including its users.
    async fn factory_reset_bmc(&self, access: &Access) -> Result<(), BmcError>;

    /// The same, so that the BMC has its vendor's default login afterwards, where that needs another kind of reset.
    async fn factory_reset_bmc_to_default_login(&self, access: &Access) -> Result<(), BmcError> {
        self.factory_reset_bmc(access).await
    }

    /// Makes only the next boot a UEFI HTTP boot.
    async fn boot_once_uefi_http(&self, access: &Access) -> Result<(), BmcError>;

    /// Switches UEFI secure boot on or off, from the next boot on.
    async fn set_secure_boot(&self, access: &Access, enabled: bool) -> Result<(), BmcError>;

    /// Resets BIOS settings to their defaults, from the next boot on.
    async fn reset_bios(&self, access: &Access) -> Result<(), BmcError>;

    /// Writes the BIOS settings that the class needs, for the next boot. Returns the job that applies them, if there is
    /// one.
    async fn set_up(&self, access: &Access, boot_mac: Option<&str>) -> Result<Option<String>, BmcError>;

    /// The same, and also tells which needed settings the BMC refuses.
    async fn set_up_bios(&self, access: &Access, boot_mac: Option<&str>) -> Result<BiosSetup, BmcError> {
        Ok(BiosSetup { job: self.set_up(access, boot_mac).await?, refused: Vec::new() })
    }

    /// Makes the machine boot from this NIC first. Returns the job, if there is one.
    async fn boot_first(&self, access: &Access, boot_mac: Option<&str>) -> Result<Option<String>, BmcError>;

    /// Sets the boot order, by the boot options' Redfish references.
    async fn set_boot_order(&self, access: &Access, order: &[String]) -> Result<(), BmcError>;

    /// Locks BMC and BIOS, or unlocks them.
    async fn set_lockdown(&self, access: &Access, on: bool) -> Result<(), BmcError>;

    /// The parts of the lockdown that are not locked.
    async fn open_lockdown_parts(&self, _access: &Access) -> Result<Vec<Difference>, BmcError> {
        Ok(Vec::new())
    }

    /// Whether the lockdown makes the BMC refuse changes now. Operations that end with their request then unlock it, and
    /// lock it again; their callers finish that with [`Self::block_changes`], because an operation can be interrupted,
    /// and a BMC can restart. For jobs, callers unlock the machine themselves.
    async fn blocks_changes(&self, _access: &Access) -> Result<bool, BmcError> {
        Ok(false)
    }

    /// Locks that part of the lockdown unless it is locked, and checks the result.
    async fn block_changes(&self, _access: &Access) -> Result<(), BmcError> {
        Ok(())
    }

    /// Sets the machine's UEFI password, or the site's if it has no own one, for the next boot. Returns the job, if there
    /// is one.
    async fn set_uefi_password(&self, access: &Access) -> Result<Option<String>, BmcError>;

    /// Removes the UEFI password, if one is set; a DPU gets its default one. Returns the job, if there is one.
    /// `tries` is as for [`Self::change_uefi_password`].
    async fn clear_uefi_password(&self, access: &Access, tries: usize) -> Result<Option<String>, BmcError>;

    /// Changes the UEFI password to `new` with the next boot. Returns the job, if there is one. BMCs that check the former
    /// password only in their job are sent another one of those known with each of the `tries`.
    async fn change_uefi_password(&self, access: &Access, new: &str, tries: usize) -> Result<Option<String>, BmcError>;

    /// Checks that this UEFI password is in effect, by changing it to itself. Not for BMCs with jobs, which show it.
    async fn check_uefi_password(&self, access: &Access, password: &str) -> Result<(), BmcError>;

    /// The same for the password of [`Self::set_uefi_password`].
    async fn confirm_uefi_password(&self, access: &Access) -> Result<(), BmcError>;

    /// The same for the result of [`Self::clear_uefi_password`].
    async fn confirm_no_uefi_password(&self, access: &Access) -> Result<(), BmcError>;

    /// Where the serial console is.
    async fn console(&self, _access: &Access) -> Result<ConsolePort, BmcError> {
        Err(BmcError::NotConfigured { what: "a client that knows consoles" })
    }

    /// Enables IPMI over LAN.
    async fn enable_ipmi(&self, access: &Access) -> Result<(), BmcError>;

    /// Enables rshim, the BMC's connection to the DPU.
    async fn enable_rshim(&self, access: &Access) -> Result<(), BmcError>;

    /// Erases the boot storage. Returns the job.
    async fn erase_boot_storage(&self, access: &Access) -> Result<String, BmcError>;

    /// Creates one volume on the boot storage. Returns the job.
    async fn create_boot_volume(&self, access: &Access) -> Result<String, BmcError>;

    /// Installs the image at `image_uri`. Returns the path of the update task.
    async fn simple_update(&self, access: &Access, image_uri: &str) -> Result<String, BmcError>;
}

impl System {
    /// Whether it was reset at `since` or later. BMCs whose clock was never set only show that by a boot in progress.
    #[must_use]
    pub fn was_reset_since(&self, since: Timestamp) -> bool {
        // A machine that is off has not restarted.
        self.power != Some(PowerState::Off) && self.last_reset.map_or(self.booting, |reset| reset >= since)
    }
}

/// What a BMC reports about its machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct System {
    /// Class of the BMC.
    pub class: Class,
    /// Whether the BMC's user has a default password of the vendor after a factory reset.
    pub default_login: bool,
    /// Power state, if the BMC reports it.
    pub power: Option<PowerState>,
    /// When the machine was last reset, if the BMC reports it.
    pub last_reset: Option<Timestamp>,
    /// Whether its operating system is running, if the BMC reports it.
    pub os_running: Option<bool>,
    /// Whether the BMC reports that it is booting, and has not reached its operating system.
    pub booting: bool,
    /// One error for each property that could not be read.
    pub faults: Vec<BmcError>,
}

/// Active settings of a machine; `None` if they could not be read.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BmcSettings {
    /// Lockdown of BMC and BIOS.
    pub lockdown: Option<Lockdown>,
    /// BIOS settings that differ from what the class needs.
    pub differences: Option<Vec<Difference>>,
    /// Whether the boot order is correct.
    pub boot_order_set: Option<bool>,
    /// Why settings could not be read, and attributes of a file of models that the BIOS lacks.
    pub faults: Vec<BmcError>,
}

/// UEFI secure boot of a machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SecureBoot {
    /// It is switched on, and the machine booted with it.
    Enabled,
    /// It is switched off, and the machine booted without.
    Disabled,
    /// The next boot changes it.
    Pending,
    /// The BMC's response lacks fields.
    Incomplete,
}
