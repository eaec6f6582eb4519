//! [`BmcClient`] over Redfish: each operation detects the BMC's class, then calls the module that does the work.

use async_trait::async_trait;
use serde_json::{Value, json};
use types::Timestamp;

use crate::{
    Access, Account, BiosSetup, BmcClient, BmcError, BmcSettings, Class, Difference, FirmwareImage, InstalledFirmware,
    Model, Nameplate, Redfish, ResetType, SecureBoot, System, Task, ac_power, account, account_list, bios, bluefield,
    boot, event_log, factory_reset, firmware, firmware_update, idrac, lockdown, machine::Machine, manager, password,
    storage, task,
};

impl Redfish {
    /// Detects the class, unless it is configured, and replaces a default password.
    pub(crate) async fn open<'a>(&'a self, access: &'a Access, doing: &'static str) -> Result<Machine<'a>, BmcError> {
        let call = self.call(access, doing)?;
        let needs_root = access.vendor.is_none_or(|class| self.vendor_tables.detects_models_of(class));
        let root = if needs_root { call.root().await? } else { Value::Null };
        let given = access.vendor.or_else(|| self.vendor_tables.class_of(&root));
        let class = given.unwrap_or_else(|| Class::of(&root, false));
        let needs_systems = given.is_none() && class.needs_systems();
        // `Systems` needs a login, and a Viking's default password has to be changed first.
        let mut machine = Machine::new(call, if needs_systems { Class::Viking } else { class });
        machine.models = self.vendor_tables.candidates(machine.class, &root);
        account::secure(self, &machine, access).await?;
        if needs_systems {
            let systems = machine.call.members(&machine.call.service("Systems").await?).await?;
            machine.class = Class::of(&root, systems.iter().any(|path| path.ends_with("/DGX")));
            machine.models = self.vendor_tables.candidates(machine.class, &root);
        }
        Ok(machine)
    }

    /// Sets the machine's own UEFI password, or the site's.
    async fn give_uefi_password(&self, machine: &Machine<'_>, access: &Access) -> Result<Option<String>, BmcError> {
        let known = self.uefi_passwords(access);
        let password = known.first().copied().ok_or(NO_UEFI_PASSWORD)?;
        password::change(machine, password, &[&[""], &known[..]].concat()).await
    }
}

const NO_UEFI_PASSWORD: BmcError = BmcError::NotConfigured { what: "bmc.uefi_password_file" };

/// The value that was read; otherwise adds the error to `faults`.
fn or_fault<T>(read: Result<T, BmcError>, faults: &mut Vec<BmcError>) -> Option<T> {
    read.map_err(|fault| faults.push(fault)).ok()
}

#[async_trait]
impl BmcClient for Redfish {
    async fn system(&self, access: &Access) -> Result<System, BmcError> {
        manager::read_system(&self.open(access, "reading the power state").await?).await
    }

    async fn accounts(&self, access: &Access) -> Result<Vec<Account>, BmcError> {
        account_list::read(&self.open(access, "reading its accounts").await?).await
    }

    async fn secure_boot(&self, access: &Access) -> Result<SecureBoot, BmcError> {
        let machine = self.open(access, "reading secure boot").await?;
        let path = machine.part_of_system("SecureBoot").await?;
        Ok(secure_boot(&machine.call.get(&path).await?.body))
    }

    async fn has_platform_key(&self, access: &Access) -> Result<bool, BmcError> {
        let machine = self.open(access, "looking for the platform key").await?;
        Ok(!machine.call.members(&bluefield::platform_keys(&machine).await?).await?.is_empty())
    }

    async fn add_platform_key(&self, access: &Access, pem: &str) -> Result<(), BmcError> {
        let machine = self.open(access, "uploading a platform key").await?;
        let body = json!({ "CertificateString": pem, "CertificateType": "PEM" });
        machine.post(&bluefield::platform_keys(&machine).await?, &body).await.map(drop)
    }

    async fn logged_restart(&self, access: &Access) -> Result<Option<String>, BmcError> {
        event_log::last_restart(&self.open(access, "reading the event log").await?).await
    }

    async fn task(&self, access: &Access, path: &str) -> Result<Task, BmcError> {
        task::read(&self.call(access, "reading a task")?, path).await
    }

    async fn job(&self, access: &Access, id: &str) -> Result<Task, BmcError> {
        let machine = self.open(access, "reading a job").await?;
        let collections = match machine.class {
            Class::Dell => idrac::jobs(&machine).await?.to_vec(),
            _ => vec![machine.call.of_service("TaskService", "Tasks").await?],
        };
        task::by_id(&machine.call, &collections, id).await
    }

    async fn firmware_version(&self, access: &Access) -> Result<Option<String>, BmcError> {
        let machine = self.open(access, "reading the BMC's firmware version").await?;
        Ok(machine.manager().await?.body["FirmwareVersion"].as_str().map(str::to_owned))
    }

    async fn model(&self, access: &Access) -> Result<Model, BmcError> {
        firmware::model(&self.open(access, "reading its model").await?).await
    }

    async fn firmware(&self, access: &Access, wanted: &[String]) -> Result<Vec<InstalledFirmware>, BmcError> {
        firmware::read(&self.open(access, "reading its firmware").await?, wanted).await
    }

    async fn update_firmware(&self, access: &Access, image: &FirmwareImage) -> Result<String, BmcError> {
        firmware_update::update(&self.open(access, "updating firmware").await?, image).await
    }

    async fn firmware_task(&self, access: &Access, path: &str) -> Result<Task, BmcError> {
        firmware_update::progress(&self.call(access, "reading the task of a firmware update")?, path).await
    }

    async fn firmware_task_since(&self, access: &Access, since: Option<Timestamp>) -> Result<Option<String>, BmcError> {
        firmware_update::task_since(&self.open(access, "looking for updates of firmware").await?, since).await
    }

    async fn image_version(&self, access: &Access) -> Result<Option<String>, BmcError> {
        manager::image_version(&self.open(access, "reading the image's version").await?).await
    }

    async fn nic_macs(&self, access: &Access) -> Result<Vec<String>, BmcError> {
        manager::nic_macs(&self.open(access, "listing NICs").await?).await
    }

    async fn nameplate(&self, access: &Access) -> Result<Nameplate, BmcError> {
        Box::pin(self.read_nameplate(access)).await
    }

    async fn settings(&self, access: &Access, boot_mac: Option<&str>) -> Result<BmcSettings, BmcError> {
        let machine = self.open(access, "reading settings").await?;
        if let Err(fault) = machine.known_class("which settings it needs") {
            return Ok(BmcSettings { faults: vec![fault], ..BmcSettings::default() });
        }
        let mut faults = Box::pin(bios::unknown_attributes(&machine)).await;
        let of_dpu = machine.class == Class::BlueField;
        Ok(BmcSettings {
            lockdown: or_fault(lockdown::read(&machine).await, &mut faults),
            differences: or_fault(bios::differences(&machine, boot_mac).await, &mut faults),
            // DPUs boot from their own ports, whose order is never set.
            boot_order_set: if of_dpu { None } else { or_fault(boot::is_first(&machine, boot_mac).await, &mut faults) },
            faults,
        })
    }

    async fn boot_storage(&self, access: &Access) -> Result<Option<String>, BmcError> {
        storage::controller(&self.open(access, "looking for boot storage").await?).await
    }

    async fn boot_storage_job(&self, access: &Access, since: Timestamp) -> Result<Option<String>, BmcError> {
        storage::job_since(&self.open(access, "looking for jobs of the boot storage").await?, since).await
    }

    async fn reset(&self, access: &Access, reset: ResetType) -> Result<(), BmcError> {
        manager::reset(&self.open(access, "resetting the system").await?, reset).await
    }

    async fn cycle_ac_power(&self, access: &Access) -> Result<(), BmcError> {
        let machine = self.open(access, "cycling AC power").await?;
        lockdown::unlocked_for(&machine, || ac_power::cycle(&machine)).await
    }

    async fn change_password(&self, access: &Access, new: &str) -> Result<(), BmcError> {
        let doing = "changing its user's password";
        let mut machine = match self.open(access, doing).await {
            // Only AMI's classes need a login to be told apart, and their accounts are alike.
            Err(BmcError::PasswordChangeRequired { .. }) => Machine::new(self.call(access, doing)?, Class::Viking),
            machine => machine?,
        };
        machine.call.new_password = new;
        let with_new = Access { password: new.to_owned(), ..access.clone() };
        let after = Machine::new(self.call(&with_new, doing)?, machine.class);
        let work = || account::forgetting_logins(&machine, account::change_own(&machine, access, new));
        lockdown::unlocked_for_new_login(&machine, Some(&after), work).await
    }

    async fn reset_bmc(&self, access: &Access) -> Result<(), BmcError> {
        let machine = self.open(access, "restarting the BMC").await?;
        lockdown::unlocked_for(&machine, || manager::restart(&machine)).await
    }

    async fn last_bmc_reset(&self, access: &Access) -> Result<Option<Timestamp>, BmcError> {
        let machine = self.open(access, "reading when the BMC restarted").await?;
        Ok(manager::system(machine.class, &machine.manager().await?.body).0.last_reset)
    }

    async fn has_lost_login(&self, access: &Access) -> Result<bool, BmcError> {
        // Not by `open`, which would replace a default password.
        let call = self.call(access, "checking whether it was reset to defaults")?;
        match call.get(&call.service("Managers").await?).await {
            Err(error) if error.is_about_login() => {
                call.forget_logins();
                Ok(true)
            }
            read => read.map(|_| false),
        }
    }

    async fn reset_root_of_trust(&self, access: &Access) -> Result<(), BmcError> {
        bluefield::reset_root_of_trust(&self.open(access, "restarting the root of trust").await?).await
    }

    async fn factory_reset_bmc(&self, access: &Access) -> Result<(), BmcError> {
        let machine = self.open(access, "resetting the BMC to defaults").await?;
        let work = || account::forgetting_logins(&machine, factory_reset::all(&machine));
        lockdown::unlocked_for_new_login(&machine, None, work).await
    }

    async fn factory_reset_bmc_to_default_login(&self, access: &Access) -> Result<(), BmcError> {
        let machine = self.open(access, "resetting the BMC to defaults").await?;
        let work = || account::forgetting_logins(&machine, factory_reset::to_default_login(&machine));
        lockdown::unlocked_for_new_login(&machine, None, work).await
    }

    async fn boot_once_uefi_http(&self, access: &Access) -> Result<(), BmcError> {
        let machine = self.open(access, "setting the next boot").await?;
        lockdown::unlocked_for(&machine, || boot::once_over_http(&machine)).await
    }

    async fn set_secure_boot(&self, access: &Access, enabled: bool) -> Result<(), BmcError> {
        let machine = self.open(access, "setting secure boot").await?;
        let path = machine.part_of_system("SecureBoot").await?;
        let body = json!({ "SecureBootEnable": enabled });
        lockdown::unlocked_for(&machine, || async { machine.patch(&path, &body).await.map(drop) }).await
    }

    async fn reset_bios(&self, access: &Access) -> Result<(), BmcError> {
        let machine = self.open(access, "resetting BIOS settings").await?;
        lockdown::unlocked_for(&machine, || bios::reset(&machine)).await
    }

    async fn set_up(&self, access: &Access, boot_mac: Option<&str>) -> Result<Option<String>, BmcError> {
        Ok(self.set_up_bios(access, boot_mac).await?.job)
    }

    async fn set_up_bios(&self, access: &Access, boot_mac: Option<&str>) -> Result<BiosSetup, BmcError> {
        let machine = self.open(access, "setting up the BIOS").await?;
        let setup = bios::set_up(&machine, boot_mac).await?;
        // Everybody knows a DPU's default password.
        if machine.class == Class::BlueField {
            match self.give_uefi_password(&machine, access).await {
                Err(BmcError::Unsupported { .. }) => {}
                given => drop(given?),
            }
        }
        Ok(setup)
    }

    async fn boot_first(&self, access: &Access, boot_mac: Option<&str>) -> Result<Option<String>, BmcError> {
        boot::put_first(&self.open(access, "setting the boot order").await?, boot_mac).await
    }

    async fn set_boot_order(&self, access: &Access, order: &[String]) -> Result<(), BmcError> {
        boot::put_in_order(&self.open(access, "setting the boot order").await?, order).await
    }

    async fn set_lockdown(&self, access: &Access, on: bool) -> Result<(), BmcError> {
        let doing = if on { "locking the machine" } else { "unlocking the machine" };
        lockdown::set(&self.open(access, doing).await?, on).await
    }

    async fn open_lockdown_parts(&self, access: &Access) -> Result<Vec<Difference>, BmcError> {
        lockdown::open_parts(&self.open(access, "reading the lockdown").await?).await
    }

    async fn blocks_changes(&self, access: &Access) -> Result<bool, BmcError> {
        lockdown::blocks_changes(&self.open(access, "reading the lockdown").await?).await
    }

    async fn block_changes(&self, access: &Access) -> Result<(), BmcError> {
        lockdown::block_changes(&self.open(access, "locking the machine again").await?).await
    }

    async fn set_uefi_password(&self, access: &Access) -> Result<Option<String>, BmcError> {
        let machine = self.open(access, "setting the UEFI password").await?;
        self.give_uefi_password(&machine, access).await
    }

    async fn clear_uefi_password(&self, access: &Access, tries: usize) -> Result<Option<String>, BmcError> {
        let machine = self.open(access, "clearing the UEFI password").await?;
        let mut known = self.uefi_passwords(access);
        if known.is_empty() {
            return Err(NO_UEFI_PASSWORD);
        }
        // It may have none, or an earlier try has cleared it.
        known.push("");
        let first = tries % known.len();
        known.rotate_left(first);
        password::change(&machine, "", &known).await
    }

    async fn change_uefi_password(&self, access: &Access, new: &str, tries: usize) -> Result<Option<String>, BmcError> {
        let mut machine = self.open(access, "changing the UEFI password").await?;
        machine.call.new_password = new;
        let mut known = self.uefi_passwords(access);
        known.retain(|password| *password != new);
        // An earlier try may have changed it already.
        known.push(new);
        let first = tries % known.len();
        known.rotate_left(first);
        password::change(&machine, new, &[&known[..], &[""]].concat()).await
    }

    async fn check_uefi_password(&self, access: &Access, password: &str) -> Result<(), BmcError> {
        let machine = self.open(access, "checking the UEFI password").await?;
        password::check(&machine, password).await
    }

    async fn confirm_uefi_password(&self, access: &Access) -> Result<(), BmcError> {
        let password = self.uefi_passwords(access).first().copied().ok_or(NO_UEFI_PASSWORD)?;
        password::check_after_boot(&self.open(access, "checking the UEFI password").await?, password).await
    }

    async fn confirm_no_uefi_password(&self, access: &Access) -> Result<(), BmcError> {
        self.uefi_passwords(access).first().ok_or(NO_UEFI_PASSWORD)?;
        password::check_after_boot(&self.open(access, "checking that the UEFI password is cleared").await?, "").await
    }

    async fn console(&self, access: &Access) -> Result<crate::ConsolePort, BmcError> {
        crate::console::read(&self.open(access, "looking for its serial console").await?, &access.url).await
    }

    async fn enable_ipmi(&self, access: &Access) -> Result<(), BmcError> {
        let machine = self.open(access, "enabling IPMI over LAN").await?;
        lockdown::unlocked_for(&machine, || manager::enable_ipmi(&machine)).await
    }

    async fn enable_rshim(&self, access: &Access) -> Result<(), BmcError> {
        manager::enable_rshim(&self.open(access, "opening rshim").await?).await
    }

    async fn erase_boot_storage(&self, access: &Access) -> Result<String, BmcError> {
        storage::erase(&self.open(access, "erasing the boot storage").await?).await
    }

    async fn create_boot_volume(&self, access: &Access) -> Result<String, BmcError> {
        storage::create_volume(&self.open(access, "making the boot volume").await?).await
    }

    async fn simple_update(&self, access: &Access, image_uri: &str) -> Result<String, BmcError> {
        manager::install(&self.open(access, "installing an image").await?, image_uri).await
    }
}

/// It is on or off only if the setting and the last boot agree.
fn secure_boot(resource: &Value) -> SecureBoot {
    match (resource["SecureBootEnable"].as_bool(), resource["SecureBootCurrentBoot"].as_str()) {
        (Some(true), Some("Enabled")) => SecureBoot::Enabled,
        (Some(false), Some("Disabled")) => SecureBoot::Disabled,
        (Some(_), Some("Enabled" | "Disabled")) => SecureBoot::Pending,
        _ => SecureBoot::Incomplete,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::PowerState;

    #[test]
    fn secure_boot_needs_the_setting_and_the_boot() {
        for (body, seen) in [
            (json!({"SecureBootEnable": true, "SecureBootCurrentBoot": "Enabled"}), SecureBoot::Enabled),
            (json!({"SecureBootEnable": true, "SecureBootCurrentBoot": "Disabled"}), SecureBoot::Pending),
            (json!({"SecureBootEnable": false, "SecureBootCurrentBoot": "Enabled"}), SecureBoot::Pending),
            (json!({"SecureBootEnable": false}), SecureBoot::Incomplete),
            (json!({"SecureBootEnable": false, "SecureBootCurrentBoot": "Disabled"}), SecureBoot::Disabled),
            (json!({"SecureBootCurrentBoot": "Enabled"}), SecureBoot::Incomplete),
            (json!({}), SecureBoot::Incomplete),
        ] {
            assert_eq!(secure_boot(&body), seen, "{body}");
        }
    }

    #[test]
    fn a_system_that_says_little_is_read_as_far_as_it_goes() {
        let read = |body: Value| manager::system(Class::Generic, &body);
        let nothing = System {
            class: Class::Generic,
            default_login: false,
            power: None,
            last_reset: None,
            os_running: None,
            booting: false,
            faults: Vec::new(),
        };
        assert_eq!(read(json!({})), (nothing.clone(), vec!["`PowerState` is null".to_owned()]));
        let unread = ["`PowerState` is \"Hibernating\"", "`LastResetTime` is \"yesterday\""].map(str::to_owned);
        assert_eq!(
            read(json!({"PowerState": "Hibernating", "LastResetTime": "yesterday"})),
            (nothing, unread.to_vec())
        );
        let (off, unread) = read(json!({"BootProgress": null, "PowerState": "Off"}));
        assert_eq!((off.power, unread), (Some(PowerState::Off), Vec::new()));
        for never_set in ["1970-01-01T00:00:07Z", "0000-00-00T00:00:00+00:00"] {
            let (system, unread) = read(json!({"PowerState": "On", "LastResetTime": never_set}));
            assert_eq!((system.last_reset, unread), (None, Vec::new()), "{never_set}");
        }
        for (word, booting) in [("MemoryInitializationStarted", true), ("None", false), ("OSRunning", false)] {
            assert_eq!(read(json!({"BootProgress": {"LastState": word}})).0.booting, booting, "{word}");
        }
        let oem = json!({"BootProgress": {"LastState": "OEM", "OemLastState": "OsIsRunning"}});
        assert_eq!(read(oem).0.os_running, Some(true));
        let full = json!({
            "PowerState": "PoweringOn", "BootProgress": {"LastState": "OSRunning"},
            "LastResetTime": "2024-12-11T20:56:23Z"
        });
        let (seen, _) = read(full);
        assert_eq!((seen.power, seen.os_running), (Some(PowerState::PoweringOn), Some(true)));
        assert_eq!(seen.last_reset, Some(Timestamp::from_micros(1_733_950_583_000_000)));
    }
}
