//! What healthy DPUs report, for tests and benches that play an agent.

use proto::{MachineId, forge, health};

/// A report of a DPU that says it is well and nothing else.
#[must_use]
pub fn healthy(dpu: &MachineId) -> forge::DpuNetworkStatus {
    forge::DpuNetworkStatus {
        dpu_machine_id: Some(dpu.into()),
        dpu_health: Some(health::HealthReport::default()),
        ..Default::default()
    }
}

/// A healthy report of what a DPU was told to run.
#[must_use]
pub fn acknowledgement(dpu: &MachineId, config: &forge::ManagedHostNetworkConfigResponse) -> forge::DpuNetworkStatus {
    let instance = Some(config.instance_network_config_version.clone()).filter(|version| !version.is_empty());
    let if_any = |text: &str| if text.is_empty() { Vec::new() } else { vec![text.to_owned()] };
    let interfaces = config.tenant_interfaces.iter().map(|interface| forge::InstanceInterfaceStatusObservation {
        function_type: interface.function_type,
        virtual_function_id: interface.virtual_function_id,
        mac_address: Some("02:00:5e:00:00:01".into()),
        addresses: if_any(&interface.ip),
        gateways: if_any(&interface.gateway),
        internal_uuid: interface.internal_uuid.clone(),
        ..Default::default()
    });
    forge::DpuNetworkStatus {
        network_config_version: Some(config.managed_host_config_version.clone()),
        instance_network_config_version: instance,
        interfaces: interfaces.collect(),
        instance_id: config.instance_id.clone(),
        ..healthy(dpu)
    }
}
