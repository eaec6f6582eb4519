//! Sends changes to a BIOS. A BMC refuses a whole request for one attribute, so this finds out which it takes.

use serde_json::{Map, Value, json};

use crate::{
    BmcError, Class,
    bios_registry::Registry,
    boot::job_id,
    idrac,
    machine::Machine,
    setup::{self, Changes},
    transport::Resource,
};

/// What a setup of a BIOS has come to.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct BiosSetup {
    /// The job that applies the settings, if there is one.
    pub job: Option<String>,
    /// Needed attributes that the BMC refuses and that no restart will make writable, each with its message.
    pub refused: Vec<(String, String)>,
}

/// Tries each doubtful attribute alone, then writes all that are not refused in one request.
pub(crate) async fn write(
    machine: &Machine<'_>,
    bios: &Resource,
    registry: &Registry,
    Changes { allowed: mut attributes, doubtful, needed }: Changes,
) -> Result<BiosSetup, BmcError> {
    let path = match machine.class {
        Class::Supermicro => bios.path.clone(),
        _ => Machine::settings_path(bios),
    };
    let (mut refused, mut may_have_job) = (Vec::new(), false);
    for (name, value) in doubtful {
        // Without an apply time, an iDRAC only notes the value.
        match machine.patch(&path, &json!({ "Attributes": { &name: value } })).await {
            Ok(answer) => {
                may_have_job |= answer.task(&machine.call).is_some();
                attributes.insert(name, value);
            }
            // A busy BMC answers with the same status. Whether it is shows in the next request, if there is one.
            Err(BmcError::Refused { status: 400, message, .. })
                if !attributes.is_empty() || message.contains(&name) || setup::says_read_only(&message) =>
            {
                refused.push((name, message));
            }
            Err(error) => return Err(error),
        }
    }
    if may_have_job && machine.class == Class::Dell {
        idrac::clear_jobs(machine).await?;
    }
    let job = write_together(machine, &path, &mut attributes, &mut refused).await?;
    let changes_others = needed.iter().any(|name| attributes.contains_key(name));
    refused.retain(|(name, _)| needed.contains(name) && !(changes_others && registry.may_depend_on_others(name)));
    Ok(BiosSetup { job, refused })
}

/// Moves the attributes that the BMC calls read-only to `refused`. Returns the job, if there is one.
async fn write_together(
    machine: &Machine<'_>,
    path: &str,
    attributes: &mut Map<String, Value>,
    refused: &mut Vec<(String, String)>,
) -> Result<Option<String>, BmcError> {
    while !attributes.is_empty() {
        let mut body = json!({ "Attributes": attributes });
        if machine.class == Class::Dell {
            body["@Redfish.SettingsApplyTime"] = json!({ "ApplyTime": "OnReset" });
        }
        let answer = machine.patch(path, &body).await;
        if let Err(BmcError::Refused { status: 400, message, .. }) = &answer {
            let dropped = setup::drop_read_only(attributes, message);
            if !dropped.is_empty() {
                refused.extend(dropped.into_iter().map(|name| (name, message.clone())));
                continue;
            }
        }
        let job = answer?.task(&machine.call).map(|path| job_id(&path));
        if job.is_none() && machine.class == Class::Dell {
            return Err(machine.call.unexpected("the iDRAC accepted the BIOS settings but returned no job".into()));
        }
        return Ok(job);
    }
    Ok(None)
}
