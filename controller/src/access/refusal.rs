//! Refused calls as HTTP responses. For the layers around all services.

use app::ops::Caller;
use tonic::{Status, codegen::http};

/// NICo's agent reinstalls itself if this call fails with any status but INTERNAL.
const UPGRADE_CHECK: &str = "/forge.Forge/DpuAgentUpgradeCheck";

/// The response to a refused call, given the path of its method. No refusal makes the agents of a site reinstall
/// themselves, e.g. that of a standby.
pub(crate) fn refuse<A: Default>(path: &str, refusal: Status) -> http::Response<A> {
    match path {
        UPGRADE_CHECK => Status::internal(refusal.message()).into_http(),
        _ => refusal.into_http(),
    }
}

/// Rewrites the message of an error, so that it has the names that the caller has given, and not the stored ones.
pub(super) fn use_own_names<A>(caller: &Caller, response: &mut http::Response<A>) {
    if caller.tenant().is_some()
        && let Some(status) = Status::from_header_map(response.headers())
    {
        // This fails only for a text that is no header's value, and messages are percent-encoded.
        let _ = Status::new(status.code(), caller.in_own_names(status.message())).add_header(response.headers_mut());
    }
}

#[cfg(test)]
mod tests {
    use tonic::Code;

    use super::*;

    #[test]
    fn no_refusal_makes_an_agent_reinstall_itself() {
        for (path, code) in [(UPGRADE_CHECK, Code::Internal), ("/forge.Forge/Version", Code::Unavailable)] {
            let response = refuse::<()>(path, Status::unavailable("a standby"));
            let status = Status::from_header_map(response.headers()).unwrap();
            assert_eq!((status.code(), status.message()), (code, "a standby"), "{path}");
        }
    }
}
