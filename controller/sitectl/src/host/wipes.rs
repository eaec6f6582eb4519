//! `sitectl host wipes` and `sitectl host forget-disk`.

use fleet::hardware::{disk_size, wipe_remarks};
use proto::site::{ForgetDiskRequest, ListWipesRequest, Wipe, Wipes};

use crate::{
    connect::Controller,
    failure::Failure,
    output::{Format, clock, csv, table},
};

#[derive(clap::Args)]
pub(crate) struct WipesArgs {
    /// Machine id or name, even of a deleted host [default: all hosts]
    host: Option<String>,
    /// Only the disk with this serial
    #[arg(long, value_parser = clap::builder::NonEmptyStringValueParser::new())]
    serial: Option<String>,
    /// Only wipes that followed the instance with this id
    #[arg(long, value_name = "ID")]
    instance: Option<fleet::InstanceId>,
    /// Maximum number of records [default: all]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    limit: Option<u32>,
}

#[derive(clap::Args)]
pub(crate) struct ForgetDiskArgs {
    /// Machine id or name
    host: String,
    /// Serial of the disk, or its model if it has no serial
    disk: String,
}

impl WipesArgs {
    pub(super) async fn run(self, mut controller: Controller, format: Format) -> Result<String, Failure> {
        let mut request = ListWipesRequest {
            host: self.host.unwrap_or_default(),
            serial: self.serial.unwrap_or_default(),
            instance_id: self.instance.map(|id| id.to_string()).unwrap_or_default(),
            page_size: self.limit.unwrap_or_default(),
            page_token: String::new(),
        };
        let (mut all, limit) = (Wipes::default(), self.limit.map_or(usize::MAX, |limit| limit as usize));
        loop {
            let failure = controller.failure();
            let page = controller.site.list_wipes(request.clone()).await.map_err(failure)?.into_inner();
            all.wipes.extend(page.wipes);
            request.page_token = page.next_page_token;
            if request.page_token.is_empty() || all.wipes.len() >= limit {
                break;
            }
        }
        all.wipes.truncate(limit);
        if format == Format::Csv {
            return csv(
                std::iter::once(Vec::from(CSV_HEADER.map(str::to_owned))).chain(all.wipes.into_iter().map(csv_row))
            );
        }
        format.answer(&all, |all| {
            let headers = ["AT", "HOST", "DISK", "RESULT", "METHOD", "SAMPLES", "TENANT", "INSTANCE", "SIZE", "DETAIL"];
            table(headers, all.wipes.iter().map(row).collect(), "no wipe records")
        })
    }
}

fn row(wipe: &Wipe) -> [String; 10] {
    [
        clock(&wipe.at),
        wipe.host.clone(),
        if wipe.serial.is_empty() { format!("(no serial) {}", wipe.model) } else { wipe.serial.clone() },
        wipe.result.clone(),
        wipe.method.clone(),
        if wipe.method.is_empty() { String::new() } else { wipe.verified_samples.to_string() },
        wipe.tenant.clone(),
        wipe.instance_id.clone(),
        disk_size(wipe.size_bytes),
        wipe_remarks(wipe),
    ]
}

const CSV_HEADER: [&str; 12] = [
    "at",
    "host",
    "machine_id",
    "serial",
    "model",
    "size_bytes",
    "result",
    "method",
    "verified_samples",
    "tenant",
    "instance_id",
    "detail",
];

fn csv_row(wipe: Wipe) -> Vec<String> {
    let remarks = wipe_remarks(&wipe);
    vec![
        wipe.at,
        wipe.host,
        wipe.machine_id,
        wipe.serial,
        wipe.model,
        wipe.size_bytes.to_string(),
        wipe.result,
        wipe.method,
        wipe.verified_samples.to_string(),
        wipe.tenant,
        wipe.instance_id,
        remarks,
    ]
}

impl ForgetDiskArgs {
    pub(super) async fn run(self, mut controller: Controller, format: Format) -> Result<String, Failure> {
        let Self { host, disk } = self;
        let text = format!(
            "{host} no longer has to account for `{disk}`, which may still hold data\n\
             if its cleaning has failed: sitectl host request {host} retry"
        );
        let failure = controller.failure();
        controller.site.forget_disk(ForgetDiskRequest { host, disk }).await.map_err(failure)?;
        format.answer(&serde_json::json!({}), |_| text)
    }
}
