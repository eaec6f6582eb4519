//! What the report says about extension services. This agent runs none.

use proto::forge::{
    DpuExtensionServiceDeploymentStatus as State, DpuExtensionServiceStatusObservation,
    ManagedHostDpuExtensionServiceConfig, ManagedHostNetworkConfigResponse,
};

/// The version of the instance's services, only if there is none to start or to end.
pub(super) fn version(desired: &ManagedHostNetworkConfigResponse) -> Option<String> {
    let (instance, sent) = (desired.instance.as_ref()?, &desired.dpu_extension_services);
    let wishes = instance.config.as_ref().and_then(|config| config.dpu_extension_services.as_ref());
    let none = sent.is_empty() && wishes.is_none_or(|wishes| wishes.service_configs.is_empty());
    Some(instance.dpu_extension_service_version.clone()).filter(|version| none && !version.is_empty())
}

/// A service that should run has failed. One that was removed may still run, if NICo's agent started it before this one
/// took over: to call it terminated would give the host to the next tenant with it.
pub(super) fn observations(desired: &ManagedHostNetworkConfigResponse) -> Vec<DpuExtensionServiceStatusObservation> {
    let observation = |service: &ManagedHostDpuExtensionServiceConfig| DpuExtensionServiceStatusObservation {
        service_id: service.service_id.clone(),
        service_type: service.service_type,
        service_name: service.name.clone(),
        version: service.version.clone(),
        removed: service.removed.clone(),
        state: match service.removed {
            Some(_) => State::DpuExtensionServiceUnknown.into(),
            None => State::DpuExtensionServiceFailed.into(),
        },
        components: Vec::new(),
        message: "The agent of this DPU runs no extension services".into(),
    };
    desired.dpu_extension_services.iter().map(observation).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_version_without_services_is_acknowledged() {
        let (failed, unknown) = (State::DpuExtensionServiceFailed, State::DpuExtensionServiceUnknown);
        let (desired, removed) = (json!({ "service_id": "a" }), json!({ "service_id": "b", "removed": "2031-01-01" }));
        for (wishes, sent, acknowledged, states) in [
            (json!([]), json!([]), Some("V2-T2"), vec![]),
            (json!([desired]), json!([desired]), None, vec![failed]),
            (json!([desired]), json!([]), None, vec![]),
            (json!([]), json!([desired, removed]), None, vec![failed, unknown]),
            (json!([]), json!([removed]), None, vec![unknown]),
        ] {
            let config = json!({ "dpu_extension_services": { "service_configs": wishes } });
            let instance = json!({ "config": config, "dpu_extension_service_version": "V2-T2" });
            let desired = json!({ "instance": instance, "dpu_extension_services": sent });
            let desired = serde_json::from_value(desired).unwrap();
            let seen: Vec<State> = observations(&desired).iter().map(|service| service.state()).collect();
            assert_eq!((version(&desired).as_deref(), seen), (acknowledged, states), "{wishes} {sent}");
        }
    }
}
