//! Remembers deleted hosts that were not wiped, by all that tells their machines from others.
//!
//! **Invariant.** A machine that leaves the site with a tenant's data is wiped when it comes back, under any id. Its
//! BMC's accounts are not trusted then, and neither are those of a wiped machine that has left before they were found clean.
//!
//! **Steps.**
//!
//! 1. The deletion stores the host's *marks* in a note of the site: MACs, BMC addresses, serials and its DPUs' ids.
//! 2. A host that shows one of them later gets the fact `host.cleaning_due`, and the note loses the marks that it has
//!    shown. The other marks stay, because a card or an address can come back without the disks.
//!
//! Releases up to 0.4.0 stored no marks. For the hosts that they deleted, names and the DPUs' ids take their place.

use std::{collections::BTreeSet, time::Duration};

use bmc::{Access, Nameplate};
use fleet::{
    DPU_MAC, FindingId, HostRecord, MachineAddress, NewHost, addresses_of, addresses_of_host, hardware::HardwareSummary,
};
use proto::MachineId;
use serde_json::Value;
use types::Timestamp;

use crate::{
    error::{Result, failed},
    sql::{Row, micros},
    writer::Tx,
};

/// The name of a note is this text and the deleted host's id. Its value has one mark in each line.
const NOTE: &str = "unwiped ";
/// This stands in its place for a host that was wiped, but whose BMC may have a tenant's account.
const EXPOSED_NOTE: &str = "exposed ";

/// A host's DPUs are forgotten in the same transaction as the host, and so within this time after it.
const SAME_DELETION: Duration = Duration::from_secs(10);

const DOING: &str = "reading which deleted hosts are not wiped";

/// What tells a host and its DPUs from other machines, in the stored form.
#[derive(Debug, Default)]
struct Marks(BTreeSet<String>);

impl Marks {
    fn of_record(record: &HostRecord) -> Self {
        let mut marks = Self::default();
        marks.add_machine(record.host.addresses(), &record.host.bmc);
        marks.add_inventory(&HardwareSummary::cached(record));
        if let Some(nics) = record.finding(&record.host.id, FindingId::NIC_MACS) {
            for mac in nics.value.as_array().into_iter().flatten().filter_map(Value::as_str) {
                marks.add("mac", mac);
            }
        }
        for dpu in &record.dpus {
            marks.add("dpu", dpu.id.as_str());
            marks.add_machine(dpu.addresses(), &dpu.bmc);
        }
        marks
    }

    fn of_description(host: &NewHost) -> Self {
        let mut marks = Self::default();
        marks.add("name", &host.name);
        marks.add_machine(addresses_of_host(&host.mac, host.oob_macs.as_ref(), &host.bmc), &host.bmc);
        for dpu in &host.dpus {
            marks.add("name", &dpu.name);
            marks.add("dpu", dpu.id.as_str());
            marks.add_machine(addresses_of([(DPU_MAC, dpu.oob_mac.as_str())], &dpu.bmc), &dpu.bmc);
        }
        marks
    }

    fn from_note(text: &str) -> Self {
        Self(text.lines().map(str::to_owned).collect())
    }

    fn to_note(&self) -> String {
        Vec::from_iter(self.0.iter().map(String::as_str)).join("\n")
    }

    fn add_machine(&mut self, addresses: Vec<(&str, MachineAddress)>, bmc: &Access) {
        for (_, address) in addresses {
            match address {
                MachineAddress::Mac(mac) => self.add("mac", &mac),
                MachineAddress::Bmc(address) => self.add("bmc", &address),
            }
        }
        self.add_serial(&bmc.serial);
    }

    /// Only the first serial counts, because the machines in one enclosure can share the others.
    fn add_inventory(&mut self, summary: &HardwareSummary) {
        if let Some(serial) = summary.serials.first() {
            self.add_serial(serial);
        }
    }

    /// A vendor's placeholder is no mark.
    fn add_serial(&mut self, serial: &str) {
        for serial in Nameplate::new(vec![serial.to_owned()], Vec::new()).serials {
            self.add("serial", &serial);
        }
    }

    fn add(&mut self, kind: &str, value: &str) {
        self.0.insert(format!("{kind} {}", value.to_lowercase().escape_default()));
    }
}

/// A deleted host that was not wiped or whose BMC was not found clean, with the marks that have not come back.
struct DistrustedHost {
    note: String,
    marks: Marks,
}

impl Tx {
    /// Stores the marks of an unwiped host that is about to be deleted.
    pub(super) async fn note_unwiped(&mut self, id: &MachineId) -> Result<()> {
        self.note_marks(format!("{NOTE}{id}"), id).await
    }

    /// Stores the marks of a wiped host that is about to be deleted, and whose BMC may have a tenant's account.
    pub(super) async fn note_exposed(&mut self, id: &MachineId) -> Result<()> {
        self.note_marks(format!("{EXPOSED_NOTE}{id}"), id).await
    }

    /// Has the accounts of a host's BMC compared, after a tenant of whom the database has no record.
    pub async fn distrust_bmc_accounts(&mut self, host: &MachineId, now: Timestamp) -> Result<()> {
        self.put_finding(host, &fleet::BMC_EXPOSED.finding(&true, now)).await?;
        self.put_finding(host, &fleet::BMC_ACCOUNTS_DUE.finding(&true, now)).await
    }

    async fn note_marks(&mut self, note: String, id: &MachineId) -> Result<()> {
        let mut marks = Marks::of_record(&self.host_record(id).await?);
        // Another machine may have been deleted under this id before.
        if let Some(earlier) = self.site_note(&note).await? {
            marks.0.extend(Marks::from_note(&earlier).0);
        }
        self.put_site_note(&note, &marks.to_note()).await
    }

    /// Makes a wipe due for each of these hosts whose description has a mark of an unwiped one.
    pub(super) async fn inherit_wipes(&mut self, hosts: &[&NewHost], now: Timestamp) -> Result<()> {
        let mut distrusted = self.distrusted_hosts().await?;
        if distrusted.is_empty() {
            return Ok(());
        }
        for host in hosts {
            self.inherit_wipe(&mut distrusted, &host.id, &Marks::of_description(host), now).await?;
        }
        Ok(())
    }

    /// Makes a wipe due for a host whose inventory has the serial of a deleted host that was not wiped.
    pub async fn inherit_wipe_by_inventory(
        &mut self,
        host: &MachineId,
        summary: &HardwareSummary,
        now: Timestamp,
    ) -> Result<()> {
        let mut shown = Marks::default();
        shown.add_inventory(summary);
        let mut distrusted = self.distrusted_hosts().await?;
        self.inherit_wipe(&mut distrusted, host, &shown, now).await
    }

    async fn inherit_wipe(
        &mut self,
        distrusted: &mut [DistrustedHost],
        host: &MachineId,
        shown: &Marks,
        now: Timestamp,
    ) -> Result<()> {
        for former in distrusted {
            if former.marks.0.is_disjoint(&shown.0) {
                continue;
            }
            if former.note.starts_with(NOTE) {
                self.put_finding(host, &fleet::CLEANING_DUE.finding(&Some(true), now)).await?;
            }
            self.distrust_bmc_accounts(host, now).await?;
            former.marks.0.retain(|mark| !shown.0.contains(mark));
            // An empty note stays. Without it, the host would count as deleted by an earlier release.
            self.put_site_note(&former.note, &former.marks.to_note()).await?;
        }
        Ok(())
    }

    async fn distrusted_hosts(&mut self) -> Result<Vec<DistrustedHost>> {
        let rows = sqlx::query(
            "SELECT name, value FROM site_notes WHERE (name LIKE $1 OR name LIKE $2) AND value <> '' ORDER BY name",
        )
        .bind(format!("{NOTE}%"))
        .bind(format!("{EXPOSED_NOTE}%"))
        .fetch_all(&mut *self.inner)
        .await
        .map_err(failed(DOING))?;
        let read =
            |row: Row<'_>| Ok(DistrustedHost { note: row.text("name")?, marks: Marks::from_note(&row.text("value")?) });
        rows.iter().map(|row| read(Row(row))).collect()
    }

    /// Writes the notes for unwiped hosts that an earlier release has deleted. Call this before hosts are added, because
    /// a DPU that comes back is no longer among the forgotten machines.
    pub(super) async fn note_unwiped_of_earlier_releases(&mut self) -> Result<()> {
        let hosts = sqlx::query(
            "SELECT id, name, forgotten_at, network_version FROM forgotten_machines WHERE cleaning_due = 1 \
             AND NOT EXISTS (SELECT 1 FROM site_notes WHERE site_notes.name = CAST($1 AS TEXT) || forgotten_machines.id)",
        )
        .bind(NOTE)
        .fetch_all(&mut *self.inner)
        .await
        .map_err(failed(DOING))?;
        for host in &hosts {
            let deleted_at = Row(host).timestamp("forgotten_at")?;
            let note = format!("{NOTE}{}", Row(host).text("id")?);
            let version = Row(host).text("network_version")?;
            let mut marks = Marks::default();
            marks.add("name", &Row(host).text("name")?);
            // A DPU was forgotten with the version of its host.
            let dpus = sqlx::query(
                "SELECT id, name FROM forgotten_machines WHERE stays_away = 0 AND cleaning_due = 0 \
                 AND network_version = $1 AND forgotten_at BETWEEN $2 AND $3",
            )
            .bind(version)
            .bind(micros(deleted_at))
            .bind(micros(deleted_at.after(SAME_DELETION)))
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed(DOING))?;
            for dpu in &dpus {
                marks.add("dpu", &Row(dpu).text("id")?);
                marks.add("name", &Row(dpu).text("name")?);
            }
            self.put_site_note(&note, &marks.to_note()).await?;
        }
        Ok(())
    }
}
