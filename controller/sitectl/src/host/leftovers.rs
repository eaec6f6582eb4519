//! What a forced deletion leaves behind in other systems.

use fleet::RequestKind;
use proto::site::{HostRef, HostRequest};

use crate::{connect::Controller, terminal};

/// Names the objects that this request leaves in DPF. Call it before the request, which deletes the host's records.
pub(super) async fn warn_of_leftovers(controller: &mut Controller, request: &HostRequest) {
    if request.withdraw || !matches!(request.kind.parse(), Ok(RequestKind::ForceDelete)) {
        return;
    }
    // If the host cannot be read, the request itself says why.
    let Ok(response) = controller.site.get_host(HostRef { host: request.host.clone() }).await else { return };
    let host = response.into_inner();
    if host.dpf_objects.is_empty() {
        return;
    }
    let name = host.summary.unwrap_or_default().name;
    let objects = host.dpf_objects.join(" ");
    terminal::warn(&format!(
        "`force_delete` leaves {name} in DPF. To remove it there, run this in DPF's namespace: kubectl delete {objects}"
    ));
}
