//! The database: observed and desired state of the site.
//!
//! All work happens in a [`Tx`]: a write transaction that takes its lock at the start, or a read transaction with a
//! consistent snapshot of the database. Rows are changed by compare-and-set on the version that was read; on
//! [`StoreError::Conflict`], the caller reads them again and retries. Each file here has one group of tables.

mod actions;
mod acts;
mod addresses;
mod backup;
mod backup_logins;
mod batch;
mod before_migration;
mod canaries;
mod commit_group;
mod connections;
mod counted;
mod credentials;
mod decision_batches;
mod dirty_hosts;
mod dpus;
mod enrolment_tokens;
mod error;
mod events;
mod extension_services;
mod file;
mod findings;
mod follower;
mod forget;
mod forgotten;
mod future_timestamps;
mod health;
mod held;
mod holdings;
mod hosts;
mod in_use;
mod inspect;
mod instance_history;
mod instance_users;
mod instances;
mod interference;
mod kept_answers;
mod known_hosts;
mod known_pools;
mod labels;
mod lead;
mod leader_lock;
mod life;
mod login_fence;
mod login_file;
mod login_generation;
mod login_merge;
mod machine_address;
mod many;
mod migrations;
mod multiset;
mod networks;
mod new_hosts;
mod observations;
mod open;
mod packs;
mod pool_numbers;
mod publish;
mod racks;
mod read_records;
mod record;
mod renewals;
mod report_expiry;
mod report_times;
mod requests;
mod restored;
mod results;
mod row;
mod security_groups;
mod session;
mod shared;
mod site_cache;
mod site_notes;
mod stats;
mod touched;
mod transaction;
mod vpc_prefixes;
mod vpcs;
mod work_orders;
mod writing;

use std::sync::Arc;

pub use actions::{Action, ActionStatus};
pub use acts::Act;
pub use acts::Author;
pub use addresses::{Address, AddressPool};
pub use backup::{BackupError, Copied, back_up, note_restored, restore};
pub use backup_logins::{back_up_logins, restore_external, restore_logins};
pub use bmc::Access as Bmc;
pub use canaries::{CanaryEnd, CanaryOutcome, CanaryPlan, StoredCanary};
pub use counted::DatabaseLoad;
pub use decision_batches::DecisionBatch;
pub use dirty_hosts::DirtyHosts;
pub use dpus::{Dpu, NewDpu};
pub use enrolment_tokens::EnrolmentToken;
pub use error::StoreError;
pub use events::{Event, EventKind};
pub use extension_services::ExtensionService;
pub use extension_services::InstanceServices;
pub use findings::{Finding, FindingId};
pub use forgotten::DeletedHost;
pub use health::{AppliedReport, ApplyMode};
pub use held::HELD_SOURCE;
pub use held::HeldVersions;
pub use holdings::{Holdings, PoolId};
pub use hosts::{Added, Host, NewHost, Quarantine};
pub use inspect::Inspected;
pub use instance_history::InstanceChange;
pub use instance_history::RELEASED;
pub use instance_users::Used;
pub use instances::{Instance, InstanceInterface, NetworkUpdate, PortFunction, UpdateStage};
pub use interference::{CommitFate, Interference};
pub use labels::{LabelError, Labels};
pub use lead::Lead;
pub use leader_lock::{LeaderLock, Patience};
pub use life::{DpuLife, FailureRecord, Life, Outcome, OutcomeKind, Transition, TransitionRecord};
pub use login_generation::{check_login_file, login_file_of};
pub use machine_address::{DPU_MAC, HOST_MAC, MachineAddress, OOB_MACS, addresses_of, addresses_of_host};
pub use networks::Networks;
pub use observations::{Observation, ObservationDetails};
pub use open::Replica;
pub use open::Store;
pub use packs::{PackFile, PackUse, StoredPack};
pub use pool_numbers::NumberPool;
pub use record::{DpuNumbers, HostRecord};
pub use requests::{Request, RequestKind};
pub use results::Origins;
pub use results::{ActionResult, Origin};
pub use security_groups::{SecurityGroup, SecurityRule, TrafficAction, TrafficDirection, TrafficProtocol};
pub use shared::Shared;
pub use site_cache::SiteCache;
pub use stats::SiteStats;
pub use types::{HealthAlert, HealthReport, HealthSuccess};
pub use vpcs::{Virtualization, Vpc, VpcPrefix};
pub use work_orders::{Stay, WorkEnd, WorkLease, WorkOrder, WorkResult};

use fleet::{Config, ExtensionServiceId, InstanceId, VpcId, VpcPrefixId, config, ids};
use types::Timestamp;

use commit_group::{Finished, TxConnection};
use credentials::{Credentials, Logins};
use error::failed;
use in_use::Changes;
use known_pools::PoolChange;
use touched::{Parts, Touched};

/// What calls to the store return.
pub type Result<T> = std::result::Result<T, StoreError>;

/// A transaction. It is rolled back when dropped without [`Tx::commit`].
#[derive(Debug)]
pub struct Tx {
    /// Taken back before the next writer has its turn, so it stands before `inner`.
    in_use: Changes,
    inner: TxConnection,
    /// Whether it changes work orders, which others wait for.
    changes_work: bool,
    credentials: Arc<Credentials>,
    /// Changed logins.
    logins: Logins,
    touched: Touched,
    /// Description of the change, for its record.
    what: String,
    /// On whose behalf it changes the site.
    author: Option<Box<Author>>,
    /// `None` for a reader, if the site was not needed in memory yet.
    cache: Option<Arc<SiteCache>>,
}

impl Tx {
    /// Lets its rows wait for those of other writers, as after [`Store::write_batched`]. Call it before the first write.
    pub fn batch_rows(&mut self) {
        self.inner.batch();
    }

    /// Commits all writes of the transaction.
    ///
    /// # Errors
    /// If the database fails; then nothing was written. [`StoreError::Gone`] if the database's file was removed.
    pub async fn commit(mut self) -> Result<()> {
        let act = self.record_act().await?;
        self.confirm().await?;
        if let Some(what) = act {
            tracing::info!(what, "the site was changed");
        }
        Ok(())
    }

    /// Ends a transaction that has changed nothing, once what it has read is committed.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn confirm(mut self) -> Result<()> {
        let doing = "committing";
        if self.inner.has_failed() {
            let fault = "one of its statements has failed".to_owned();
            return Err(StoreError::Failed { doing, fault });
        }
        if !self.logins.is_empty() {
            // Logins are not taken back for one writer of a batch.
            self.inner.catch_up().await?;
            self.stamp_logins().await?;
        }
        // Before the rows, so that no row is without its login.
        for machine in self.logins.keys().filter_map(|machine| machine.parse().ok()) {
            self.touched.add(machine, Parts::all());
        }
        let former_logins = self.credentials.keep(std::mem::take(&mut self.logins))?;
        match self.inner {
            TxConnection::Shared(seat) => {
                let Self { in_use, touched, changes_work, .. } = self;
                let answer = seat.finish(Finished { in_use, touched, former_logins, changes_work });
                let broken_off = |_| Err(StoreError::Failed { doing, fault: "the commit broke off".to_owned() });
                answer.await.unwrap_or_else(broken_off)
            }
            TxConnection::Own(connection) => {
                self.in_use.committing();
                let done = connection.commit().await;
                if let (Err(error), Some(cache)) = (&done, &self.cache)
                    && error.as_database_error().is_none()
                {
                    // The database has not answered, so it may have committed.
                    cache.invalidate();
                }
                done.map_err(failed(doing))?;
                self.in_use.committed();
                Ok(())
            }
        }
    }
}
