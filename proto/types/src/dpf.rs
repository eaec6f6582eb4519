//! The names of the objects that `dpf-worker` makes in Kubernetes.

/// A node's name has at most 48 characters, and a machine id has 59. So a name takes only the end of the id.
const ID_CHARACTERS: usize = 16;

fn end_of(id: &str) -> &str {
    id.get(id.len().saturating_sub(ID_CHARACTERS)..).unwrap_or(id)
}

/// Returns the name of the `DPUNode` of the host with this machine id.
#[must_use]
pub fn node_name(host: &str) -> String {
    format!("node-{}", end_of(host))
}

/// Returns the name of the `DPUDevice` of the DPU with this machine id.
#[must_use]
pub fn device_name(dpu: &str) -> String {
    format!("device-{}", end_of(dpu))
}
