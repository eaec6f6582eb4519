//! The routes of the daemon's two gRPC services.

use proto::site::site_server::SiteServer;
use tonic::service::Routes;

use super::{
    forge::{ForgeService, ForgeWire},
    guarded::Guarded,
    site::SiteService,
};

/// Limit for messages to the operator interface.
const MAX_MESSAGE_BYTES: usize = 8 << 20;

/// Adds the site protocol and the operator interface to `routes`.
pub(crate) fn add_services(routes: Routes, forge: Guarded<ForgeService>, operator: Guarded<SiteService>) -> Routes {
    routes
        .add_service(ForgeWire::new(forge.into_inner()))
        .add_service(SiteServer::new(operator.into_inner()).max_decoding_message_size(MAX_MESSAGE_BYTES))
}

#[cfg(test)]
mod tests {
    use app::{RuleSettings, Site};
    use tonic::{Code, Request};

    use super::*;
    use crate::api::call::{Callers, as_viewer};

    async fn refusal(service: &impl Callers, request: Request<()>) -> Option<Code> {
        service.for_reader(request).await.err().map(|status| status.code())
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn only_a_guarded_service_refuses_a_request_without_a_caller() {
        let store = store::Store::open("sqlite::memory:").await.unwrap();
        let settings = RuleSettings {
            switches: rules::Site::default(),
            options: rules::LoadOptions::default(),
            dir: None,
            changed_share: fleet::Config::default().rules_changed_share,
            replace: false,
        };
        let site = Site::open(store, None, settings).await.unwrap();
        let forge = ForgeService::of(&site);
        let operator = SiteService::of(&site);
        assert_eq!(refusal(&forge, Request::new(())).await, None);
        assert_eq!(refusal(&operator, Request::new(())).await, None);

        let forge = Guarded::new(forge).into_inner();
        let operator = Guarded::new(operator).into_inner();
        assert_eq!(refusal(&forge, Request::new(())).await, Some(Code::PermissionDenied));
        assert_eq!(refusal(&operator, Request::new(())).await, Some(Code::PermissionDenied));
        assert_eq!(refusal(&forge, as_viewer(())).await, None);
        assert_eq!(refusal(&operator, as_viewer(())).await, None);
    }
}
