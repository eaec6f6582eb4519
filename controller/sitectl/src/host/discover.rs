//! `sitectl host discover`.

use proto::site::{DiscoverHostsRequest, DiscoveredHost, DiscoveryProgress, DiscoveryReport, LeftOverBmc};

use super::expected;
use crate::{
    connect::Controller,
    failure::Failure,
    output::{Format, table},
    terminal::LiveLine,
};

#[derive(clap::Args)]
pub(crate) struct Discover {
    /// Prefixes, addresses or URLs of BMCs, besides the listed ones and the management DHCP's leases
    #[arg(value_name = "PREFIX")]
    targets: Vec<String>,
    /// Port of the BMCs, if not the usual one
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    port: Option<u16>,
    /// Uses HTTP instead of HTTPS, for emulators
    #[arg(long)]
    http: bool,
}

impl Discover {
    pub(super) async fn run(self, mut controller: Controller, format: Format) -> Result<String, Failure> {
        let failure = controller.failure();
        let request =
            DiscoverHostsRequest { targets: self.targets, port: self.port.map_or(0, u32::from), http: self.http };
        let mut stream = controller.site.discover_hosts(request).await.map_err(&failure)?.into_inner();
        let mut line = LiveLine::default();
        while let Some(DiscoveryProgress { step, done, total, report }) = stream.message().await.map_err(&failure)? {
            if let Some(report) = report {
                return format.answer(&report, text);
            }
            // A log gets a line for each quarter.
            let quarters = done.saturating_mul(4).checked_div(total).unwrap_or_default();
            line.set(&format!("{done}/{total}"), &format!("{step}: {}% of {total}", quarters * 25));
        }
        Err(Failure::Refused("the controller ended the discovery without a report".to_owned()))
    }
}

fn text(report: &DiscoveryReport) -> String {
    let added = |host: &DiscoveredHost| {
        let dpus: Vec<_> = host.dpus.iter().map(|dpu| dpu.serial.as_str()).collect();
        [host.name.clone(), host.serial.clone(), host.bmc_url.clone(), dpus.join(",")]
    };
    let left_over = |bmc: &LeftOverBmc| [bmc.url.clone(), bmc.vendor.clone(), bmc.serial.clone(), bmc.reason.clone()];
    let mut parts = vec![
        table(["ADDED", "SERIAL", "BMC", "DPUS"], report.added.iter().map(added).collect(), ""),
        table(["LEFT OVER", "VENDOR", "SERIAL", "REASON"], report.left_over.iter().map(left_over).collect(), ""),
    ];
    parts.extend((!report.expected.is_empty()).then(|| expected::text(&report.expected)));
    parts.retain(|part| !part.is_empty());
    parts.push(format!(
        "hosts: {} added, {} still expected; addresses: {} given, {} known already, {} silent, {} left over",
        report.added.len(),
        report.expected.len(),
        report.addresses,
        report.known,
        report.silent,
        report.left_over.len()
    ));
    parts.join("\n\n")
}
