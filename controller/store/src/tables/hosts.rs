//! Hosts: identity, BMC, desired network, quarantine.

use fleet::{FindingId, Host, Labels, NewDpu, NewHost, Quarantine, SiteCache};
use proto::{ConfigVersion, MachineId};
use rules::Purposes;
use types::Timestamp;

use crate::{
    error::{Result, StoreError, failed, taken_or_failed},
    sql::{BatchStatement, Row, micros, to_json},
    writer::{Parts, Tx},
};

/// Result of adding a [`NewHost`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Added {
    /// It was not known before.
    New,
    /// It was known; BMC, MAC or DPUs were updated.
    Changed,
    /// It was known, and nothing has changed.
    Unchanged,
}

static SET_NETWORK: BatchStatement = BatchStatement {
    text: "UPDATE hosts SET network_version = column3, use_admin_network = column4, quarantine = column5 \
           FROM $rows WHERE id = column1 AND network_version = column2",
    doing: "setting a host's network",
    refusal: Some(|host| StoreError::conflict("managed-host network of host", host)),
};

impl Tx {
    /// Adds a host on the admin network, or updates a known one's BMCs, MACs and names and adds missing DPUs. A known
    /// host keeps its state and network. If its name or the positions of its DPUs change, which their configuration
    /// contains, the DPUs have to confirm a new version of the network.
    ///
    /// # Errors
    /// [`StoreError::Taken`] if a name or a DPU belongs to another host.
    pub async fn add_host(&mut self, new: &NewHost, now: Timestamp) -> Result<Added> {
        self.add_host_with(&Purposes::default(), new, now).await
    }

    /// [`Tx::add_host`] under a pack with these purposes, which say in which states a host is taken over.
    pub async fn add_host_with(&mut self, purposes: &Purposes, new: &NewHost, now: Timestamp) -> Result<Added> {
        let known = self.host(&new.id).await?;
        let mut new = &self.up_to_date(new);
        let bare;
        // A host whose BMC has a login has not left.
        let may_have_left = known.as_ref().is_some_and(|host| host.bmc.username.is_empty()) && new.has_logins();
        if may_have_left && self.logins_are_deleted(&new.id).await? {
            tracing::warn!(host = %new.name, "the host has left management: no credentials are stored for its BMCs");
            bare = new.without_logins();
            new = &bare;
        }
        let bmc = self.row_of(&new.id, &new.bmc)?;
        let oob_macs = new.oob_macs.as_ref().map(|macs| to_json("oob_macs", macs)).transpose()?;
        let before = self.dpu_positions(&new.id).await?;
        self.note_unwiped_of_earlier_releases().await?;
        let past = self.past_versions(new).await?;
        let mut added = match &known {
            None => {
                let version = ConfigVersion::first(now.micros()).to_string();
                let desired_network_version = past.map_or(version.clone(), |past| past.next(now.micros()).to_string());
                sqlx::query(
                    "INSERT INTO hosts (id, name, mac, bmc, added_at, network_version, use_admin_network, state, \
                     state_version, oob_macs, instance_type, rack, labels, dpu_states, counters, notes, outcome) \
                     VALUES ($1, $2, $3, $4, $5, $6, 1, $7, $8, $9, $10, $11, $12, '{}', '{}', '{}', '{}')",
                )
                .bind(new.id.as_str())
                .bind(&new.name)
                .bind(&new.mac)
                .bind(&bmc)
                .bind(micros(now))
                .bind(&desired_network_version)
                .bind(new.state.as_str())
                .bind(&version)
                .bind(&oob_macs)
                .bind(&new.instance_type)
                .bind(&new.rack)
                .bind(new.labels.as_str())
                .execute(self.changing(&new.id))
                .await
                .map_err(taken_or_failed("host name", &new.name, "adding a host"))?;
                self.mark_new(purposes, &[new], now).await?;
                Added::New
            }
            Some(host) if host.is_as(new) => Added::Unchanged,
            Some(host) => {
                if host.bmc.url != new.bmc.url {
                    self.remove_finding(&new.id, rules::Bmc::vendor).await?;
                }
                sqlx::query(
                    "UPDATE hosts SET name = $1, mac = $2, bmc = $3, oob_macs = $4, instance_type = $5, rack = $6, \
                     labels = $7 WHERE id = $8",
                )
                .bind(&new.name)
                .bind(&new.mac)
                .bind(&bmc)
                .bind(&oob_macs)
                .bind(&new.instance_type)
                .bind(&new.rack)
                .bind(new.labels.as_str())
                .bind(new.id.as_str())
                .execute(self.changing(&new.id))
                .await
                .map_err(taken_or_failed("host name", &new.name, "changing a host"))?;
                Added::Changed
            }
        };
        for (position, dpu) in new.dpus.iter().enumerate() {
            if self.add_dpu(&new.id, position, dpu).await? && added == Added::Unchanged {
                added = Added::Changed;
            }
        }
        // A tenant's host is wiped after its release anyway.
        if added != Added::Unchanged && self.instance_on(&new.id).await?.is_none() {
            self.inherit_wipes(&[new], now).await?;
        }
        if let Some(host) = known
            && (host.name != new.name || self.dpu_positions(&new.id).await? != before)
        {
            self.move_host_network_past(&host.id, past.unwrap_or(host.desired_network_version), now).await?;
        }
        Ok(added)
    }

    /// Whether [`Tx::add_host`] would change nothing, from what is known of the host and its DPUs.
    pub fn is_described(&self, new: &NewHost, site: &SiteCache) -> bool {
        let Some(known) = site.host(&new.id) else { return false };
        let as_known = |(place, dpu): (usize, &NewDpu)| known.dpu(&dpu.id).is_some_and(|known| known.is_as(place, dpu));
        let is_known = |new: &NewHost| known.host.is_as(new) && new.dpus.iter().enumerate().all(as_known);
        is_known(new) || is_known(&self.up_to_date(new))
    }

    /// A description in which passwords that the controller has replaced are the current ones.
    #[must_use]
    pub fn up_to_date(&self, new: &NewHost) -> NewHost {
        let mut new = new.clone();
        self.bring_up_to_date(&new.id, &mut new.bmc);
        for dpu in &mut new.dpus {
            self.bring_up_to_date(&dpu.id, &mut dpu.bmc);
        }
        new
    }

    /// Whether a host has left management, so that no logins are stored for its BMCs.
    pub async fn logins_are_deleted(&mut self, host: &MachineId) -> Result<bool> {
        Ok(self.findings(host).await?.iter().any(|finding| finding.is(FindingId::LOGINS_DELETED)))
    }

    /// The highest version that a returning host, or one of its returning DPUs, had before. No DPU may get the same or
    /// a lower version with another meaning.
    async fn past_versions(&mut self, new: &NewHost) -> Result<Option<ConfigVersion>> {
        let mut past = None;
        for machine in std::iter::once(&new.id).chain(new.dpus.iter().map(|dpu| &dpu.id)) {
            let given = self.take_forgotten(machine).await?;
            past = past.into_iter().chain(given).max_by_key(|version: &ConfigVersion| version.number());
        }
        Ok(past)
    }

    /// Creates the next version of a host's managed-host network, with a number that is also higher than that of
    /// `past`.
    ///
    /// # Errors
    /// [`StoreError::Missing`] if the host is not known.
    pub async fn move_host_network_past(&mut self, id: &MachineId, past: ConfigVersion, now: Timestamp) -> Result<()> {
        let host = self.host(id).await?.ok_or_else(|| StoreError::missing("host", id))?;
        let read = host.desired_network_version;
        let highest = if past.number() > read.number() { past } else { read };
        sqlx::query("UPDATE hosts SET network_version = $1 WHERE id = $2")
            .bind(highest.next(now.micros()).to_string())
            .bind(id.as_str())
            .execute(self.changing_only(id, Parts::NETWORK))
            .await
            .map_err(failed("setting a host's network"))?;
        Ok(())
    }

    async fn dpu_positions(&mut self, host: &MachineId) -> Result<Vec<(MachineId, u32)>> {
        Ok(self.dpus_of(host).await?.into_iter().map(|dpu| (dpu.id, dpu.position)).collect())
    }

    /// A host by machine id.
    pub async fn host(&mut self, id: &MachineId) -> Result<Option<Host>> {
        if let Some(record) = self.unchanged(id, Parts::NETWORK) {
            return Ok(Some(record.host.clone()));
        }
        let row = sqlx::query("SELECT * FROM hosts WHERE id = $1")
            .bind(id.as_str())
            .fetch_optional(&mut *self.inner)
            .await
            .map_err(failed("reading a host"))?;
        row.as_ref().map(|row| self.read_host(&Row(row))).transpose()
    }

    /// The host with this machine id, or otherwise with this name.
    ///
    /// # Errors
    /// [`StoreError::Missing`] if there is none.
    pub async fn find_host(&mut self, id_or_name: &str) -> Result<Host> {
        // PostgreSQL refuses texts with a NUL byte.
        if id_or_name.contains('\0') {
            return Err(StoreError::missing("host", id_or_name.escape_default()));
        }
        let by_id_first =
            "SELECT * FROM hosts WHERE id = $1 OR name = LOWER($1) ORDER BY CASE WHEN id = $1 THEN 0 ELSE 1 END";
        let row = sqlx::query(by_id_first)
            .bind(id_or_name)
            .fetch_optional(&mut *self.inner)
            .await
            .map_err(failed("looking up a host"))?;
        let row = row.ok_or_else(|| StoreError::missing("host", id_or_name.escape_default()))?;
        self.read_host(&Row(&row))
    }

    /// All hosts by name.
    pub async fn hosts(&mut self) -> Result<Vec<Host>> {
        let rows = sqlx::query(
            "SELECT id, name, mac, oob_macs, bmc, added_at, network_version, use_admin_network, quarantine, \
             instance_type, rack, labels, operator_labels FROM hosts ORDER BY name",
        )
        .fetch_all(&mut *self.inner)
        .await
        .map_err(failed("listing hosts"))?;
        rows.iter().map(|row| self.read_host(&Row(row))).collect()
    }

    /// Machine ids of all hosts.
    pub async fn host_ids(&mut self) -> Result<Vec<MachineId>> {
        let rows = sqlx::query("SELECT id FROM hosts ORDER BY id")
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("listing hosts"))?;
        rows.iter().map(|row| Row(row).parsed("id")).collect()
    }

    /// Sets the desired managed-host network and creates its next version.
    ///
    /// # Errors
    /// [`StoreError::Conflict`] if the version is no longer `read`.
    pub async fn set_host_network(
        &mut self,
        host: &MachineId,
        read: ConfigVersion,
        use_admin_network: bool,
        quarantine: Option<&Quarantine>,
        now: Timestamp,
    ) -> Result<ConfigVersion> {
        let next = read.next(now.micros());
        let quarantine = quarantine.map(|quarantine| to_json("quarantine", quarantine)).transpose()?;
        let row = SET_NETWORK.row(host).text(read).text(next).int(i64::from(use_admin_network)).text_if_any(quarantine);
        self.changing_only(host, Parts::NETWORK).write(row).await?;
        Ok(next)
    }

    fn read_host(&self, row: &Row<'_>) -> Result<Host> {
        let mut host = read_host(row)?;
        self.add_login(&host.id, &mut host.bmc);
        Ok(host)
    }
}

/// Without the login of its BMC.
pub(crate) fn read_host(row: &Row<'_>) -> Result<Host> {
    Ok(Host {
        name: row.text("name")?,
        mac: row.text("mac")?,
        oob_macs: row.json_if_any("oob_macs")?,
        bmc: row.json("bmc")?,
        instance_type: row.text_if_any("instance_type")?,
        rack: row.text_if_any("rack")?,
        labels: Labels::from_stored(row.borrowed("labels")?),
        operator_labels: Labels::from_stored(row.borrowed("operator_labels")?),
        added_at: row.timestamp("added_at")?,
        desired_network_version: row.parsed("network_version")?,
        use_admin_network: row.int("use_admin_network")? != 0,
        id: row.parsed("id")?,
        quarantine: row.json_if_any("quarantine")?,
    })
}
