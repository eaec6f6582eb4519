//! Corrects single fields of a host or an expected host.
//!
//! The stored description is changed and then added again, so every check of a new description applies. A client cannot do
//! that itself, because it cannot read the passwords of an expected host.

use fleet::{HostRecord, SiteCache};
use proto::site::{BmcSpec, DpuSpec, HostPlan, HostSpec, UpdateHostRequest};
use store::ExpectedHost;

use crate::{
    inventory::{DEFAULT_BMC_USER, complete_known, description_of},
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::{OpError, invalid},
        names::{cached_host, expected_host},
    },
    site_file::is_expected,
};

impl Operations {
    /// Changes what the request names of a host or an expected host, and returns the changes.
    pub async fn update_host(&self, caller: &Caller, request: &UpdateHostRequest) -> Result<HostPlan, OpError> {
        caller.require(Permission::Operate)?;
        let _turn = self.updating_host.lock().await;
        let site = self.store.cached().await?;
        let expected = self.store.read().await?.expected_hosts().await?;
        let described = [match cached_host(&site, &request.host) {
            Ok(record) => updated_host(&record, request, &expected)?,
            Err(unknown) => match expected_host(&expected, &request.host) {
                Err(OpError::NotFound(_)) => return Err(unknown),
                found => updated_expected_host(&found?.spec, request, &expected, &site)?,
            },
        }];
        let plan = Box::pin(self.plan_hosts(caller, &described)).await?.pop().unwrap_or_default();
        if !request.dry_run {
            Box::pin(self.add_hosts(caller, &described)).await?;
        }
        Ok(plan)
    }
}

fn updated_host(
    record: &HostRecord,
    request: &UpdateHostRequest,
    expected: &[ExpectedHost],
) -> Result<HostSpec, OpError> {
    let name = &record.host.name;
    let mut keys = request.labels.keys().chain(&request.remove_labels);
    if let Some(key) = keys.find(|key| record.host.operator_labels.get(key).is_some()) {
        return Err(OpError::FailedPrecondition(format!(
            "label `{key}` of {name} was set with `sitectl host label`, which takes precedence: change it with that command"
        )));
    }
    check_not_expected(name, request, expected)?;
    let mut spec = changed(description_of(record), request)?;
    set_login(spec.bmc.get_or_insert_default(), request.bmc_password.as_deref());
    for bmc in spec.dpus.iter_mut().filter_map(|dpu| dpu.bmc.as_mut()) {
        set_login(bmc, request.dpu_bmc_password.as_deref());
    }
    Ok(spec)
}

/// A BMC that is described without a login keeps its own. A stored password must not count as one that the operator has
/// given, because it would then be sent to a new address before that has shown the same machine.
fn set_login(bmc: &mut BmcSpec, given_password: Option<&str>) {
    if let Some(password) = given_password {
        password.clone_into(&mut bmc.password);
        if bmc.username.is_empty() {
            DEFAULT_BMC_USER.clone_into(&mut bmc.username);
        }
    } else if !bmc.url.is_empty() {
        bmc.username.clear();
        bmc.password.clear();
    }
}

/// A description is matched with a stored one by its name, serial number or BMC. So this refuses a change after which it
/// would match another host, or none.
fn updated_expected_host(
    before: &HostSpec,
    request: &UpdateHostRequest,
    expected: &[ExpectedHost],
    site: &SiteCache,
) -> Result<HostSpec, OpError> {
    check_not_expected(&before.name, request, expected)?;
    let mut spec = changed(before.clone(), request)?;
    if let Some(password) = &request.dpu_bmc_password {
        spec.dpu_bmc.get_or_insert_default().password.clone_from(password);
        // A DPU's own password would take precedence over the common one.
        for own in spec.dpus.iter_mut().filter_map(|dpu| dpu.bmc.as_mut()).filter(|bmc| !bmc.password.is_empty()) {
            own.password.clone_from(password);
        }
    }
    if !is_same(&spec.name, &before.name) && !is_same(&spec.serial, &before.serial) {
        return Err(invalid("name", "an expected host is renamed by its serial number, so set that first"));
    }
    if !complete_known(std::slice::from_ref(&spec), site).iter().all(is_expected) {
        return Err(OpError::FailedPrecondition("another host has that serial number or that BMC".to_owned()));
    }
    Ok(spec)
}

/// Refuses a new name or serial number that another expected host has.
fn check_not_expected(own_name: &str, request: &UpdateHostRequest, expected: &[ExpectedHost]) -> Result<(), OpError> {
    let mut others = expected.iter().map(|host| &host.spec).filter(|other| other.name != own_name);
    match others.find(|other| is_same(request.name(), &other.name) || is_same(request.serial(), &other.serial)) {
        Some(other) => {
            Err(OpError::FailedPrecondition(format!("the expected host {} has that name or serial number", other.name)))
        }
        None => Ok(()),
    }
}

fn is_same(typed: &str, stored: &str) -> bool {
    !stored.is_empty() && typed.trim().eq_ignore_ascii_case(stored)
}

/// Returns the description with the request's values.
fn changed(mut spec: HostSpec, request: &UpdateHostRequest) -> Result<HostSpec, OpError> {
    check_values(request)?;
    let bmc = spec.bmc.get_or_insert_default();
    bmc.never_lock = request.never_lock.unwrap_or(bmc.never_lock);
    for (field, given) in [
        (&mut spec.name, &request.name),
        (&mut spec.serial, &request.serial),
        (&mut spec.rack, &request.rack),
        (&mut spec.instance_type, &request.instance_type),
        (&mut spec.mac, &request.mac),
        (&mut bmc.url, &request.bmc_url),
        (&mut bmc.mac, &request.bmc_mac),
        (&mut bmc.vendor, &request.bmc_vendor),
        (&mut bmc.system_id, &request.bmc_system_id),
        (&mut bmc.username, &request.bmc_username),
        (&mut bmc.password, &request.bmc_password),
    ] {
        if let Some(value) = given {
            field.clone_from(value);
        }
    }
    if request.oob_macs.is_some() {
        spec.oob_macs.clone_from(&request.oob_macs);
    }
    for key in &request.remove_labels {
        if spec.labels.remove(key).is_none() {
            return Err(OpError::NotFound(format!("the host has no label `{}`", types::excerpt(key).escape_default())));
        }
    }
    spec.labels.extend(request.labels.clone());
    change_dpus(&mut spec.dpus, request)?;
    Ok(spec)
}

fn check_values(request: &UpdateHostRequest) -> Result<(), OpError> {
    for (field, given) in [
        ("name", &request.name),
        ("bmc_username", &request.bmc_username),
        ("bmc_password", &request.bmc_password),
        ("dpu_bmc_password", &request.dpu_bmc_password),
    ] {
        if given.as_ref().is_some_and(|value| value.trim().is_empty()) {
            return Err(invalid(field, "is empty"));
        }
    }
    if request.bmc_username.is_some() && request.bmc_password.is_none() {
        return Err(invalid("bmc_username", "needs that user's password"));
    }
    Ok(())
}

fn change_dpus(dpus: &mut [DpuSpec], request: &UpdateHostRequest) -> Result<(), OpError> {
    for (name, mac) in &request.dpu_oob_macs {
        find_dpu(dpus, name)?.oob_mac.clone_from(mac);
    }
    for (name, mac) in &request.dpu_bmc_macs {
        find_dpu(dpus, name)?.bmc.get_or_insert_default().mac.clone_from(mac);
    }
    Ok(())
}

fn find_dpu<'a>(dpus: &'a mut [DpuSpec], typed: &str) -> Result<&'a mut DpuSpec, OpError> {
    let found = dpus.iter_mut().find(|dpu| is_same(typed, &dpu.name) || is_same(typed, &dpu.serial));
    found.ok_or_else(|| OpError::NotFound(format!("the host has no DPU `{}`", types::excerpt(typed).escape_default())))
}
