//! A guard that no rule can override: the addresses of an instance are released only after every DPU of its host has
//! confirmed that it no longer uses them. Rules wait for that; if they do not, the release is refused.

use fleet::{
    HostRecord,
    network::{Unconfirmed, desired_services, unconfirmed_network},
};

use super::ActionError;

/// Refuses to release what the host's network used before its last change.
///
/// # Errors
/// [`ActionError::Held`] with the first DPU that may still use it, and why.
pub(super) fn check_former_network(record: &HostRecord) -> Result<(), ActionError> {
    match record.instance.as_ref().and_then(|_| unconfirmed_network(record)) {
        Some(Unconfirmed::MissingDpu(place)) => {
            let why = "is not known, so nobody reports that it has released them".to_owned();
            Err(ActionError::Held { dpu: format!("at place {place}"), why })
        }
        Some(Unconfirmed::Dpu(dpu, why)) => Err(ActionError::Held { dpu: dpu.name.clone(), why: why.to_string() }),
        None => Ok(()),
    }
}

/// Refuses to release an instance while the tenant's network is still the DPUs' desired one, or a DPU may still run
/// one of its extension services.
///
/// # Errors
/// [`ActionError::Held`], as above.
pub(super) fn check_instance(record: &HostRecord) -> Result<(), ActionError> {
    check_former_network(record)?;
    for desired in desired_services(&record.host, record.instance.as_ref()) {
        if let Some((dpu, _)) = desired.unconfirmed(record) {
            let why = format!("may still run extension service `{}`", desired.service.name);
            return Err(ActionError::Held { dpu: dpu.name.clone(), why });
        }
    }
    match record.dpus.first() {
        Some(dpu) if record.instance.is_some() && !record.host.use_admin_network => {
            Err(ActionError::Held { dpu: dpu.name.clone(), why: "is still to run the tenant's network".to_owned() })
        }
        _ => Ok(()),
    }
}
