//! The calls on the controller's version.

use proto::forge;
use tonic::{Request, Response};

use super::convert::ForgeResult;
use crate::api::{call::Callers as _, forge::service::ForgeService};

pub(super) async fn version(
    service: &ForgeService,
    request: Request<forge::VersionRequest>,
) -> ForgeResult<forge::BuildInfo> {
    // It has the prefixes of the site.
    let shows_config = request.get_ref().display_config && service.caller_of(&request).tenant().is_none();
    Ok(Response::new(forge::BuildInfo {
        build_version: env!("CARGO_PKG_VERSION").to_owned(),
        rust_version: env!("CARGO_PKG_RUST_VERSION").to_owned(),
        runtime_config: shows_config.then(|| service.runtime_config()),
        reads_os_images: true,
        reads_image_options: true,
        ..Default::default()
    }))
}
