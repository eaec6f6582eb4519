//! The UEFI password of a machine. No BMC shows it: only the job or the next change proves that it was set. For
//! [`crate::service`].

use serde_json::json;

use crate::{
    BmcError, Class, bios_resource,
    boot::job_id,
    idrac,
    machine::{Action, Machine},
    manager,
    transport::{Answer, Resource},
    vendors, words,
};

/// Every BlueField's password until it gets another one.
const BLUEFIELD_DEFAULT: &str = "bluefield";

/// Changes the password to `new` from the first of `former` that is correct; empty means no password. Returns the job,
/// if there is one.
pub(crate) async fn change(machine: &Machine<'_>, new: &str, former: &[&str]) -> Result<Option<String>, BmcError> {
    let bios = machine.bios().await?.ok_or_else(|| machine.call.unsupported("a UEFI password"))?;
    match machine.class {
        Class::BlueField => of_bluefield(machine, &bios, new, former).await.map(|()| None),
        Class::Dell => of_dell(machine, &bios, new, former).await.map(Some),
        _ => by_action(machine, &bios, new, former).await.map(|()| None),
    }
}

/// Returns true if the BMC offers what [`change`] needs for a first password.
pub(crate) async fn is_supported(machine: &Machine<'_>) -> Result<bool, BmcError> {
    let Some(bios) = machine.bios().await? else { return Ok(false) };
    if machine.class == Class::BlueField {
        return Ok(bios.body["Attributes"].get("CurrentUefiPassword").is_some());
    }
    match action(machine, &bios).await {
        Ok(_) => Ok(true),
        Err(BmcError::Unsupported { .. }) => Ok(false),
        Err(error) => Err(error),
    }
}

/// The same as [`check`], once the machine has booted.
pub(crate) async fn check_after_boot(machine: &Machine<'_>, password: &str) -> Result<(), BmcError> {
    // The check is a change, which could replace the one that this boot is about to apply.
    if manager::read_system(machine).await?.booting {
        return Err(machine.call.not_ready("the machine is booting".into()));
    }
    if machine.class != Class::Generic {
        bios_resource::filled(machine).await?;
    }
    check(machine, password).await
}

/// Checks that `password` is in effect; empty means no password.
pub(crate) async fn check(machine: &Machine<'_>, password: &str) -> Result<(), BmcError> {
    let bios = machine.bios().await?.ok_or_else(|| machine.call.unsupported("a UEFI password"))?;
    match machine.class {
        Class::BlueField => of_bluefield(machine, &bios, password, &[password]).await,
        // Its action refuses every machine that has a password.
        Class::Dell => Err(machine.call.unsupported("a check of the UEFI password other than its job")),
        _ => by_action(machine, &bios, password, &[password]).await,
    }
}

async fn by_action(machine: &Machine<'_>, bios: &Resource, new: &str, former: &[&str]) -> Result<(), BmcError> {
    let action = action(machine, bios).await?;
    let mut refused = Ok(());
    for old in former {
        let body = json!({
            "PasswordName": vendors::password_name(machine.class),
            "OldPassword": old,
            "NewPassword": new,
        });
        match machine.post(&action.target, &body).await {
            Ok(_) => return Ok(()),
            Err(error @ BmcError::Refused { status: 400..=428 | 500, .. }) => {
                refused = Err(without(error, &[new, old]))
            }
            // A BMC that is busy has not said that the password is wrong.
            Err(error) => return Err(without(error, &[new, old])),
        }
    }
    refused
}

/// An iDRAC sets a first password by its action and a job, and changes or clears one only by a configuration profile.
async fn of_dell(machine: &Machine<'_>, bios: &Resource, new: &str, former: &[&str]) -> Result<String, BmcError> {
    if !new.is_empty() {
        match by_action(machine, bios, new, &[""]).await {
            Ok(()) => return job_for(machine, bios).await,
            // It has one.
            Err(BmcError::Refused { status: 400..=428, .. }) => {}
            Err(error) => return Err(error),
        }
    }
    // A machine whose password is to be cleared may have none.
    let old = former.iter().find(|former| new.is_empty() || !former.is_empty()).unwrap_or(&"");
    by_profile(machine, new, old).await
}

/// The job that applies the BIOS's pending settings at the next boot.
async fn job_for(machine: &Machine<'_>, bios: &Resource) -> Result<String, BmcError> {
    let [jobs, other] = idrac::jobs(machine).await?;
    let body = json!({ "TargetSettingsURI": Machine::settings_path(bios) });
    let answer = match machine.start(&jobs, &body).await {
        Err(BmcError::Refused { status: 404 | 405, .. }) => machine.start(&other, &body).await,
        answer => answer,
    };
    // The password is accepted already, and another job may apply it.
    let answer = answer.map_err(|error| match error {
        BmcError::Refused { .. } => machine.call.unexpected(format!("the password has no job: {error}")),
        error => error,
    })?;
    job_of(machine, &answer)
}

fn job_of(machine: &Machine<'_>, answer: &Answer) -> Result<String, BmcError> {
    let job = answer.task(&machine.call).map(|path| job_id(&path));
    job.ok_or_else(|| machine.call.unexpected("the iDRAC named no job for the UEFI password".into()))
}

/// `Bios.ChangePassword` of the BIOS, or of its settings object on HPE.
async fn action(machine: &Machine<'_>, bios: &Resource) -> Result<Action, BmcError> {
    let names = ["Bios.ChangePassword", "Bios.ChangePasswords"];
    for name in names {
        match machine.action(bios, name).await {
            Err(BmcError::Unsupported { .. }) => {}
            action => return action,
        }
    }
    let settings = Machine::settings_path(bios);
    if settings != bios.path {
        let settings = machine.call.get(&settings).await?;
        for name in names {
            match machine.action(&settings, name).await {
                Err(BmcError::Unsupported { .. }) => {}
                action => return action,
            }
        }
    }
    Err(machine.call.unsupported("a UEFI password"))
}

/// A DPU always has a password.
fn or_default(password: &str) -> &str {
    if password.is_empty() { BLUEFIELD_DEFAULT } else { password }
}

async fn of_bluefield(machine: &Machine<'_>, bios: &Resource, new: &str, former: &[&str]) -> Result<(), BmcError> {
    let mut refused = Ok(());
    for old in former.iter().copied().map(or_default) {
        match patch_bluefield(machine, bios, or_default(new), old).await {
            Err(error @ BmcError::Refused { status: 400..=428 | 500, .. }) => refused = Err(error),
            answer => return answer,
        }
    }
    refused
}

async fn patch_bluefield(machine: &Machine<'_>, bios: &Resource, new: &str, old: &str) -> Result<(), BmcError> {
    if bios.body["Attributes"].get("CurrentUefiPassword").is_none() {
        bios_resource::filled(machine).await?;
        return Err(machine.call.unsupported("a UEFI password"));
    }
    let body = json!({ "Attributes": { "CurrentUefiPassword": old, "UefiPassword": new } });
    let answer = machine.patch(&Machine::settings_path(bios), &body).await;
    answer.map(drop).map_err(|error| without(error, &[new, old]))
}

/// The profile's job restarts the machine, and fails if the old password is wrong.
async fn by_profile(machine: &Machine<'_>, new: &str, old: &str) -> Result<String, BmcError> {
    let manager = machine.manager().await?;
    let name = ["OemManager.ImportSystemConfiguration", "EID_674_Manager.ImportSystemConfiguration"];
    let action = match machine.action(&manager, name[0]).await {
        Err(BmcError::Unsupported { .. }) => machine.action(&manager, name[1]).await?,
        action => action?,
    };
    let [old_text, new_text] = [old, new].map(words::in_xml);
    let profile = format!(
        "<SystemConfiguration><Component FQDD=\"BIOS.Setup.1-1\">\
         <Attribute Name=\"OldSetupPassword\">{old_text}</Attribute>\
         <Attribute Name=\"NewSetupPassword\">{new_text}</Attribute>\
         </Component></SystemConfiguration>"
    );
    let body = json!({
        "ShutdownType": "Forced",
        "ShareParameters": { "Target": "BIOS" },
        "ImportBuffer": profile,
    });
    let answer = machine.start(&action.target, &body).await.map_err(|error| without(error, &[old, new]))?;
    job_of(machine, &answer)
}

/// Masks passwords, which error bodies can repeat.
pub(crate) fn without(error: BmcError, secrets: &[&str]) -> BmcError {
    let BmcError::Refused { bmc, doing, status, message } = error else { return error };
    BmcError::Refused { bmc, doing, status, message: words::masked(&message, secrets) }
}
