//! Which extension services the DPUs of a host should run or end, and whether they have confirmed that. Pure.
//!
//! All DPUs of the host run them, while the host is on its tenant's network.

use proto::forge::{self, DpuExtensionServiceDeploymentStatus as State};
use types::Timestamp;

use super::convergence::NetworkVersions;
use crate::records::{Dpu, ExtensionService, Host, HostRecord, Instance};

/// A service as DPUs are told of it.
#[derive(Debug, Clone, Copy)]
pub struct DesiredService<'a> {
    /// The service, in the desired version.
    pub service: &'a ExtensionService,
    /// Since when it should not run.
    pub removed: Option<Timestamp>,
}

/// Why a service does not count as running, or as ended. In words for tenants, to follow its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ServiceWait {
    #[error("is not running yet")]
    Starting,
    #[error("has not ended yet")]
    Ending,
    #[error("has failed")]
    Failed,
    #[error("waits for the site's operators: the host no longer supports extension services")]
    Unsupported,
}

/// The services that a host's DPUs have to run or remove.
pub fn desired_services<'a>(host: &Host, instance: Option<&'a Instance>) -> Vec<DesiredService<'a>> {
    let Some(instance) = instance else { return Vec::new() };
    let Some(services) = &instance.services else { return Vec::new() };
    let removed = instance.deletion_requested_at.filter(|_| host.use_admin_network);
    let wanted = services.wanted.iter().filter(|_| !host.use_admin_network || removed.is_some());
    let former = services.removed.iter().map(|(service, at)| DesiredService { service, removed: Some(*at) });
    wanted.map(|service| DesiredService { service, removed }).chain(former).collect()
}

impl DesiredService<'_> {
    /// As the DPU's configuration has it.
    pub(crate) fn on_the_wire(self) -> forge::ManagedHostDpuExtensionServiceConfig {
        forge::ManagedHostDpuExtensionServiceConfig {
            service_id: self.service.id.to_string(),
            version: self.service.version.to_string(),
            name: self.service.name.clone(),
            removed: self.removed.map(|at| at.to_string()),
            service_type: forge::DpuExtensionServiceType::KubernetesPod.into(),
            data: self.service.data.clone(),
            ..Default::default()
        }
    }

    /// The first DPU that has not confirmed it.
    pub fn unconfirmed(self, record: &HostRecord) -> Option<(&Dpu, ServiceWait)> {
        record.dpus.iter().find_map(|dpu| Some((dpu, self.wait_for(record, dpu)?)))
    }

    fn wait_for(self, record: &HostRecord, dpu: &Dpu) -> Option<ServiceWait> {
        // This product's agent neither starts pods nor ends those that another agent has left.
        if record.observations.get(&dpu.id).and_then(|seen| seen.is_of_own_agent()) == Some(true) {
            return Some(ServiceWait::Unsupported);
        }
        match (self.reported_state(record, dpu), self.removed) {
            (Some(State::DpuExtensionServiceRunning), None) | (Some(State::DpuExtensionServiceTerminated), Some(_)) => {
                None
            }
            (_, Some(_)) => Some(ServiceWait::Ending),
            (Some(State::DpuExtensionServiceFailed | State::DpuExtensionServiceError), None) => {
                Some(ServiceWait::Failed)
            }
            (_, None) => Some(ServiceWait::Starting),
        }
    }

    /// The state in a DPU's last report, unless that answers an earlier configuration.
    fn reported_state(self, record: &HostRecord, dpu: &Dpu) -> Option<State> {
        let details = &record.observations.get(&dpu.id)?.details;
        // DPUs on the admin network are not told the version of the list.
        let list = record.instance.as_ref()?.extension_service_version().to_string();
        if NetworkVersions::desired(record, dpu).instance.is_some() && details.extension_service_version != Some(list) {
            return None;
        }
        let (id, version) = (self.service.id.to_string(), self.service.version.to_string());
        let removed = self.removed.map(|at| at.to_string()).unwrap_or_default();
        let mut all = details.extension_services.iter();
        Some(all.find(|seen| seen.service_id == id && seen.version == version && seen.removed() == removed)?.state())
    }
}
