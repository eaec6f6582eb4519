//! Says who would suffer what from an action on a host.
//!
//! An action can do its harm by letting other work go on. A host that is turned on continues its release, and one that is
//! retried continues its wipe or its update. So each harm follows from what the host has, and not only from the action.

use app::{ops::PassableStep, power::is_flashing, trouble::is_in_danger};
use fleet::HostRecord;
use proto::site::{HostRef, site_server::Site as _};
use tonic::Status;
use types::Timestamp;

use super::action::PowerOperation;
use crate::{api::as_viewer, ui::sources::PageSources};

/// What a host has that an action could harm.
#[derive(Default)]
pub(super) struct Stakes {
    host: String,
    /// It names the instance and its tenant, unless the host has none or that is deleted.
    instance: Option<String>,
    /// This tenant has given the host back, and its disks are not wiped yet.
    former_tenant: Option<String>,
    is_in_danger: bool,
    pub(super) is_flashing: bool,
    pub(super) may_have_unknown_tenant: bool,
}

impl Stakes {
    pub(super) async fn of(sources: &PageSources, record: &HostRecord) -> Result<Self, Status> {
        let ops = sources.site.ops();
        let detail = sources.site.get_host(as_viewer(HostRef { host: record.host.id.to_string() })).await?;
        let snapshot = ops.queries().snapshot(record, Timestamp::now());
        let mut stakes = Self {
            host: record.host.name.clone(),
            instance: None,
            former_tenant: Some(snapshot.tenancy.former_tenant.clone()).filter(|tenant| !tenant.is_empty()),
            is_in_danger: is_in_danger(&detail.into_inner().summary.unwrap_or_default()),
            is_flashing: is_flashing(record, &sources.packs.rules().of(record)),
            may_have_unknown_tenant: ops.may_run_other_system(record),
        };
        match &record.instance {
            Some(deleted) if deleted.deletion_requested_at.is_some() => {
                stakes.former_tenant = Some(deleted.tenant.clone());
            }
            Some(instance) => {
                stakes.instance =
                    Some(format!("instance {} of the tenant {}", instance.id_and_name(), instance.tenant));
            }
            None => {}
        }
        Ok(stakes)
    }

    pub(super) fn of_power(&self, operation: PowerOperation) -> Vec<String> {
        let host = &self.host;
        let mut harms = Vec::new();
        if operation != PowerOperation::Off && self.is_in_danger {
            harms.push(format!("{host} still has an alert of danger, such as a leak, and would get power."));
        }
        if operation != PowerOperation::On && self.is_flashing {
            harms.push(format!("Firmware or a DPU's system may be being written, so {host} may never start again."));
        }
        if let Some(instance) = &self.instance {
            harms.push(match operation {
                PowerOperation::Off => format!("This stops {instance} at once. What it has not saved is lost."),
                PowerOperation::Cycle => format!("This restarts {instance} at once. What it has not saved is lost."),
                PowerOperation::On => format!("This can start {instance}, which has not asked for that."),
            });
        }
        if self.may_have_unknown_tenant {
            harms.push(format!("{host} may have a tenant that the site's restored database does not know."));
        }
        if operation != PowerOperation::Off {
            harms.extend(self.of_release());
        }
        harms
    }

    pub(super) fn of_retry(&self) -> Vec<String> {
        let restart = self.instance.as_ref().map(|instance| format!("The work that goes on can restart {instance}."));
        restart.into_iter().chain(self.of_release()).collect()
    }

    pub(super) fn of_step(&self, step: &PassableStep) -> Vec<String> {
        let mut harms = Vec::new();
        if let Some(disks) = &step.erases {
            harms.push(format!("After this step, {} erases {disks} for good.", self.host));
        } else {
            harms.extend(self.of_release());
        }
        if step.begins_update
            && let Some(instance) = &self.instance
        {
            harms.push(format!("After this step, an update restarts {instance}. What it has not saved is lost."));
        }
        harms
    }

    fn of_release(&self) -> Option<String> {
        let tenant = self.former_tenant.as_ref()?;
        Some(format!(
            "The tenant {tenant} has deleted its instance. The release goes on, and erases that tenant's disks for good \
             unless a step of the site keeps them."
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whatever_lets_a_release_go_on_names_the_disks_that_it_erases() {
        let released = Stakes { former_tenant: Some("globex".to_owned()), ..Stakes::default() };
        for harms in
            [released.of_power(PowerOperation::On), released.of_power(PowerOperation::Cycle), released.of_retry()]
        {
            assert!(harms.len() == 1 && harms[0].contains("globex") && harms[0].contains("erases"), "{harms:?}");
        }
        assert!(released.of_power(PowerOperation::Off).is_empty());
    }

    #[test]
    fn a_free_host_is_harmed_only_while_it_leaks_is_flashed_or_may_not_be_free() {
        let harmed = |stakes: Stakes| [PowerOperation::On, PowerOperation::Off].map(|one| stakes.of_power(one).len());
        assert_eq!(harmed(Stakes::default()), [0, 0]);
        assert_eq!(harmed(Stakes { is_in_danger: true, ..Stakes::default() }), [1, 0]);
        assert_eq!(harmed(Stakes { is_flashing: true, ..Stakes::default() }), [0, 1]);
        assert_eq!(harmed(Stakes { may_have_unknown_tenant: true, ..Stakes::default() }), [1, 1]);
    }
}
