//! Ends the pause after a restore, once all DPUs have confirmed what the restored database says.

use fleet::{DatabaseTrust, Dpu, HostRecord, network::unconverged};
use proto::{MachineId, site};
use types::Timestamp;

use crate::{
    interlocks::has_reported_since,
    inventory::give_missing_addresses,
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::OpError,
    },
};

/// Unconfirmed DPUs that one response names.
const MAX_LISTED_DPUS: usize = 1_000;

/// Hosts that one transaction marks, so that reports get their turn.
const DOUBTS_PER_COMMIT: usize = 500;

impl Operations {
    /// Why no host moves, while the site is paused.
    #[must_use]
    pub fn pause_notice(&self) -> Option<String> {
        self.store.pause_notice()
    }

    /// Lists the DPUs that have not confirmed the restored database, and ends the pause if there are none or it is
    /// forced.
    pub async fn resume_site(
        &self,
        caller: &Caller,
        request: &site::ResumeSiteRequest,
    ) -> Result<site::ResumeSiteResponse, OpError> {
        caller.require(Permission::Operate)?;
        let since = self
            .store
            .paused_since()
            .ok_or_else(|| OpError::FailedPrecondition("the site is not paused".to_owned()))?;
        let site = self.store.cached().await?;
        let unknown_dpus = self.store.unknown_dpus().into_iter().filter(|dpu| site.host_of_dpu(dpu).is_none());
        let unknown_dpu = |dpu| site::UnconfirmedDpu {
            dpu: format!("{dpu}"),
            why: "is not in the backup: add its host".to_owned(),
            ..Default::default()
        };
        let (mut unconfirmed, mut confirmed): (Vec<_>, _) = (unknown_dpus.map(unknown_dpu).collect(), 0);
        let mut silent_hosts = Vec::new();
        for host in site.host_ids() {
            tokio::task::consume_budget().await;
            let Some(record) = site.current(&host) else { continue };
            if !has_reported_since(&record, since) {
                silent_hosts.push(host);
            }
            for dpu in &record.dpus {
                let (name, host) = (dpu.name.clone(), record.host.name.clone());
                match why_unconfirmed(&record, dpu, since) {
                    Some(why) => unconfirmed.push(site::UnconfirmedDpu { dpu: name, host, why: why.to_owned() }),
                    None => confirmed += 1,
                }
            }
        }
        let all = unconfirmed.len();
        let resumed = !request.dry_run && (all == 0 || request.force);
        if resumed {
            self.doubt(caller, &silent_hosts, since).await?;
            let what = format!("resumed the restored site; {all} DPUs had not confirmed it");
            self.store.resume(caller.author(), what).await?;
            if let Some(network) = &self.rollouts.network() {
                give_missing_addresses(&self.store, network, Timestamp::now()).await?;
            }
        }
        // The silent ones last: at first, these are all.
        unconfirmed.sort_by(|one, other| (one.why == SILENT, &one.dpu).cmp(&(other.why == SILENT, &other.dpu)));
        unconfirmed.truncate(MAX_LISTED_DPUS);
        Ok(site::ResumeSiteResponse {
            restored_at: since.to_string(),
            resumed,
            confirmed_dpus: confirmed,
            unconfirmed_dpus: u32::try_from(all).unwrap_or(u32::MAX),
            unconfirmed,
        })
    }

    /// Has the interlock `database` hold hosts until their primary DPUs have reported, or an operator lets them pass.
    async fn doubt(&self, caller: &Caller, hosts: &[MachineId], restored_at: Timestamp) -> Result<(), OpError> {
        for some in hosts.chunks(DOUBTS_PER_COMMIT) {
            let mut tx = self.begin_even_if_paused(caller).await?;
            // The resume has its own audit event.
            tx.set_author(None);
            for host in some {
                tx.put_unless_unreadable(host, &DatabaseTrust::FINDING, &DatabaseTrust::InDoubt, restored_at).await?;
            }
            tx.commit().await?;
        }
        Ok(())
    }
}

const SILENT: &str = "has not reported since the restore";

/// Why a DPU may use addresses, or serve a tenant, that the site does not know of.
fn why_unconfirmed(record: &HostRecord, dpu: &Dpu, restored_at: Timestamp) -> Option<&'static str> {
    let seen = record.observations.get(&dpu.id).filter(|seen| seen.observed_at > restored_at);
    let instance = record.instance.as_ref();
    let other_instance = seen.and_then(|seen| seen.instance).is_some_and(|id| instance.is_none_or(|own| own.id != id));
    match (record.numbers_of(&dpu.id).held, seen) {
        (Some(_), _) if other_instance => Some("serves an instance that is not in the backup"),
        (Some(_), _) => Some("runs a newer version than the backup has"),
        (None, None) => Some(SILENT),
        // It was added during the pause, and can be configured only after it.
        (None, Some(_)) if record.numbers_of(&dpu.id).loopback.is_none() => None,
        (None, Some(_)) => (unconverged(record, dpu).is_some() || other_instance)
            .then_some("does not run the site's configuration yet"),
    }
}
