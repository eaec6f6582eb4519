//! Judges and records the wiping of disks, lists the records, and forgets disks that have left their host.

use fleet::{
    Finding, HostRecord,
    boot::{BootRecord, Verdict},
    hardware::{
        Cleaning, SmallDisk, StoredHardware, WipeMethods, WipeOutcome, WipeRecord, WipeResult, disk_name, disk_size,
    },
};
use proto::{
    hardware::{DiskWipe, TpmClearing, WipeOrder},
    site,
};
use store::{StoreError, Tx, WipeFilter};
use types::Timestamp;

use super::{
    hardware::{check_known_disks, stored_hardware},
    parts::change_missing,
};
use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    detailed_error::DetailedError,
    error::OpError,
    fields::{cut, short_text},
    paging::{Page, PageSize},
};

const PAGE: PageSize = PageSize { default: 500, max: 500 };
/// Disks that are named in one message.
const MAX_NAMED: usize = 8;

impl Operations {
    /// What a discovery image is told with the order to clean.
    #[must_use]
    pub fn wipe_order(&self) -> WipeOrder {
        self.settings.wipe.order()
    }

    /// Records a cleaning's report on disks, and returns why the cleaning has failed, if it has. Images that report
    /// neither an inventory nor disks are taken at their word, unless the site asks for certain methods.
    pub(super) async fn judge_wipes(
        &self,
        tx: &mut Tx,
        record: &HostRecord,
        report: Option<&[DiskWipe]>,
        tpm: Option<&TpmClearing>,
    ) -> Result<Vec<String>, OpError> {
        let mut cleaning = Cleaning::default();
        let mut faults = Vec::from_iter(self.boot_fault(record, &mut cleaning));
        faults.extend(self.tpm_fault(tpm, &mut cleaning).filter(|_| report.is_some()));
        if cleaning.tpm == "locked" {
            tx.put_finding(&record.host.id, &Finding::new(rules::Attestation::clear_refused, true, Timestamp::now()))
                .await?;
        } else {
            tx.remove_finding(&record.host.id, rules::Attestation::clear_refused).await?;
        }
        let mut hardware = stored_hardware(tx, record).await?.unwrap_or_default();
        let now = Timestamp::now();
        faults.extend::<Vec<_>>(match report {
            Some([]) if hardware.inventory.is_none() && hardware.disks.all().is_empty() => {
                vec!["no disk was found, and no inventory says that the host has none".to_owned()]
            }
            Some(report) => {
                let small_disks = self.small_disks(&hardware.disks, report.iter().flat_map(|wipe| &wipe.disk));
                let checked =
                    |wipe| with_rest_noted(with_size_checked(self.with_method_checked(wipe), &small_disks), &hardware);
                let report: Vec<_> = report.iter().map(checked).collect();
                let outcomes = hardware.disks.judge(&report, |disk| self.is_tracked(disk));
                change_missing(tx, record, |missing| {
                    let wiped = outcomes.iter().filter(|outcome| outcome.result == WipeResult::Wiped);
                    wiped.for_each(|outcome| missing.forget_disk(&outcome.disk));
                    missing.add_small_disks(small_disks);
                })
                .await?;
                hardware.last_wipe = WipeMethods::of(&outcomes);
                check_known_disks(&hardware.disks)?;
                tx.put_hardware(&record.host.id, &hardware, now).await?;
                tx.add_cleaning(&record.host, &outcomes, &cleaning, now).await?;
                outcomes.iter().filter_map(fault).collect()
            }
            None if self.settings.wipe.accepted_methods.is_some() => {
                vec!["the report names no methods, and the site has `wipe.accepted_methods`".to_owned()]
            }
            None => {
                let known = hardware.disks.all().iter();
                known.map(|known| format!("the report says nothing of {}", disk_name(&known.disk))).collect()
            }
        });
        // No other way out of the failure may lead to a tenant.
        if !faults.is_empty() {
            tx.put_finding(&record.host.id, &fleet::CLEANING_DUE.finding(&Some(true), now)).await?;
        }
        Ok(shortened(faults))
    }

    /// Why the boot that has wiped does not count. Whatever the rules say, a site that enforces attestation takes a wipe
    /// only from the boot that it trusts, or from a host that has never had a TPM.
    fn boot_fault(&self, record: &HostRecord, cleaning: &mut Cleaning) -> Option<String> {
        let site = self.queries.switches();
        let policy = site.boot_policy.as_ref()?.current();
        let verdict = if BootRecord::of(record).has_evidence() { Verdict::of(record, &policy) } else { None };
        let distrust = verdict
            .as_ref()
            .map_or(Some("it was not measured".to_owned()), |verdict| verdict.distrust().map(|why| why.to_string()));
        if distrust.is_some() { "untrusted" } else { "measured" }.clone_into(&mut cleaning.boot);
        let is_required =
            site.attestation.known() == Some(&true) && !verdict.is_some_and(|verdict| verdict.never_had_tpm());
        distrust
            .filter(|_| is_required)
            .map(|why| format!("the wipe does not count, as its boot is not trusted: {why}"))
    }

    /// Why the TPM may still have a tenant's keys, at a site that clears it.
    fn tpm_fault(&self, report: Option<&TpmClearing>, cleaning: &mut Cleaning) -> Option<String> {
        if !self.settings.wipe.clear_tpm {
            return None;
        }
        let Some(report) = report else {
            return Some("the discovery image clears no TPM: build it again".to_owned());
        };
        let done = ["cleared", "absent"].into_iter().find(|result| *result == report.result);
        done.unwrap_or("locked").clone_into(&mut cleaning.tpm);
        done.is_none().then(|| format!("the TPM was not cleared: {}", cut(&report.error, 200)))
    }

    /// An older image does not read which methods are enough.
    fn with_method_checked(&self, wipe: &DiskWipe) -> DiskWipe {
        let mut wipe = wipe.clone();
        if wipe.error.is_empty() && !wipe.method.is_empty() && !self.settings.wipe.accepts(&wipe.method) {
            wipe.error = format!("`{}` is not in `wipe.accepted_methods`", wipe.method);
        }
        wipe
    }

    /// A page of wipe records, newest first, with the token of the next page. The host may have been deleted.
    pub async fn wipe_records_detailed(
        &self,
        caller: &Caller,
        request: &site::ListWipesRequest,
    ) -> Result<(Vec<WipeRecord>, String), DetailedError> {
        caller.require(Permission::ReadRecords)?;
        caller.leave_to_operators("host", !request.host.is_empty(), "naming a host")?;
        let given = |field: &str, text: &str| {
            short_text(field, text.trim()).map(|text| Some(text).filter(|text| !text.is_empty()))
        };
        let page = Page::new("wipes", request.page_token.trim(), PAGE.of(request.page_size));
        let mut filter = WipeFilter {
            serial: given("serial", &request.serial)?,
            instance: given("instance_id", &request.instance_id)?.map(|id| id.to_lowercase()),
            before: page.last_key_or_plain(|token| token.parse().ok())?,
            tenant: caller.tenant().map(str::to_owned),
            ..WipeFilter::default()
        };
        if let Some(tenant) = caller.tenant() {
            // A page's token has a record's number, which tells how many the site has.
            caller.leave_to_operators("page_token", filter.before.is_some(), "a further page")?;
            let since = self.store.cached().await?.tenants.get(tenant).pop().map(|tenant| tenant.created_at);
            let records = self.store.read_for_list().await?.wipe_records(&filter, PAGE.of(request.page_size)).await?;
            let own = records.into_iter().filter(|record| since.is_some_and(|since| record.at >= since));
            return Ok((own.map(for_tenant).collect(), String::new()));
        }
        let mut tx = self.store.read_for_list().await?;
        if let Some(host) = given("host", &request.host)? {
            match tx.find_host(&host).await {
                Ok(found) => filter.host = Some(found.id),
                Err(missing @ StoreError::Missing { .. }) => {
                    crate::ops::names::deleted_host(tx.deleted_hosts().await?, &host).map_err(OpError::from)?;
                    filter.host = host.parse().ok();
                    filter.host_name = filter.host.is_none().then(|| host.to_lowercase());
                    let of_host = WipeFilter { serial: None, instance: None, before: None, ..filter.clone() };
                    if tx.wipe_records(&of_host, 1).await?.is_empty() {
                        return Err(OpError::Store(missing).about("host"));
                    }
                }
                Err(error) => return Err(error.into()),
            }
        }
        let mut records = tx.wipe_records(&filter, page.rows()).await?;
        let next = page.end(&mut records, |last| last.number);
        Ok((records, next))
    }

    /// Records that a disk has left its host, so that cleanings no longer fail for it. If it is reported again, it is new.
    pub async fn forget_disk(&self, caller: &Caller, request: &site::ForgetDiskRequest) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        let name = short_text("disk", request.disk.trim())?;
        let mut tx = self.begin(caller).await?;
        let host = crate::ops::names::stored_host(&mut tx, &request.host).await?;
        let now = Timestamp::now();
        let mut hardware = tx.hardware(&host.id).await?.unwrap_or_default();
        let Some(disk) = hardware.forget_disk(&name) else {
            let known = shortened(hardware.disks.all().iter().rev().map(|known| disk_name(&known.disk)).collect());
            let known = if known.is_empty() { "none".to_owned() } else { known.join(", ") };
            return Err(OpError::NotFound(format!("{} has no disk `{name}`; known are: {known}", host.name)));
        };
        let outcome = WipeOutcome { detail: signature(caller), ..WipeOutcome::unwiped(&disk, WipeResult::Removed) };
        tx.put_hardware(&host.id, &hardware, now).await?;
        tx.add_wipe_records(&host, &[outcome], now).await?;
        let record = tx.host_record(&host.id).await?;
        change_missing(&mut tx, &record, |missing| missing.forget_disk(&disk)).await?;
        tx.describe(format!("forgot {}", disk_name(&disk)));
        tx.commit().await
    }
}

/// Fails the wipe of a disk that has lost capacity, unless its method also erases what the host cannot address.
fn with_size_checked(mut wipe: DiskWipe, small_disks: &[SmallDisk]) -> DiskWipe {
    let small = small_disks.iter().find(|small| wipe.disk.as_ref().is_some_and(|disk| small.is_as(disk)));
    if let Some(small) = small
        && wipe.error.is_empty()
        && !erases_all(&wipe)
    {
        wipe.error = format!("`{}` has reached only {}", wipe.method, small.share());
    }
    wipe
}

/// Says in a wipe that passes by a known limit or by an operator's word which part of the disk it has not reached.
fn with_rest_noted(mut wipe: DiskWipe, hardware: &StoredHardware) -> DiskWipe {
    if let Some(whole) = wipe.disk.as_ref().and_then(|disk| hardware.larger_size_of(disk))
        && wipe.error.is_empty()
        && !erases_all(&wipe)
    {
        wipe.unknown.push(format!("what is on the rest of its {}, which the site has exempted", disk_size(whole)));
    }
    wipe
}

fn erases_all(wipe: &DiskWipe) -> bool {
    wipe.method.contains("-sanitize-") || wipe.method == "ata-secure-erase-enhanced"
}

/// A record without the host's name, and without what operators and the host have written.
fn for_tenant(mut record: WipeRecord) -> WipeRecord {
    record.host_name.clear();
    record.outcome.detail.clear();
    record
}

/// Who has decided about a disk, and why, for its record.
pub(super) fn signature(caller: &Caller) -> String {
    let by = |author: &store::Author| match author.reason.as_str() {
        "" => format!("by {}", author.name),
        reason => format!("by {}: {reason}", author.name),
    };
    caller.author().map(by).unwrap_or_default()
}

fn fault(outcome: &WipeOutcome) -> Option<String> {
    let name = disk_name(&outcome.disk);
    match outcome.result {
        WipeResult::Wiped | WipeResult::Removed | WipeResult::Waived => None,
        WipeResult::Failed => Some(format!("{name} was not wiped: {:.200}", outcome.detail)),
        WipeResult::Missing => Some(format!("{name} is missing")),
    }
}

fn shortened(mut texts: Vec<String>) -> Vec<String> {
    let more = texts.len().saturating_sub(MAX_NAMED);
    texts.truncate(MAX_NAMED);
    texts.extend((more > 0).then(|| format!("and {more} more")));
    texts
}
