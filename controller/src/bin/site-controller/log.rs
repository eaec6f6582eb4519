//! Where log lines and traces go.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use controller::{Log, LogFormat};
use opentelemetry::trace::TracerProvider as _;
use opentelemetry_otlp::{SpanExporter, WithExportConfig as _};
use opentelemetry_sdk::{Resource, trace::SdkTracerProvider};
use tracing::Level;
use tracing_subscriber::{EnvFilter, Layer as _, filter::Targets, prelude::*};

/// How long a stop waits for a collector.
const LAST_EXPORT: Duration = Duration::from_secs(2);

/// The crates of the controller, whose names are the targets of their log lines.
const CRATES: [&str; 4] = ["controller", "app", "fleet", "store"];

/// Refuses settings with which [`start`] would fail.
pub(crate) fn check(log: &Log) -> Result<()> {
    filter(log)?;
    log.otlp.as_deref().map_or(Ok(()), |collector| exporter(collector).map(drop))
}

/// Writes lines from now on, and sends traces if there is a collector. Those that it does not take are dropped.
pub(crate) fn start(log: &Log) -> Result<Option<SdkTracerProvider>> {
    let lines = tracing_subscriber::fmt::layer().with_writer(std::io::stderr);
    let lines = match log.format {
        LogFormat::Text => lines.with_ansi(false).boxed(),
        LogFormat::Json => lines.json().boxed(),
    };
    let provider = log.otlp.as_deref().map(exporter).transpose()?.map(|exporter| {
        let resource = Resource::builder().with_service_name("site-controller").build();
        SdkTracerProvider::builder().with_resource(resource).with_batch_exporter(exporter).build()
    });
    // Only ours: each export would cause spans of its own.
    let traces = provider.as_ref().map(|provider| {
        let layer = tracing_opentelemetry::layer().with_tracer(provider.tracer("site-controller"));
        layer.with_filter(Targets::new().with_targets(CRATES.map(|name| (name, Level::INFO))))
    });
    tracing_subscriber::registry().with(lines.with_filter(filter(log)?)).with(traces).init();
    Ok(provider)
}

/// Sends the last traces.
pub(crate) async fn finish(provider: Option<SdkTracerProvider>) {
    let Some(provider) = provider else { return };
    if let Ok(Err(error)) = tokio::task::spawn_blocking(move || provider.shutdown_with_timeout(LAST_EXPORT)).await {
        tracing::warn!(%error, "the last traces were not sent");
    }
}

fn filter(log: &Log) -> Result<EnvFilter> {
    EnvFilter::try_new(for_all_crates(&log.filter)).with_context(|| format!("log.filter: `{}`", log.filter))
}

/// Makes the target `controller` stand for all of [`CRATES`], and `controller::MODULE` for that module in any of them.
/// The added directives come first, so that one which names a crate itself overrides them.
fn for_all_crates(filter: &str) -> String {
    let mut directives = Vec::new();
    for rest in filter.split(',').filter_map(|directive| directive.strip_prefix("controller")) {
        let (module, level) = rest.split_at(rest.find(['[', '=']).unwrap_or(rest.len()));
        match module {
            "::store" => directives.push(format!("store{level}")),
            "::api" => directives.push(format!("app::ops{level}")),
            _ => directives.extend(CRATES[1..].iter().map(|name| format!("{name}{rest}"))),
        }
    }
    directives.push(filter.to_owned());
    directives.join(",")
}

fn exporter(collector: &str) -> Result<SpanExporter> {
    ensure!(collector.starts_with("http://"), "log.otlp: has to begin with http://; for TLS, run a collector here");
    SpanExporter::builder().with_tonic().with_endpoint(collector).build().context("log.otlp")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_target_controller_covers_all_its_crates() {
        for (filter, target, is_written) in [
            ("warn,controller=debug", "store::writer::commit", true),
            ("warn,controller=debug", "app::reconcile::worker", true),
            ("warn,controller=debug", "hyper", false),
            ("warn,controller::reconcile=debug", "app::reconcile::worker", true),
            ("warn,controller::reconcile=debug", "app::act::journal", false),
            ("warn,controller::store=debug", "store::leader::lock", true),
            ("warn,controller::api=debug", "app::ops::allocate", true),
            ("controller=debug,store=warn", "store::leader::lock", false),
            ("debug,controller=warn", "app::ops::allocate", false),
        ] {
            let targets: Targets = for_all_crates(filter).parse().unwrap();
            assert_eq!(targets.would_enable(target, &Level::DEBUG), is_written, "{filter} for {target}");
        }
    }
}
