//! The id that the controller's installation leaves on a DPU as its last step.

use std::path::Path;

/// `None` on a DPU that was installed in another way.
pub(crate) fn installation_id(state_dir: &Path) -> Option<String> {
    let text = types::read_document(&state_dir.join("installation-id"), 128).ok()?;
    Some(text.trim().to_owned()).filter(|id| !id.is_empty())
}
