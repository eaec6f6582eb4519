//! Tenants with tokens of their own: busy ones who go to all their bounds, and a quiet one who only lists its servers.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use anyhow::{Context as _, Result};
use proto::{
    forge::{self, forge_client::ForgeClient},
    site::{self, site_client::SiteClient},
    tenants,
};
use tokio::{
    task::JoinSet,
    time::{MissedTickBehavior, interval},
};
use tonic::{Code, Request, metadata::AsciiMetadataValue, transport::Channel};

use super::{encoded::EncodedCall, tally::Tally};

/// A tenant may make 50 calls a second, and 64 at once.
const BUSY_INTERVAL: Duration = Duration::from_millis(20);
const MAX_CALLS: usize = 64;
const QUIET_INTERVAL: Duration = Duration::from_millis(50);

/// These sizes are at the bounds in docs/reference/limits.md, or just below them.
const KEYS: usize = 128;
const KEY_BYTES: usize = 16_000;
const GROUPS: usize = 20;
const RULES: u32 = 1_000;
const LABELS: usize = 64;
const LABEL_BYTES: usize = 255;
const USER_DATA_BYTES: usize = 60 << 10;

const KEY: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA";

#[derive(Clone)]
pub(super) struct Customer {
    name: String,
    channel: Channel,
    bearer: AsciiMetadataValue,
    tally: Tally,
}

impl Customer {
    /// Gives a tenant a token.
    pub(super) async fn sign_up(name: String, channel: Channel, tally: Tally) -> Result<Self> {
        let request = site::CreateApiTokenRequest {
            name: name.clone(),
            role: "tenant".to_owned(),
            tenant: name.clone(),
            ..Default::default()
        };
        let token = SiteClient::new(channel.clone()).create_api_token(request).await?.into_inner();
        Ok(Self { name, channel, bearer: format!("Bearer {}", token.secret).parse()?, tally })
    }

    /// Lists its servers until it is dropped. No list waits for the one before.
    pub(super) async fn list_quietly(self) {
        let mut ticks = interval(QUIET_INTERVAL);
        loop {
            let due = ticks.tick().await;
            let customer = self.clone();
            tokio::spawn(async move {
                let answer = list_servers().send(&customer.channel, Some(&customer.bearer)).await;
                customer.tally.lock().lists.note(due.into(), answer);
            });
        }
    }

    /// Stores all that it may, as fast as the controller lets it. Its first instance gets the first of its groups.
    pub(super) async fn stock_up(self) -> Result<BusyCustomer> {
        let mut client = ForgeClient::new(self.channel.clone());
        let mut search = Request::new(forge::InstanceSearchFilter::default());
        search.metadata_mut().insert("authorization", self.bearer.clone());
        let instance_ids = client.find_instance_ids(search).await?.into_inner().instance_ids;
        let all = forge::InstancesByIdsRequest { instance_ids };
        let instances = client.find_instances_by_ids(all.clone()).await?.into_inner().instances;
        let updates = instances.into_iter().enumerate().map(|(index, instance)| largest_instance(index, instance));
        let calls = Calls {
            group: largest_group(&self.name),
            updates: updates.collect::<Result<_>>()?,
            lists: [
                list_servers(),
                EncodedCall::new("/site.Site/ListSshKeys", &()),
                EncodedCall::new("/site.Site/ListSecurityGroups", &()),
                EncodedCall::new("/forge.Forge/FindInstancesByIds", &all),
            ],
        };
        let groups = (0..GROUPS).map(|round| calls.put_group(round));
        let stock: Vec<_> = groups.chain((0..KEYS).map(put_key)).chain(calls.updates.clone()).collect();
        for call in stock {
            self.send_patiently(&call).await?;
        }
        Ok(BusyCustomer { customer: self, calls: Arc::new(calls) })
    }

    async fn send_patiently(&self, call: &EncodedCall) -> Result<()> {
        let began = Instant::now();
        while let Err(refusal) = call.send(&self.channel, Some(&self.bearer)).await {
            let may_pass = refusal.code() == Code::ResourceExhausted && began.elapsed() < Duration::from_secs(60);
            anyhow::ensure!(may_pass, "{}: {refusal}", call.path);
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
        Ok(())
    }
}

#[derive(Clone)]
pub(super) struct BusyCustomer {
    customer: Customer,
    calls: Arc<Calls>,
}

impl BusyCustomer {
    /// Changes and lists its things at its full rate until it is dropped. It does not slow down when it is refused.
    pub(super) async fn run(self) -> Result<()> {
        let mut ticks = interval(BUSY_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
        let mut in_flight = JoinSet::new();
        for round in 0..usize::MAX {
            for call in self.calls.of_round(round) {
                ticks.tick().await;
                if in_flight.len() >= MAX_CALLS {
                    in_flight.join_next().await;
                }
                let Customer { channel, bearer, tally, .. } = self.customer.clone();
                in_flight.spawn(async move {
                    let code =
                        call.send(&channel, Some(&bearer)).await.map_or_else(|refusal| refusal.code(), |()| Code::Ok);
                    *tally.lock().busy_calls.entry(format!("{} {code:?}", call.path)).or_default() += 1;
                });
            }
        }
        Ok(())
    }
}

struct Calls {
    group: EncodedCall,
    updates: Vec<EncodedCall>,
    lists: [EncodedCall; 4],
}

impl Calls {
    /// Returns three real changes, and each list.
    fn of_round(&self, round: usize) -> Vec<EncodedCall> {
        let metadata = forge::Metadata { description: random_word(), ..Default::default() };
        let change = forge::InstanceConfigUpdateRequest { metadata: Some(metadata), ..Default::default() };
        let update = self.updates.iter().cycle().nth(round).map(|update| update.with(&change));
        [put_key(round), self.put_group(round)].into_iter().chain(update).chain(self.lists.clone()).collect()
    }

    fn put_group(&self, round: usize) -> EncodedCall {
        let last_rule = site::SecurityRule { id: random_word(), ..rule(RULES) };
        self.group.with(&site::SecurityGroup { name: group_name(round), rules: vec![last_rule], ..Default::default() })
    }
}

fn random_word() -> String {
    format!("w{:08x}", fastrand::u32(..))
}

fn group_name(round: usize) -> String {
    format!("group-{}", round % GROUPS)
}

fn list_servers() -> EncodedCall {
    EncodedCall::new("/site.Site/ListServers", &tenants::ListServersRequest::default())
}

fn put_key(round: usize) -> EncodedCall {
    let public_key = format!("{KEY} {}{}", random_word(), "k".repeat(KEY_BYTES));
    let key = tenants::SshKey { name: format!("key-{}", round % KEYS), public_key, ..Default::default() };
    EncodedCall::new("/site.Site/PutSshKey", &key)
}

fn rule(number: u32) -> site::SecurityRule {
    site::SecurityRule {
        id: format!("rule-{number}"),
        direction: "ingress".to_owned(),
        action: "permit".to_owned(),
        protocol: "tcp".to_owned(),
        priority: number,
        source: format!("198.18.{}.{}/32", number / 256, number % 256),
        destination_ports: number.to_string(),
        ..Default::default()
    }
}

/// Returns the call without the group's name and its last rule.
fn largest_group(tenant: &str) -> EncodedCall {
    let rules = (1..RULES).map(rule).collect();
    let group = site::SecurityGroup { tenant_organization_id: tenant.to_owned(), rules, ..Default::default() };
    EncodedCall::new("/site.Site/PutSecurityGroup", &group)
}

fn largest_instance(index: usize, instance: forge::Instance) -> Result<EncodedCall> {
    let mut config = instance.config.context("an instance without a config")?;
    config.os.get_or_insert_default().user_data = Some(format!("#!/bin/sh\n#{}", "u".repeat(USER_DATA_BYTES)));
    if index == 0 {
        config.network_security_group_id = Some(group_name(0));
    }
    let label = |number| forge::Label { key: format!("{number:k>LABEL_BYTES$}"), value: Some("v".repeat(LABEL_BYTES)) };
    let metadata = forge::Metadata {
        name: format!("server-{index}"),
        labels: (0..LABELS).map(label).collect(),
        ..Default::default()
    };
    let request = forge::InstanceConfigUpdateRequest {
        instance_id: instance.id,
        config: Some(config),
        metadata: Some(metadata),
        ..Default::default()
    };
    Ok(EncodedCall::new("/forge.Forge/UpdateInstanceConfig", &request))
}
