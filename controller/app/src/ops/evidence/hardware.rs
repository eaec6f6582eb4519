//! Stores and shows the hardware inventories of hosts.

use fleet::{
    FindingId, HostRecord,
    hardware::{
        DiskStatus, GpuSerials, HardwareSummary, KnownDisks, MissingParts, SKU_LABEL, SkuVerdict, SmallDisk,
        StoredHardware, has_smaller_namespaces,
    },
};
use proto::{MachineId, MachineKind, hardware::Disk, machine_discovery::DiscoveryInfo, site};
use rules::ScoutTask;
use store::Tx;
use types::Timestamp;

use super::{
    hardware_report::{MAX_COMPONENTS, parse_inventory, parse_system},
    image_order::taken,
    parts::change_missing,
};
use crate::{
    facts,
    interlocks::is_instance_connected,
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::{OpError, invalid},
        infiniband::{parse_ports, store_ports},
    },
};

impl Operations {
    /// Stores the inventory that a host's discovery image reports; other images report only InfiniBand ports. A disk that is new since
    /// the first report makes a cleaning due.
    pub async fn report_hardware(&self, caller: &Caller, id: &MachineId, info: &DiscoveryInfo) -> Result<(), OpError> {
        caller.require(Permission::ReportHostResults)?;
        caller.authorize_for(id)?;
        if id.kind() == MachineKind::Dpu {
            return Err(invalid("machine_id", format_args!("`{id}` is a DPU, not a host")));
        }
        let (system, inventory) = (parse_system(info)?, info.inventory.as_ref().map(parse_inventory).transpose()?);
        let ports = parse_ports(&info.infiniband_interfaces, Timestamp::now())?;
        let mut tx = self.begin_even_if_paused(caller).await?;
        let (record, now) = (tx.host_record(id).await?, Timestamp::now());
        if inventory.is_none() && ports.is_empty() {
            return tx.confirm().await;
        }
        // Whatever runs there is the tenant's.
        if is_instance_connected(&record) {
            let name = &record.host.name;
            return Err(OpError::FailedPrecondition(format!(
                "{name} is on a tenant's network: its inventory is not taken"
            )));
        }
        store_ports(&mut tx, &record, ports).await?;
        let Some(inventory) = inventory else { return tx.commit().await };
        let before = stored_hardware(&mut tx, &record).await?;
        let is_first = before.is_none();
        let mut hardware = before.unwrap_or_default();
        let small_disks = self.small_disks(&hardware.disks, &inventory.disks);
        let has_appeared = hardware.disks.observe(inventory.disks.iter().filter(|disk| self.is_tracked(disk)));
        check_known_disks(&hardware.disks)?;
        let missing = MissingParts::FINDING.read_or_default(&record)?;
        // A wipe gives drives their whole size back, and its own report is judged by that.
        let is_wiping = matches!(taken(&record, id), Some((_, ScoutTask::Clean)));
        let has_other_size = hardware.inventory.as_ref().is_some_and(|last| {
            // A tenant may change its namespaces. On a free host, only a wipe shows whether they can be made whole.
            missing.has_regained_capacity(last, &inventory)
                || (record.instance.is_none() && has_smaller_namespaces(&last.disks, &inventory.disks))
        });
        if is_first {
            // The rules say whether a host is wiped before its first tenant.
            hardware.disks.accept_new();
        } else if has_appeared || (has_other_size && !is_wiping) {
            tx.put_finding(id, &fleet::CLEANING_DUE.finding(&Some(true), now)).await?;
        }
        change_missing(&mut tx, &record, |missing| {
            if let Some(last) = &hardware.inventory {
                *missing = missing.after(last, &inventory);
            }
            missing.accept_small_disks(|disk| self.settings.wipe.accepts_size(&disk.model, disk.bytes));
            missing.add_small_disks(small_disks);
        })
        .await?;
        // The former inventory may match a SKU that was defined after it was reported.
        hardware.matched_sku = self.matched_sku(&record, &hardware);
        (hardware.system, hardware.inventory, hardware.reported_at) = (system, Some(inventory), now.to_string());
        hardware.matched_sku = self.matched_sku(&record, &hardware);
        tx.put_hardware(id, &hardware, now).await?;
        if is_first {
            tx.inherit_wipe_by_inventory(id, &HardwareSummary::of(&hardware), now).await?;
        }
        tx.commit().await
    }

    /// Returns true if a paused site wants a new inventory from a machine's image. Parts may have been changed or mixed up
    /// since the backup, and the image has reported that to a database which is lost.
    #[must_use]
    pub fn is_inventory_due(&self, id: &MachineId) -> bool {
        let Some(restored_at) = self.store.paused_since() else { return false };
        let Some(record) = self.cached_now().and_then(|site| site.host(id)) else { return false };
        !is_instance_connected(&record)
            && HardwareSummary::FINDING.of(&record).is_some_and(|last| last.at < restored_at)
    }

    /// A host's hardware as operators see it; `None` if it has reported none.
    pub async fn host_hardware(
        &self,
        caller: &Caller,
        record: &HostRecord,
    ) -> Result<Option<site::HostHardware>, OpError> {
        caller.require(Permission::Read)?;
        if record.finding(&record.host.id, FindingId::HARDWARE).is_none() {
            return Ok(None);
        }
        let mut tx = self.store.read().await?;
        let Some(stored) = stored_hardware(&mut tx, record).await? else { return Ok(None) };
        let summary = HardwareSummary::of(&stored);
        let verdict = SkuVerdict::of(&self.queries.switches().skus, &record.host, &summary);
        Ok(Some(site::HostHardware {
            missing_disks: stored.disks.with(DiskStatus::Missing).cloned().collect(),
            new_disks: stored.disks.with(DiskStatus::New).cloned().collect(),
            sku: verdict.as_ref().and_then(SkuVerdict::sku).unwrap_or_default().to_owned(),
            sku_mismatch: verdict.as_ref().and_then(SkuVerdict::fault).unwrap_or_default(),
            serial_mismatch: facts::serial_mismatch(&record.host, &summary).unwrap_or_default(),
            gpu_serials: GpuSerials::FINDING.read_or_default(record).unwrap_or_default().into_lines(),
            reported_at: stored.reported_at,
            system: Some(stored.system),
            inventory: stored.inventory,
        }))
    }

    /// Whether cleanings have to account for a disk. Not for the volume of Dell's boot storage: the BMC erases it before
    /// the image runs, and creates another one afterwards.
    pub(super) fn is_tracked(&self, disk: &Disk) -> bool {
        let model = disk.model.to_uppercase();
        self.queries.switches().without_boss || !(model.starts_with("DELL") && model.contains("BOSS"))
    }

    /// Returns the reported disks that have lost capacity, except those whose size the site accepts for their model.
    pub(super) fn small_disks<'a>(
        &self,
        known: &KnownDisks,
        found: impl IntoIterator<Item = &'a Disk>,
    ) -> Vec<SmallDisk> {
        let mut disks = known.smaller(found);
        disks.retain(|disk| !self.settings.wipe.accepts_size(&disk.model, disk.bytes));
        disks
    }

    fn matched_sku(&self, record: &HostRecord, hardware: &StoredHardware) -> Option<String> {
        let verdict = SkuVerdict::of(&self.queries.switches().skus, &record.host, &HardwareSummary::of(hardware))?;
        verdict.sku().filter(|_| record.host.value_of(SKU_LABEL).is_none()).map(str::to_owned)
    }
}

/// What is stored of a host's hardware. After a cleaning that was reported by other means, no disk is new any more.
pub(super) async fn stored_hardware(tx: &mut Tx, record: &HostRecord) -> Result<Option<StoredHardware>, OpError> {
    let mut stored = tx.hardware(&record.host.id).await?;
    if let Some(stored) = &mut stored
        && !record.is_cleaning_due()
    {
        stored.disks.accept_new();
    }
    Ok(stored)
}

/// Missing disks stay known, so reports with ever new serials would have no bound.
pub(super) fn check_known_disks(disks: &KnownDisks) -> Result<(), OpError> {
    if disks.with(DiskStatus::Missing).count() > MAX_COMPONENTS {
        return Err(invalid("disks", format_args!("more than {MAX_COMPONENTS} known disks would be missing")));
    }
    Ok(())
}
