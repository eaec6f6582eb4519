//! Searches as on call.

use std::time::Instant;

use anyhow::{Result, ensure};
use proto::site::{SearchHostsRequest, site_client::SiteClient};
use tonic::transport::Endpoint;

use super::table::Figures;

/// Measures each kind of search: the median of five.
pub(crate) async fn measure(endpoint: &Endpoint, hosts: usize, figures: &mut Figures) -> Result<()> {
    let mut client = SiteClient::new(endpoint.connect().await?);
    // The MAC and the address are those of the first host's BMC.
    for (what, query, expected) in [
        ("search: a MAC", "0200.0100.0005", 1),
        ("search: an address", "127.0.0.5", 1),
        ("search: a part of every name", "HOST", hosts),
        ("search: no match", "no-such-serial", 0),
    ] {
        let mut times = [0.0; 5];
        for time in &mut times {
            let began = Instant::now();
            let found = client.search_hosts(SearchHostsRequest { query: query.to_owned(), limit: 100 }).await?;
            *time = began.elapsed().as_secs_f64() * 1e3;
            let total = found.into_inner().total;
            ensure!(total as usize == expected, "{total} hosts match {query}");
        }
        times.sort_by(f64::total_cmp);
        figures.add(what, "ms", times[2]);
    }
    Ok(())
}
