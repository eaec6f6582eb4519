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
    /// An InfiniBand port that you have found in the host, with its slot as in `ib status`; it corrects a wrong answer
    #[arg(long = "port", value_name = "SLOT=GUID", conflicts_with = "moved")]
    ports: Vec<String>,
    /// Confirms that `--port` takes a port from the host of this name
    #[arg(long, value_name = "HOST", requires = "ports")]
    take_from: Vec<String>,
}

impl AcceptPartsArgs {
    pub(super) async fn run(self, mut controller: Controller, format: Format) -> Result<String, Failure> {
        let Self { host, missing, moved, ports, take_from } = self;
        let has_answered = moved.is_some() || !ports.is_empty();
        let request =
            AcceptPartsRequest { host: host.clone(), missing, moved: moved.unwrap_or_default(), ports, take_from };
        let failure = controller.failure();
        let parts = controller.site.accept_parts(request).await.map_err(failure)?.into_inner();
        format.answer(&parts, |parts| text(&host, parts, has_answered))
    }
}

fn text(host: &str, parts: &AcceptedParts, has_answered: bool) -> String {
    let mut lines = Vec::from_iter(parts.accepted.iter().map(|change| format!("{host}: {change}")));
    if lines.is_empty() {
        lines.push(format!("{host}: the site has seen nothing to take in"));
        if has_answered {
            lines.push("To correct an earlier answer, or to take in a new adapter, name it with --port.".to_owned());
        } else {
            lines.push("It sees a moved InfiniBand cable only while the host is on.".to_owned());
        }
    } else if has_answered {
        lines.push(format!(
            "In a minute, check that `sitectl ib status {host}` has no port left in doubt. Name such a one with --port."
        ));
    }
    if !parts.missing.is_empty() {
        lines.push(format!("still missing: {}", parts.missing.join(", ")));
        lines.push("Restart the host after its repair, or accept the loss with --missing.".to_owned());
    }
    lines.join("\n")
}
