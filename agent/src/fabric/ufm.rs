//! NVIDIA's UFM, by its REST interface. It shows its own lists of members, not the ports' tables.

use std::{collections::BTreeMap, time::Duration};

use data_encoding::BASE64;
use http_body_util::Full;
use hyper::{Method, Request, Uri, header};
use proto::fabric::{CableReading, PortReading, port_reading::Link};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Value, json};
use types::infiniband::{DEFAULT_KEY, FULL, Guid, KeyPool, Opening, PKey};

use super::{
    limits::Limits,
    manager::{FabricFault, Manager, Managers, Survey, are_default_keys, number, with_tables, without_tables},
    settings::UfmSettings,
    ufm_systems::{self, System},
    wanted::{Members, Wanted},
};
use crate::https::Server;

const CALL_LIMIT: Duration = Duration::from_secs(30);

pub(super) struct Ufm {
    settings: UfmSettings,
    limits: Option<Limits>,
    /// UFM has these members, if the last change has succeeded.
    configured: Option<Members>,
    /// The LID of each port of the last survey; `None` if it is not active.
    ports: BTreeMap<Guid, Option<u16>>,
    is_default_full: bool,
}

/// UFM answers `{}` for a key that it does not know.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Partition {
    guids: Vec<ListedPort>,
    qos_conf: Option<Quality>,
    /// Of the default partition.
    membership: String,
}

/// A partition's quality of service.
#[derive(Deserialize)]
struct Quality {
    mtu_limit: u16,
    rate_limit: f64,
    service_level: u8,
}

impl Quality {
    fn has(&self, limits: Limits) -> bool {
        self.mtu_limit == limits.mtu.kib && limits.rate.is(self.rate_limit)
    }

    /// Without settings, only UFM's own defaults are wrong: a site may have chosen others by hand.
    fn is_wrong(&self, settings: Option<Limits>) -> bool {
        match settings {
            Some(limits) => !self.has(limits),
            None => self.has(Limits::OF_UFM),
        }
    }
}

#[derive(Deserialize)]
struct ListedPort {
    guid: String,
    membership: String,
}

#[derive(Deserialize)]
struct FabricPort {
    guid: String,
    lid: u16,
    logical_state: String,
    /// UFM names the port at the other end as `GUID_NUMBER`. Anything else, such as `N/A`, is no cable.
    #[serde(default)]
    peer: Value,
}

impl FabricPort {
    /// Returns the cable of an active port. UFM may remember a former peer of any other.
    fn cable(&self) -> Option<CableReading> {
        if self.logical_state != "Active" {
            return None;
        }
        let (switch, port) = self.peer.as_str()?.split_once('_')?;
        Some(CableReading {
            guid: self.guid.parse::<Guid>().ok()?.number(),
            switch_guid: switch.parse::<Guid>().ok()?.number(),
            switch_port: port.parse().ok()?,
        })
    }
}

#[derive(Deserialize)]
struct ManagerSettings {
    m_key: String,
    sm_key: String,
    sa_key: String,
}

impl Ufm {
    pub(super) fn new(settings: UfmSettings, limits: Option<Limits>) -> Self {
        Self { settings, limits, configured: None, ports: BTreeMap::new(), is_default_full: false }
    }

    /// The body of a successful answer. No fault quotes one: that of the subnet manager's settings has its keys.
    async fn call(&self, method: Method, path: &str, body: Option<Value>) -> Result<hyper::body::Bytes, FabricFault> {
        let UfmSettings { url, certificate, user, secret_file, .. } = &self.settings;
        let fault =
            |why: &dyn std::fmt::Display| FabricFault(format!("the subnet manager, UFM at {url}, fails: {why}"));
        let uri: Uri = url.parse().map_err(|error| fault(&error))?;
        let secret = types::read_secret(secret_file, crate::MAX_FILE_BYTES);
        let secret =
            secret.map_err(|error| FabricFault(format!("the agent cannot read {}: {error}", secret_file.display())))?;
        let (base, login) = match user {
            Some(user) => ("ufmRest", BASE64.encode(format!("{user}:{secret}").as_bytes())),
            None => ("ufmRestV3", secret),
        };
        let request = Request::builder()
            .method(method)
            .uri(format!("/{base}{path}"))
            .header(header::HOST, uri.authority().map_or("", |authority| authority.as_str()))
            .header(header::AUTHORIZATION, format!("Basic {login}"))
            .header(header::CONTENT_TYPE, "application/json")
            .body(Full::new(body.map(|body| body.to_string().into()).unwrap_or_default()));
        let (host, port) =
            (uri.host().unwrap_or_default().trim_matches(['[', ']']), if certificate.is_some() { 443 } else { 80 });
        let server =
            Server { name: "UFM", host, port: uri.port_u16().unwrap_or(port), certificate: certificate.as_deref() };
        match tokio::time::timeout(CALL_LIMIT, server.send(request.map_err(|error| fault(&error))?)).await {
            Err(_) => Err(fault(&"it does not answer in time")),
            Ok(Err(error)) => Err(fault(&error)),
            Ok(Ok((200..=299, body))) => Ok(body),
            Ok(Ok((status, _))) => Err(fault(&format_args!("it answers with the status {status}"))),
        }
    }

    async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, FabricFault> {
        serde_json::from_slice(&self.call(Method::GET, path, None).await?).map_err(|_| unexpected(path))
    }

    /// Returns the partitions of the pool whose MTU or rate is wrong.
    async fn wrong_limits(&self, pool: KeyPool) -> Result<BTreeMap<PKey, Quality>, FabricFault> {
        const PATH: &str = "/resources/pkeys?qos_conf=true";
        let mut wrong = BTreeMap::new();
        for (key, partition) in self.get::<BTreeMap<String, Partition>>(PATH).await? {
            let key = number(&key).and_then(|entry| PKey::of_entry(u16::try_from(entry).ok()?));
            let Some(key) = key.filter(|key| pool.contains(*key)) else { continue };
            let quality = partition.qos_conf.ok_or_else(|| unexpected(PATH))?;
            if quality.is_wrong(self.limits) {
                wrong.insert(key, quality);
            }
        }
        Ok(wrong)
    }

    /// Creates a partition with its limits, as UFM may apply later changes of them only after a restart. Older versions
    /// lack the call. There the first member creates the partition, and `keep_limits` follows.
    async fn create(&self, key: PKey) {
        let Limits { mtu, rate } = self.limits.unwrap_or_default();
        let body =
            json!({ "pkey": key, "index0": true, "ip_over_ib": true, "mtu_limit": mtu.kib, "rate_limit": rate.gbps });
        if let Err(fault) = self.call(Method::POST, "/resources/pkeys/add", Some(body)).await {
            tracing::debug!("the partition {key} is not created in advance: {fault}");
        }
    }

    async fn managers(&self) -> Managers {
        match self.get::<Vec<System>>("/resources/systems").await {
            Ok(systems) => ufm_systems::managers(&systems, &self.settings.external_managers),
            Err(fault) => Managers { seen: Vec::new(), fault: Some(format!("they cannot be listed, as {fault}")) },
        }
    }

    /// The entries that UFM's lists give each port.
    async fn tables(&self) -> Result<BTreeMap<Guid, Vec<u16>>, FabricFault> {
        const PATH: &str = "/resources/pkeys?guids_data=true";
        let mut tables: BTreeMap<Guid, Vec<u16>> = BTreeMap::new();
        for (key, partition) in self.get::<BTreeMap<String, Partition>>(PATH).await? {
            let key = number(&key).and_then(|key| u16::try_from(key).ok()).ok_or_else(|| unexpected(PATH))? & !FULL;
            for port in partition.guids {
                let guid = port.guid.parse().map_err(|_| unexpected(PATH))?;
                tables.entry(guid).or_default().push(if port.membership == "limited" { key } else { key | FULL });
            }
        }
        Ok(tables)
    }
}

fn unexpected(path: &str) -> FabricFault {
    FabricFault(format!("the subnet manager, UFM, answers {path} with something else than its JSON"))
}

fn by_key<'a>(members: impl Iterator<Item = &'a (PKey, Guid)>) -> BTreeMap<PKey, Vec<String>> {
    let mut lists: BTreeMap<PKey, Vec<String>> = BTreeMap::new();
    members.for_each(|(key, guid)| lists.entry(*key).or_default().push(guid.digits()));
    lists
}

impl Manager for Ufm {
    fn configured(&self) -> Option<&Members> {
        self.configured.as_ref()
    }

    async fn keep_limits(&self, pool: KeyPool) -> Result<(), FabricFault> {
        let wrong = self.wrong_limits(pool).await?;
        if wrong.is_empty() {
            return Ok(());
        }
        let Limits { mtu, rate } = self.limits.unwrap_or_default();
        for (key, Quality { service_level, .. }) in wrong {
            let body =
                json!({ "pkey": key, "mtu_limit": mtu.kib, "rate_limit": rate.gbps, "service_level": service_level });
            self.call(Method::PUT, "/resources/pkeys/qos_conf", Some(body)).await?;
        }
        match self.wrong_limits(pool).await?.pop_first() {
            Some((key, Quality { mtu_limit, rate_limit, .. })) => {
                Err(FabricFault(format!("UFM keeps {mtu_limit} KiB and {rate_limit} Gb/s for the partition {key}")))
            }
            None => Ok(()),
        }
    }

    /// Removes before it adds, so that no port is in two partitions, even if a call fails.
    async fn apply(&mut self, wanted: &Wanted, _: bool) -> Result<(), FabricFault> {
        self.configured = None;
        let tables = self.tables().await?;
        let present: Members =
            tables.iter().flat_map(|(guid, table)| wanted.pool.keys_in(table).map(|key| (key, *guid))).collect();
        let members = wanted.members(&present);
        for (key, guids) in by_key(present.difference(&members)) {
            self.call(Method::POST, "/actions/remove_guids_from_pkey", Some(json!({ "pkey": key, "guids": guids })))
                .await?;
        }
        let lacking =
            members.iter().filter(|(key, guid)| tables.get(guid).is_none_or(|table| !table.contains(&key.full())));
        // UFM drops a partition with its last member, and its limits with it.
        let remaining = by_key(present.intersection(&members));
        for (key, guids) in by_key(lacking) {
            if !remaining.contains_key(&key) {
                self.create(key).await;
            }
            let body = json!({ "pkey": key, "guids": guids, "membership": "full", "index0": true, "ip_over_ib": true });
            self.call(Method::POST, "/resources/pkeys", Some(body)).await?;
        }
        self.configured = Some(members);
        Ok(())
    }

    async fn survey(&mut self) -> Result<Survey, FabricFault> {
        let ManagerSettings { m_key, sm_key, sa_key } = self.get("/app/smconf").await?;
        let default: Partition = self.get("/resources/pkeys/0x7fff?guids_data=true&qos_conf=true").await?;
        let ports: Vec<FabricPort> = self.get("/resources/ports?sys_type=Computer").await?;
        let cables = ports.iter().filter_map(FabricPort::cable).collect();
        let state =
            |port: FabricPort| Some((port.guid.parse().ok()?, (port.logical_state == "Active").then_some(port.lid)));
        (self.ports, self.is_default_full) =
            (ports.into_iter().filter_map(state).collect(), default.membership == "full");
        let found = [
            (Opening::ManagementKeys, are_default_keys([m_key, sm_key, sa_key].map(|key| number(&key)))),
            (Opening::DefaultPartition, self.is_default_full),
        ];
        Ok(Survey {
            ports: self.ports.iter().map(|(guid, lid)| (*guid, lid.unwrap_or_default())).collect(),
            openings: found.into_iter().filter_map(|(opening, is_so)| is_so.then_some(opening)).collect(),
            cables,
            has_tables: true,
            managers: self.managers().await,
        })
    }

    async fn read(&mut self, ports: &[Guid]) -> Result<Vec<PortReading>, FabricFault> {
        let mut tables = self.tables().await?;
        let read = |guid: &Guid| {
            let Some(Some(lid)) = self.ports.get(guid) else { return without_tables(*guid, Link::Inactive) };
            let mut table = tables.remove(guid).unwrap_or_default();
            table.extend(self.is_default_full.then_some(DEFAULT_KEY | FULL));
            with_tables(*guid, *lid, &table, &table)
        };
        Ok(ports.iter().map(read).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_that_a_site_has_set_by_hand_give_way_only_to_settings() {
        let quality = |mtu_limit, rate_limit| Quality { mtu_limit, rate_limit, service_level: 0 };
        assert!(quality(2, 2.5).is_wrong(None));
        assert!(!quality(4, 100.0).is_wrong(None));
        assert!(quality(4, 100.0).is_wrong(Some(Limits::default())));
        assert!(!quality(2, 2.5).is_wrong(Some(Limits::OF_UFM)));
    }
}
