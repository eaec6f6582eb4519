//! Faults that wait for their moment. They can do harm only for a few steps, which chance alone hardly ever meets.

use anyhow::Result;
use controller::store::Vpc;
use proto::forge::DpuNetworkStatus;

use crate::site::Site;

/// Versions of which a DPU's last report can arrive once more.
const ECHOES: usize = 6;

impl Site {
    pub(crate) fn keep_echo(&mut self, at: usize, report: &DpuNetworkStatus) {
        let echoes = &mut self.dpus[at].echoes;
        echoes.retain(|echo| echo.network_config_version != report.network_config_version);
        echoes.insert(0, report.clone());
        echoes.truncate(ECHOES);
    }

    /// While the controller waits for a DPU, one of its old reports arrives.
    pub(crate) async fn echo(&mut self) -> Result<()> {
        let awaited: Vec<&str> = self.truth.hosts.iter().filter_map(|record| Some(self.never_ran(record)?.0)).collect();
        let dpus = self.dpus.iter().filter(|dpu| awaited.contains(&dpu.id.as_str()));
        let echoes: Vec<_> = dpus.flat_map(|dpu| &dpu.echoes).collect();
        match self.rng.choice(echoes).cloned() {
            Some(report) => self.deliver_late(report).await,
            None => Ok(()),
        }
    }

    /// An operator deletes a VPC of an instance that was deleted by force, and that a DPU may still serve.
    pub(crate) async fn tidy_up_hastily(&mut self) -> Result<()> {
        let forgotten = self.truth.addresses.iter().filter(|held| held.forgotten_at.is_some());
        let mut served = forgotten.filter(|held| self.dpus.iter().any(|dpu| dpu.may_serve(&held.owner)));
        let vpc = served.find_map(|held| {
            let has = |vpc: &&Vpc| vpc.prefixes.iter().any(|segment| segment.prefix.contains(&held.address));
            self.truth.vpcs.iter().find(has)
        });
        let Some(name) = vpc.map(|vpc| vpc.name.clone()) else { return Ok(()) };
        self.delete_vpc(&name).await
    }

    /// Whether an agent has no room for what it has just been told.
    pub(crate) fn lacks_room_for_update(&mut self, at: usize) -> bool {
        let lacks_room = std::mem::take(&mut self.dpus[at].has_update) && self.fails(20);
        if lacks_room {
            self.dpus[at].lacked_room = true;
            self.disturb(at, "has a full disk for a moment");
        }
        lacks_room
    }

    /// After such a pass, a DPU may have to go on with nothing but what is on its disk.
    pub(crate) fn test_disk(&mut self, at: usize) -> Result<()> {
        if !std::mem::take(&mut self.dpus[at].lacked_room) || !self.fails(80) {
            return Ok(());
        }
        self.dpus[at].cut_until = self.after(150..300);
        self.disturb(at, "does not reach the controller for a while");
        self.boot_dpu(at)
    }
}
