//! The stops of firmware updates whose hosts have been deleted. Those of other hosts are in their [`Standing`].

use fleet::hardware::{FirmwareStops, Standing};
use proto::MachineId;

use crate::{error::Result, writer::Tx};

/// Each line of this site note has the key of an update, a tab, and the name of a host.
const NOTE: &str = "firmware_stops";

impl Tx {
    /// Returns the stops that deleted hosts have left.
    pub async fn firmware_stops(&mut self) -> Result<FirmwareStops> {
        let note = self.site_note(NOTE).await?.unwrap_or_default();
        let mut stops = FirmwareStops::new();
        for line in note.lines() {
            let (key, host) = line.rsplit_once('\t').unwrap_or((line, "a host"));
            stops.entry(key.to_owned()).or_default().insert(host.to_owned());
        }
        Ok(stops)
    }

    /// Replaces those stops. After the commit, call [`Store::load_firmware_stops`](crate::Store::load_firmware_stops).
    pub async fn put_firmware_stops(&mut self, stops: &FirmwareStops) -> Result<()> {
        let mut note = String::new();
        for (key, hosts) in stops {
            for host in hosts {
                note += &format!("{key}\t{host}\n");
            }
        }
        self.put_site_note(NOTE, &note).await
    }

    /// Keeps the stops of a host that is being deleted. A file that it was the first to get, and has not proven, is
    /// stopped too.
    pub(super) async fn keep_firmware_stops(&mut self, host: &MachineId) -> Result<()> {
        let record = self.host_record(host).await?;
        let Some(standing) = Standing::of(&record) else { return Ok(()) };
        let mut failed = standing.failed.clone();
        failed.extend(standing.first_trials());
        let stopped = &failed - &Standing::excused(&record);
        if stopped.is_empty() {
            return Ok(());
        }
        let mut stops = self.firmware_stops().await?;
        for key in stopped {
            stops.entry(key).or_default().insert(record.host.name.clone());
        }
        self.put_firmware_stops(&stops).await
    }
}
