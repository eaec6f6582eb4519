//! Adds many hosts at once that the site has never known, and tells which ones it has.

use std::collections::HashSet;

use fleet::{FindingId, NewDpu, NewHost};
use proto::ConfigVersion;
use rules::{Purpose, Purposes};
use sqlx::AssertSqlSafe;
use types::Timestamp;
use uuid::Uuid;

use super::dpus::number_of;
use crate::{
    error::{Result, failed, taken_or_failed},
    sql::{CHUNK, Row, micros, rows, to_json},
    writer::Tx,
};

const DOING: &str = "adding hosts";

impl Tx {
    /// Ids of machines and others that the site knew once, and that go on where they ended if they come back.
    pub async fn former_owners(&mut self) -> Result<HashSet<String>> {
        let found = sqlx::query(
            "SELECT id FROM forgotten_machines UNION SELECT owner FROM addresses WHERE forgotten_at IS NOT NULL \
             UNION SELECT owner FROM pool_numbers WHERE forgotten_at IS NOT NULL",
        )
        .fetch_all(&mut *self.inner)
        .await
        .map_err(failed("reading forgotten machines"))?;
        found.iter().map(|row| Row(row).text("id")).collect()
    }

    /// Is like [`Tx::add_host`], for hosts that are new, with their DPUs: neither known nor forgotten. The pack's purposes
    /// say in which states a host is taken over.
    ///
    /// # Errors
    /// [`super::StoreError::Taken`] if one of them is known, or has the name of another.
    pub async fn add_new_hosts_with(&mut self, purposes: &Purposes, hosts: &[&NewHost], now: Timestamp) -> Result<()> {
        let version = ConfigVersion::first(now.micros()).to_string();
        for some in hosts.chunks(CHUNK) {
            let mut query = sqlx::query(AssertSqlSafe(format!(
                "INSERT INTO hosts (id, name, mac, bmc, oob_macs, added_at, network_version, state, state_version, \
                 use_admin_network, dpu_states, counters, notes, outcome, instance_type, rack, labels) VALUES {}",
                rows(17, some.len())
            )));
            for host in some {
                self.changing(&host.id);
                let bmc = self.row_of(&host.id, &host.bmc)?;
                let oob_macs = host.oob_macs.as_ref().map(|macs| to_json("oob_macs", macs)).transpose()?;
                query = query.bind(host.id.as_str()).bind(&host.name).bind(&host.mac).bind(bmc).bind(oob_macs);
                query = query.bind(micros(now)).bind(&version).bind(host.state.as_str()).bind(&version);
                query = query.bind(1_i64).bind("{}").bind("{}").bind("{}").bind("{}");
                query = query.bind(&host.instance_type).bind(&host.rack).bind(host.labels.as_str());
            }
            query.execute(&mut *self.inner).await.map_err(taken_or_failed("host", "one of those to add", DOING))?;
        }
        self.mark_new(purposes, hosts, now).await?;
        self.note_unwiped_of_earlier_releases().await?;
        self.inherit_wipes(hosts, now).await?;
        let dpus: Vec<(&NewHost, usize, &NewDpu)> = hosts
            .iter()
            .flat_map(|host| host.dpus.iter().enumerate().map(|(place, dpu)| (*host, place, dpu)))
            .collect();
        for some in dpus.chunks(CHUNK) {
            let mut query = sqlx::query(AssertSqlSafe(format!(
                "INSERT INTO dpus (id, host_id, position, name, bmc, oob_mac, host_interface_id) VALUES {}",
                rows(7, some.len())
            )));
            for (host, place, dpu) in some {
                let bmc = self.row_of(&dpu.id, &dpu.bmc)?;
                query = query.bind(dpu.id.as_str()).bind(host.id.as_str()).bind(number_of(*place)).bind(&dpu.name);
                query = query.bind(bmc).bind(&dpu.oob_mac).bind(Uuid::new_v4().to_string());
            }
            query.execute(&mut *self.inner).await.map_err(taken_or_failed("DPU", "one of those to add", DOING))?;
        }
        Ok(())
    }

    /// Records that those hosts are new and were never offered, added in this transaction, that are not taken over from
    /// another system. A host is taken over if it starts in a free state.
    pub(super) async fn mark_new(&mut self, purposes: &Purposes, hosts: &[&NewHost], now: Timestamp) -> Result<()> {
        let facts = [FindingId::from(rules::Host::is_new), fleet::NEVER_OFFERED.id()];
        let new: Vec<_> = hosts.iter().filter(|host| !purposes.includes(Purpose::Free, host.state.as_str())).collect();
        for (some, fact) in new.chunks(CHUNK).flat_map(|some| facts.map(|fact| (some, fact))) {
            let mut query = sqlx::query(AssertSqlSafe(format!(
                "INSERT INTO findings (machine_id, name, value, at) VALUES {}",
                rows(4, some.len())
            )));
            for host in some {
                query = query.bind(host.id.as_str()).bind(fact.name()).bind("true").bind(micros(now));
            }
            query.execute(&mut *self.inner).await.map_err(failed(DOING))?;
        }
        Ok(())
    }
}
