//! Tells an NVUE that is away from one that fails. What a command says of that depends on how it reaches HBN.

use super::{
    command::{CommandFault, run},
    nvue_http,
};
use crate::config::HbnSection;

/// Returns true if NVUE fails at what it always answers, or hangs.
pub(crate) async fn is_nvue_away(hbn: &HbnSection) -> bool {
    if let Some(rest) = &hbn.rest {
        return nvue_http::answers(rest, hbn.command_timeout).await.is_err();
    }
    // Only the second command is known from every release of HBN.
    for arguments in [["show", "system"], ["config", "diff"]] {
        match run(&hbn.nv, &arguments, hbn.command_timeout).await {
            Ok(output) if !output.success() => (),
            Err(CommandFault::TimedOut { .. }) => return true,
            Ok(_) | Err(_) => return false,
        }
    }
    true
}
