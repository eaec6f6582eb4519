//! Chooses the one line that stands for a host.

use proto::site::HostSummary;

/// A controller of 0.6.0 or earlier sends no headline, so its reasons stand in.
pub(crate) fn headline(host: &HostSummary) -> &str {
    [&host.headline, &host.withheld, &host.reason].into_iter().find(|text| !text.is_empty()).map_or("", String::as_str)
}
