//! One change of the DPU's configuration, and how it is undone: what is known about the DPU after each outcome.

use std::collections::BTreeSet;

use super::{
    backup::DhcpBackup,
    dhcp::DhcpService,
    dhcp_fault::DhcpFault,
    nvue::{Nvue, NvueDone, NvueFault, ReplaceOptions},
    outcome::{ApplyFault, FormerState},
    plan::{DhcpStep, NvueStep},
};
use crate::{
    desired::Target,
    render::Dhcp,
    state::{Marker, Note},
};

/// A change of the DPU's configuration, and how it is undone.
#[derive(Clone, Copy)]
pub(super) struct Change<'a> {
    pub(super) nvue: &'a Nvue<'a>,
    pub(super) dhcp: &'a DhcpService<'a>,
    pub(super) before: &'a FormerState<'a>,
    pub(super) target: &'a Target,
}

/// Whether a change is made or undone.
#[derive(Clone, Copy)]
pub(super) enum Direction {
    Forward,
    Back,
}

impl Change<'_> {
    /// Restarts `nl2doca` if NVUE may have made a VRF that it misses.
    pub(super) async fn offload(&self, direction: Direction) {
        let none = BTreeSet::new();
        let former = self.before.marker.map_or(&none, |marker| &marker.duties.fragile_vrfs);
        let target = &self.target.duties.fragile_vrfs;
        let (from, to) = match direction {
            Direction::Forward if self.before.verified => (former, target),
            Direction::Forward => (&none, target),
            Direction::Back => (target, former),
        };
        if !to.is_subset(from) {
            self.nvue.restart_offload().await;
        }
    }

    /// Gives NVUE the new configuration, if the plan says so.
    pub(super) async fn replace(&self, step: NvueStep, options: ReplaceOptions) -> Result<NvueDone, NvueFault> {
        match step {
            NvueStep::Keep => Ok(NvueDone::Unchanged),
            step => {
                self.nvue
                    .replace(
                        &self.target.files.nvue,
                        ReplaceOptions { believed_running: step == NvueStep::Verify, ..options },
                    )
                    .await
            }
        }
    }

    /// The DHCP server's files to restore if the change fails: those from before a change that was never completed, or
    /// the current ones; none if they do not change.
    pub(super) fn backup(&self, step: DhcpStep) -> DhcpBackup {
        let FormerState { marker, applied, .. } = *self.before;
        DhcpBackup::load(applied, marker).unwrap_or_else(|| {
            match step != DhcpStep::Keep && self.dhcp.differs(&self.target.files.dhcp) {
                true => DhcpBackup::new(marker, self.dhcp.now(&self.target.files.dhcp)),
                false => DhcpBackup::default(),
            }
        })
    }

    /// NVUE recreates interfaces; without a reload the DHCP server would keep listening on the old ones.
    pub(super) async fn listen_again(&self, replaced: NvueDone) -> Result<(), DhcpFault> {
        match self.target.files.dhcp {
            Dhcp::Serve(_) if replaced != NvueDone::Unchanged => self.dhcp.reload().await,
            _ => Ok(()),
        }
    }

    /// NVUE may or may not have applied the change. Until that is known, the DHCP server keeps its previous
    /// configuration.
    pub(super) async fn outcome_unknown(&self, fault: &NvueFault) -> ApplyFault {
        if let Err(fault) = self.dhcp_back().await {
            tracing::error!("the DHCP server could not be restored: {fault}");
        }
        let reason = format!("{fault}; whether NVUE applied it is not known and is checked before the next try");
        ApplyFault::new(reason, false)
    }

    /// The change was not started, because of `why`. The previous configuration still runs; if that is uncertain, the
    /// DPU is restored to the marker's configuration.
    pub(super) async fn not_started(&self, why: String) -> ApplyFault {
        match self.before.marker {
            Some(_) if self.before.verified => {
                ApplyFault::new(format!("{why}; the previous configuration stays"), true)
            }
            Some(marker) => match self.restore(marker).await {
                Ok(()) => ApplyFault::new(format!("{why}; the previous configuration runs"), true),
                Err(fault) => ApplyFault::new(
                    format!("{why}; whether the previous configuration runs is not known: {fault}"),
                    false,
                ),
            },
            None => {
                if let Err(fault) = self.dhcp_back().await {
                    tracing::error!("the DHCP server could not be restored: {fault}");
                }
                ApplyFault::new(format!("{why}; there is no former configuration"), false)
            }
        }
    }

    /// Restores the previous configuration of NVUE and the DHCP server, because of `why`.
    pub(super) async fn undo(&self, replaced: NvueDone, backup: DhcpBackup, why: String) -> ApplyFault {
        let nvue = self.nvue_undone(replaced).await;
        let dhcp = match backup.is_empty() {
            true => self.dhcp.repeat(&self.target.files.dhcp).await.inspect_err(|_| self.doubt_dhcp()),
            false => self.dhcp.restore(backup).await,
        };
        if dhcp.is_ok() {
            DhcpBackup::discard(self.before.applied);
        }
        if nvue.is_ok() {
            self.offload(Direction::Back).await;
            self.nvue.after_apply().await;
        }
        let (end, former_runs) = match (nvue, dhcp, self.before.marker) {
            (Err(fault), ..) => (format!("NVUE could not be restored: {fault}"), false),
            (Ok(()), Err(fault), _) => (format!("the DHCP server could not be restored: {fault}"), false),
            (Ok(()), Ok(()), None) => ("what ran before is back".to_owned(), false),
            (Ok(()), Ok(()), Some(marker)) => match self.dhcp_runs(marker) {
                Ok(_) if marker.cuts_off_host() => ("the host stays cut off".to_owned(), true),
                Ok(_) => ("the previous configuration is back".to_owned(), true),
                Err(reason) => (reason, false),
            },
        };
        ApplyFault::new(format!("{why}; {end}"), former_runs)
    }

    /// Backs up the DHCP server's unchanged files, so that it has to read them again before any target counts as applied.
    fn doubt_dhcp(&self) {
        let FormerState { marker: marker @ Some(_), applied, .. } = *self.before else { return };
        DhcpBackup::new(marker, self.dhcp.now(&self.target.files.dhcp)).save_or_log(applied);
    }

    /// Restores NVUE; this succeeds only if NVUE is known to run the marker's configuration.
    async fn nvue_undone(&self, replaced: NvueDone) -> Result<(), String> {
        let FormerState { marker, verified, .. } = *self.before;
        match replaced {
            NvueDone::Unchanged if marker.is_none_or(|marker| marker.nvue == self.target.nvue) => Ok(()),
            NvueDone::OnTrial => match self.nvue.roll_back().await {
                Ok(()) if verified || marker.is_none() => Ok(()),
                Ok(()) => self.nvue_back().await.map(drop),
                Err(fault) => self.nvue_back().await.map(drop).map_err(|second| format!("{fault}; {second}")),
            },
            NvueDone::Unchanged | NvueDone::Applied => self.nvue_back().await.map(drop),
        }
    }

    /// Makes sure that the DPU runs the marker's configuration.
    pub(super) async fn restore(&self, marker: &Marker) -> Result<(), String> {
        self.nvue_back().await?;
        self.dhcp_back().await.map_err(|fault| fault.to_string())?;
        let present = self.dhcp_runs(marker)?;
        if marker.dhcp.is_some() {
            self.dhcp.allow_vrfs(&marker.duties).await;
            // Its files do not show whether it runs, and on which interfaces.
            self.dhcp.restore(present).await.map_err(|fault| fault.to_string())?;
        }
        self.before.applied.set(Note::HalfApplied, false).map_err(|error| error.to_string())?;
        self.nvue.after_apply().await;
        Ok(())
    }

    /// The DHCP server's files, if they are those that the marker describes.
    fn dhcp_runs(&self, marker: &Marker) -> Result<DhcpBackup, String> {
        let now = DhcpBackup::new(Some(marker), self.dhcp.now(&self.target.files.dhcp));
        match now.matches(marker) {
            true => Ok(now),
            false => Err("the DHCP server has other files than before".to_owned()),
        }
    }

    /// Makes NVUE run the marker's configuration, whatever it runs now.
    async fn nvue_back(&self) -> Result<NvueDone, String> {
        let text = self.before.nvue().ok_or("what NVUE ran before is not recorded")?;
        self.nvue
            .replace(&text, ReplaceOptions { believed_running: true, ..ReplaceOptions::default() })
            .await
            .map_err(|fault| without_passwords_of(&text, fault.to_string()))
    }

    /// Restores the DHCP server's files from before a change that was never completed.
    async fn dhcp_back(&self) -> Result<(), DhcpFault> {
        let FormerState { marker, applied, .. } = *self.before;
        if let Some(backup) = DhcpBackup::load(applied, marker) {
            self.dhcp.restore(backup).await?;
            DhcpBackup::discard(applied);
        }
        Ok(())
    }
}

/// NVUE may quote a former configuration, whose passwords are not those of the desired one.
fn without_passwords_of(nvue: &str, fault: String) -> String {
    let written = nvue.lines().filter_map(|line| line.trim_start().strip_prefix("password: "));
    written.fold(fault, |fault, written| match serde_yaml::from_str(written) {
        Ok(serde_yaml::Value::String(password)) if !password.is_empty() => {
            fault.replace(written, "***").replace(&password, "***")
        }
        _ => fault.replace(written, "***"),
    })
}
