//! When certificates expire: the controller's own, its CAs', and those that DPUs have reported.

use std::path::Path;

use maud::{Markup, html};
use rustls::pki_types::{CertificateDer, pem::PemObject as _};
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use crate::{
    listen::certificate::Names,
    ui::{
        parts::{ROWS, expiry, host_link, next_page, next_row, table},
        route::Filters,
        sources::PageSources,
        view::View,
    },
};

/// Limit for a file of certificates, in bytes.
const MAX_BYTES: u64 = 1 << 20;

#[derive(Serialize)]
pub(super) struct Certificates {
    files: Vec<InFile>,
    /// The first to expire first.
    dpus: Vec<OfDpu>,
    dpus_reported: usize,
    dpus_unknown: usize,
    /// `from` of the next page.
    next: String,
    #[serde(skip)]
    filters: Filters,
}

#[derive(Serialize)]
struct InFile {
    /// Key in the configuration.
    setting: &'static str,
    subject: String,
    /// In seconds since the epoch; `None` if the file cannot be read.
    end: Option<i64>,
}

#[derive(Serialize)]
struct OfDpu {
    dpu: String,
    host: String,
    end: i64,
}

pub(super) async fn load(sources: &PageSources, filters: Filters) -> Result<Certificates, Status> {
    let (cache, from) = (sources.view().await?, filters.number("from")?);
    let (mut ends, mut dpus_unknown) = (Vec::new(), 0);
    for record in cache.after("") {
        tokio::task::consume_budget().await;
        for (index, dpu) in record.dpus.iter().enumerate() {
            match record.observations.get(&dpu.id).and_then(|seen| seen.certificate_expiry) {
                Some(end) => ends.push((end, record.clone(), index)),
                None => dpus_unknown += 1,
            }
        }
    }
    ends.sort_by_key(|(end, ..)| *end);
    let dpus = ends.iter().skip(from).take(ROWS).map(|(end, record, index)| OfDpu {
        dpu: record.dpus[*index].name.clone(),
        host: record.host.name.clone(),
        end: *end,
    });
    let files = sources.certificates.iter().flat_map(|(setting, path)| in_file(setting, path)).collect();
    let next = next_row(from, ends.len());
    Ok(Certificates { files, dpus: dpus.collect(), dpus_reported: ends.len(), dpus_unknown, next, filters })
}

fn in_file(setting: &'static str, path: &Path) -> Vec<InFile> {
    let text = types::read_pem(path, MAX_BYTES).unwrap_or_default();
    let mut all: Vec<_> =
        CertificateDer::pem_slice_iter(&text).flatten().take(ROWS).map(|der| Names::of(&der)).collect();
    if all.is_empty() {
        all.push(Names::default());
    }
    let end = |names: &Names| names.end.map(|end| end.as_secs().cast_signed());
    all.into_iter().map(|names| InFile { setting, end: end(&names), subject: names.common_name }).collect()
}

impl View for Certificates {
    fn title(&self) -> String {
        "Certificates".to_owned()
    }

    fn html(&self, now: Timestamp) -> Markup {
        let file = |file: &InFile| {
            html! {
                td { code { (file.setting) } }
                td { (file.subject) }
                td { @if let Some(end) = file.end { (expiry(end, now)) } @else { span.badge.bad { "cannot be read" } } }
            }
        };
        let dpu = |dpu: &OfDpu| html! { td { (host_link(&dpu.dpu)) } td { (host_link(&dpu.host)) } td { (expiry(dpu.end, now)) } };
        html! {
            section {
                h2 { "The controller and its CAs" }
                (table(&["Setting", "Subject", "Validity"], self.files.iter().map(file), "This controller has no TLS."))
            }
            section {
                h2 { "DPUs" }
                p { (self.dpus_reported) " have reported a certificate, " (self.dpus_unknown) " have not." }
                (table(&["DPU", "Host", "Validity"], self.dpus.iter().map(dpu), ""))
            }
            (next_page("/certificates", &self.filters, &self.next))
        }
    }
}
