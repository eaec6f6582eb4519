//! A host's hardware in `sitectl host show`, and `sitectl host sku`.

use std::time::SystemTime;

use fleet::{
    Labels,
    hardware::{bill_of_materials, disk_overview, inventory_size, overview},
};
use proto::site::{HostHardware, HostRef};
use serde::Serialize;
use types::Sku;

use crate::{
    connect::Controller,
    failure::Failure,
    output::{Format, ago, fields, table},
};

#[derive(clap::Args)]
pub(crate) struct SkuArgs {
    /// Machine id or name of a host that is built as it should be
    host: String,
    /// Name of the SKU [default: from the host's model]
    #[arg(long, value_parser = parse_name)]
    name: Option<String>,
}

pub(super) fn parse_name(text: &str) -> Result<String, String> {
    Labels::check_word(text).map(|()| text.to_owned()).map_err(|error| error.to_string())
}

impl SkuArgs {
    pub(super) async fn run(self, mut controller: Controller, format: Format) -> Result<String, Failure> {
        #[derive(Serialize)]
        struct SiteFilePart {
            skus: [Sku; 1],
        }
        let failure = controller.failure();
        let host = controller.site.get_host(HostRef { host: self.host.clone() }).await.map_err(failure)?.into_inner();
        let Some(HostHardware { system, inventory: Some(inventory), .. }) = host.hardware else {
            return Err(Failure::Refused(format!("{} has reported no hardware inventory", self.host)));
        };
        let bill = bill_of_materials(&system.unwrap_or_default(), &inventory);
        let words = bill.model.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
        let of_model = parse_name(&words.collect::<Vec<_>>().join("-").to_lowercase()).ok();
        let name = self.name.or(of_model).unwrap_or_else(|| "default".to_owned());
        let format = if format == Format::Json { format } else { Format::Yaml };
        format.answer(&SiteFilePart { skus: [Sku::describing(&name, bill)] }, |_| String::new())
    }
}

/// The paragraphs of `host show`.
pub(super) fn paragraphs(hardware: &HostHardware, now: SystemTime) -> Vec<String> {
    let mut lines = vec![("inventory", ago(&hardware.reported_at, now))];
    lines.extend(overview(hardware));
    let disks = disk_overview(hardware).into_iter().map(|(disk, status)| {
        let serial = if disk.serial.is_empty() { "(no serial)" } else { disk.serial.as_str() };
        let sector = if disk.sector_bytes == 0 { String::new() } else { disk.sector_bytes.to_string() };
        [serial.to_owned(), disk.model.clone(), inventory_size(disk), disk.interface.clone(), sector, status.to_owned()]
    });
    let disks = table(["DISK", "MODEL", "SIZE", "INTERFACE", "SECTOR", "STATUS"], disks.collect(), "");
    [fields(&lines), disks].into_iter().filter(|paragraph| !paragraph.is_empty()).collect()
}
