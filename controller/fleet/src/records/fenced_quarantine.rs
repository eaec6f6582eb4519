//! Says whether a host is cut off while it has a fenced DPU. Such a DPU keeps what it runs, with or without a quarantine, so the
//! database's word is not enough. Lists, tenants and InfiniBand go by this, while rules and operations go by the database.

use types::Timestamp;

use super::{
    declaration::{End, Repair, Stored, Times},
    dpu::Dpu,
    finding::FindingId,
    held::HELD_SOURCE,
    host_record::HostRecord,
    typed_finding::TypedFinding,
};

/// A fenced DPU has reported a quarantine, or has been given one.
pub const RUNS_QUARANTINE: TypedFinding<bool> =
    TypedFinding::declare(Stored::named("interlock.runs_quarantine"), Repair::READ_AGAIN, Times::None, End::Machine);

impl HostRecord {
    /// Returns true if the database has the host in quarantine, or a fenced DPU keeps one that the database has lost or ended.
    #[must_use]
    pub fn shows_quarantine(&self) -> bool {
        self.is_quarantined() || self.diverged_dpus().any(|dpu| self.runs_quarantine(dpu))
    }

    /// Returns a fenced DPU that is not known to run the database's quarantine, and will not get it. That quarantine is then
    /// only the backup's, and may have ended long ago.
    #[must_use]
    pub fn dpu_without_quarantine(&self) -> Option<&Dpu> {
        if !self.is_quarantined() || self.has_quarantine_for_fenced() {
            return None;
        }
        self.diverged_dpus().find(|dpu| !self.runs_quarantine(dpu))
    }

    /// Returns a DPU that has not confirmed the host's quarantine. Only a report from after `restored_at` counts. A fenced DPU that
    /// does not get the quarantine's version need not report that version.
    #[must_use]
    pub fn dpu_yet_to_confirm_quarantine(&self, restored_at: Option<Timestamp>) -> Option<&Dpu> {
        if !self.shows_quarantine() {
            return None;
        }
        self.dpus.iter().find(|dpu| {
            let Some(seen) = self.report_after(&dpu.id, restored_at) else { return true };
            let gets_it = self.numbers_of(&dpu.id).held.is_none() || self.has_quarantine_for_fenced();
            let is_behind = seen.observed_network_version != Some(self.host.desired_network_version);
            self.is_quarantined() && gets_it && is_behind
        })
    }

    /// Returns true if a quarantine cuts the host off, or is on its way to do that.
    #[must_use]
    pub fn is_cut_off_by_quarantine(&self) -> bool {
        self.shows_quarantine() && self.dpu_without_quarantine().is_none()
    }

    fn has_quarantine_for_fenced(&self) -> bool {
        self.host.quarantine.is_some() && self.finding(&self.host.id, FindingId::FENCED_QUARANTINE).is_some()
    }

    /// Returns the fenced DPUs with an alert. One without differs from the backup only by rollouts, so it has the backup's
    /// quarantine.
    fn diverged_dpus(&self) -> impl Iterator<Item = &Dpu> {
        self.dpus.iter().filter(|dpu| {
            let has_alert =
                || self.health.get(&dpu.id).into_iter().flatten().any(|one| one.report.source == HELD_SOURCE);
            self.numbers_of(&dpu.id).held.is_some() && has_alert()
        })
    }

    fn runs_quarantine(&self, dpu: &Dpu) -> bool {
        self.finding(&dpu.id, RUNS_QUARANTINE.id()).is_some()
    }
}
