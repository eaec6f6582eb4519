//! Tells an NVUE that is away from one that fails. What a command says of that depends on how it reaches HBN.

use super::{command::run, nvue_http};
use crate::config::HbnSection;

/// Returns true if NVUE fails at what it always answers. One that hangs counts as there.
pub(crate) async fn is_nvue_away(hbn: &HbnSection) -> bool {
    if let Some(rest) = &hbn.rest {
        return nvue_http::answers(rest, hbn.command_timeout).await.is_err();
    }
    // Only the second command is known from every release of HBN.
    for arguments in [["show", "system"], ["config", "diff"]] {
        let has_failed = run(&hbn.nv, &arguments, hbn.command_timeout).await.is_ok_and(|output| !output.success());
        if !has_failed {
            return false;
        }
    }
    true
}
