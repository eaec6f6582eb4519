//! What DPUs may use although no record says so. Each such DPU has a note of the site, because it need not be a known
//! machine. The notes are asked in memory.

use std::sync::{PoisonError, atomic::Ordering};

use fleet::{Holdings, HoldingsTable, SinceBackup};
use proto::MachineId;

use crate::{
    error::Result,
    sql::to_json,
    writer::{Store, Tx},
};

/// The machine id of a DPU follows this in the name of its note.
const HOLDINGS: &str = "holdings.";

impl Tx {
    /// Stores a DPU's holdings, or deletes them. After the commit, call [`Store::remember_holdings`].
    pub async fn put_holdings(&mut self, dpu: &MachineId, holdings: Option<&Holdings>) -> Result<()> {
        let name = format!("{HOLDINGS}{dpu}");
        match holdings {
            Some(holdings) => self.put_site_note(&name, &to_json("value", holdings)?).await,
            None => self.delete_site_note(&name).await,
        }
    }

    /// Asks the table of holdings.
    pub fn with_holdings<T>(&self, ask: impl FnOnce(&HoldingsTable) -> T) -> T {
        ask(&self.pause.holdings.read().unwrap_or_else(PoisonError::into_inner))
    }

    /// True while a DPU may use addresses or numbers that the database has as free.
    pub fn may_have_lost_numbers(&self) -> bool {
        self.pause.follows_lost_database.load(Ordering::Relaxed) || self.with_holdings(HoldingsTable::dpu_count) > 0
    }
}

impl Store {
    /// Asks the table of holdings.
    pub fn with_holdings<T>(&self, ask: impl FnOnce(&HoldingsTable) -> T) -> T {
        ask(&self.pause.holdings.read().unwrap_or_else(PoisonError::into_inner))
    }

    /// Takes a DPU's committed holdings into memory.
    pub fn remember_holdings(&self, dpu: &MachineId, holdings: Option<Holdings>) {
        self.pause.holdings.write().unwrap_or_else(PoisonError::into_inner).set(dpu, holdings);
    }

    /// Stores a DPU's holdings or deletes them, in a transaction of its own and in memory.
    pub async fn set_holdings(&self, dpu: &MachineId, holdings: Option<Holdings>) -> Result<()> {
        let mut tx = self.write().await?;
        tx.put_holdings(dpu, holdings.as_ref()).await?;
        tx.commit().await?;
        self.remember_holdings(dpu, holdings);
        Ok(())
    }

    /// Puts DPUs into the table of holdings although they may have reported nothing. What they have reported stays.
    pub async fn suspect_holdings(&self, dpus: &[MachineId]) -> Result<()> {
        let mut tx = self.write().await?;
        for dpu in dpus {
            if tx.site_note(&format!("{HOLDINGS}{dpu}")).await?.is_none() {
                tx.put_holdings(dpu, Some(&Holdings::default())).await?;
            }
        }
        tx.commit().await?;
        let mut table = self.pause.holdings.write().unwrap_or_else(PoisonError::into_inner);
        for dpu in dpus {
            if table.of(dpu).is_none() {
                table.set(dpu, Some(Holdings::default()));
            }
        }
        Ok(())
    }

    pub(crate) async fn load_holdings(&self, tx: &mut Tx) -> Result<()> {
        let mut table = HoldingsTable::default();
        for (name, note) in tx.site_notes_under(HOLDINGS).await? {
            let Ok(dpu) = name.parse::<MachineId>() else { continue };
            let holdings = serde_json::from_str(&note).unwrap_or_else(|_| {
                tracing::warn!(%dpu, "what this DPU uses cannot be read, and is unknown until it reports again");
                let mut unknown = Holdings::default();
                unknown.since_backup = SinceBackup::OwnChanges;
                unknown
            });
            table.set(&dpu, Some(holdings));
        }
        *self.pause.holdings.write().unwrap_or_else(PoisonError::into_inner) = table;
        Ok(())
    }
}
