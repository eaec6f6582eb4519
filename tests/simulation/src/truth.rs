//! What the controller's database says, and what it has told each DPU so far.

use std::{collections::BTreeMap, sync::Arc};

use anyhow::{Result, ensure};
use controller::store::{Address, HostRecord, Store, Vpc};
use proto::{
    ConfigVersion, MachineId,
    forge::{ManagedHostNetworkConfigResponse, ResolvedNetworkSecurityGroupRule},
};

use crate::config::Config;
use prost::Message as _;

/// The database at one moment.
#[derive(Debug, Default)]
pub(crate) struct Truth {
    pub(crate) hosts: Vec<Arc<HostRecord>>,
    pub(crate) addresses: Vec<Address>,
    pub(crate) vpcs: Vec<Vpc>,
}

impl Truth {
    /// Hosts come from the controller's memory, which is compared with the database now and then. The rest is read if a
    /// host has moved or an instance has changed, or if `all` says so.
    pub(crate) async fn read(store: &Store, before: &Self, all: bool) -> Result<Self> {
        let mut hosts = match store.hosts_in_memory() {
            Some(hosts) => hosts,
            None => {
                let mut tx = store.read().await?;
                let ids = tx.host_ids().await?;
                tx.host_records(&ids).await?.into_iter().map(Arc::new).collect()
            }
        };
        hosts.sort_by(|one, other| one.host.name.cmp(&other.host.name));
        let same = |(one, other): (&Arc<HostRecord>, &Arc<HostRecord>)| {
            (one.life.version, &one.instance) == (other.life.version, &other.instance)
        };
        if !all && hosts.len() == before.hosts.len() && hosts.iter().zip(&before.hosts).all(same) {
            return Ok(Self { hosts, addresses: before.addresses.clone(), vpcs: before.vpcs.clone() });
        }
        let mut tx = store.read().await?;
        Ok(Self { hosts, addresses: tx.addresses().await?, vpcs: tx.vpcs().await? })
    }

    pub(crate) fn host(&self, id: &MachineId) -> Option<&Arc<HostRecord>> {
        self.hosts.iter().find(|record| record.host.id == *id)
    }

    pub(crate) fn host_of_dpu(&self, dpu: &MachineId) -> Option<&Arc<HostRecord>> {
        self.hosts.iter().find(|record| record.dpus.iter().any(|known| known.id == *dpu))
    }

    /// Hosts that have entered a state since then.
    pub(crate) fn new_states(&self, before: &Self) -> Vec<(String, String)> {
        let state = |record: &Arc<HostRecord>| (record.life.state.clone(), record.life.version);
        let news = self.hosts.iter().filter(|record| before.host(&record.host.id).map(state) != Some(state(record)));
        let mut states: Vec<_> = news.map(|record| (record.host.name.clone(), record.life.state.to_string())).collect();
        let gone = before.hosts.iter().filter(|record| self.host(&record.host.id).is_none());
        states.extend(gone.map(|record| (record.host.name.clone(), "nobody's memory any more".to_owned())));
        states
    }
}

/// What each DPU was last told to run.
#[derive(Debug, Default)]
pub(crate) struct Given(BTreeMap<MachineId, Last>);

#[derive(Debug)]
struct Last {
    network: ConfigVersion,
    /// Instance and version of its network.
    instance: Option<(String, ConfigVersion)>,
    content: Vec<u8>,
    service_rules: usize,
}

/// Removes the rules by which groups let the site's image reach the site's services. Returns their number.
fn take_service_rules(config: &mut ManagedHostNetworkConfigResponse) -> usize {
    let id = |rule: &ResolvedNetworkSecurityGroupRule| rule.rule.as_ref()?.id.clone();
    let services: Vec<_> = config.walls.iter().flat_map(|walls| &walls.services).map(id).collect();
    let groups = config.tenant_interfaces.iter_mut().filter_map(|port| port.network_security_group.as_mut());
    groups.map(|group| group.rules.extract_if(.., |rule| services.contains(&id(rule))).count()).sum()
}

impl Given {
    /// Versions rise, and the same versions mean the same unless an instance's next one `is_due`. Returns true if they
    /// differ only in whether a group passes the site's services, which the caller reports as a violation of its own.
    pub(crate) fn check(&mut self, dpu: &MachineId, config: &Config, is_due: bool) -> Result<bool> {
        let instance = match &config.instance_id {
            Some(id) => Some((id.value.clone(), config.instance_network_config_version.parse()?)),
            None => None,
        };
        let mut bare = (**config).clone();
        // Does not change what a DPU forwards.
        bare.instance = None;
        let service_rules = take_service_rules(&mut bare);
        let mut opens_or_closes = false;
        let next = Last {
            network: config.managed_host_config_version.parse()?,
            instance,
            content: bare.encode_to_vec(),
            service_rules,
        };
        if let Some(last) = self.0.get(dpu) {
            let older = |next: ConfigVersion, last: ConfigVersion| next != last && next.number() <= last.number();
            ensure!(!older(next.network, last.network), "{dpu} got {} after {}", next.network, last.network);
            if let (Some((id, next)), Some((last_id, last))) = (&next.instance, &last.instance) {
                ensure!(id != last_id || !older(*next, *last), "{dpu} got instance network {next} after {last}");
            }
            let same = (next.network, &next.instance) == (last.network, &last.instance);
            ensure!(
                !same || is_due || next.content == last.content,
                "{dpu} got something else with the same versions, {} {:?}",
                next.network,
                next.instance
            );
            opens_or_closes = same && !is_due && next.service_rules != last.service_rules;
        }
        self.0.insert(dpu.clone(), next);
        Ok(opens_or_closes)
    }
}
