//! `sitectl host accept-parts`.

use proto::site::{AcceptPartsRequest, AcceptedParts};

use crate::{connect::Controller, failure::Failure, output::Format};

#[derive(clap::Args)]
pub(crate) struct AcceptPartsArgs {
    /// Machine id or name
    host: String,
    /// Also lets the host be rented without the parts that it has lost
    #[arg(long)]
    missing: bool,
    /// What has moved between this host and another; the wrong answer can join two tenants
    #[arg(long, value_name = "WHAT", value_parser = ["cables", "adapters"])]
    moved: Option<String>,
}

impl AcceptPartsArgs {
    pub(super) async fn run(self, mut controller: Controller, format: Format) -> Result<String, Failure> {
        let Self { host, missing, moved } = self;
        let request = AcceptPartsRequest { host: host.clone(), missing, moved: moved.unwrap_or_default() };
        let failure = controller.failure();
        let parts = controller.site.accept_parts(request).await.map_err(failure)?.into_inner();
        format.answer(&parts, |parts| text(&host, parts))
    }
}

fn text(host: &str, parts: &AcceptedParts) -> String {
    let mut lines = Vec::from_iter(parts.accepted.iter().map(|change| format!("{host}: {change}")));
    if lines.is_empty() {
        lines.push(format!("{host}: the site has seen nothing to take in"));
    }
    if !parts.missing.is_empty() {
        lines.push(format!("still missing: {}", parts.missing.join(", ")));
        lines.push("Restart the host after its repair, or accept the loss with --missing.".to_owned());
    }
    lines.join("\n")
}
