//! Tenants' services as the controller sees them: they allocate free hosts, and release them.

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use anyhow::Result;
use proto::{
    common,
    forge::{self, forge_client::ForgeClient},
    site::{HostRef, site_client::SiteClient},
};
use tokio::task::JoinSet;
use tonic::{
    Status,
    transport::{Channel, Endpoint},
};

use super::{
    agents::Latencies,
    site::{FreeHost, config_of},
};

/// Calls that were made, and how many there were a second.
pub(crate) struct Done<T> {
    pub(crate) latencies: Latencies,
    pub(crate) a_second: f64,
    pub(crate) answers: Vec<T>,
}

/// Allocates the hosts, as many as `callers` can in that time. Each caller has a connection of its own.
pub(crate) async fn allocate(
    endpoint: &Endpoint,
    callers: usize,
    hosts: Vec<FreeHost>,
    time: Duration,
) -> Result<Done<common::InstanceId>> {
    call_for_each(endpoint, callers, hosts, time, allocate_one).await
}

pub(crate) async fn allocate_one(
    mut client: ForgeClient<Channel>,
    host: FreeHost,
) -> Result<common::InstanceId, Status> {
    let request = forge::InstanceAllocationRequest {
        machine_id: Some((&host.id).into()),
        config: Some(config_of(host.prefix)),
        ..Default::default()
    };
    let instance = client.allocate_instance(request).await?.into_inner();
    instance.id.ok_or_else(|| Status::internal("an instance without an id"))
}

/// Allocates the hosts evenly within a time. Each counts from the request until the host has left `Ready`.
pub(crate) async fn until_decided(endpoint: &Endpoint, hosts: Vec<FreeHost>, time: Duration) -> Result<Latencies> {
    let channel = endpoint.connect().await?;
    let (mut tasks, mut pace) = (JoinSet::new(), tokio::time::interval(time / hosts.len().max(1) as u32));
    for host in hosts {
        let (due, asked, channel) = (pace.tick().await, HostRef { host: host.id.to_string() }, channel.clone());
        // Each by itself: the time that one waits for another here is not the controller's.
        tasks.spawn(async move {
            let (mut operator, mut latency) = (SiteClient::new(channel.clone()), Latencies::default());
            allocate_one(ForgeClient::new(channel), host).await?;
            while operator.get_host(asked.clone()).await?.into_inner().summary.is_some_and(|host| host.state == "Ready")
            {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            latency.note(due.into(), Ok(()));
            Ok::<_, Status>(latency)
        });
    }
    Ok(Latencies::new(tasks.join_all().await.into_iter().collect::<Result<_, _>>()?))
}

/// Releases the instances.
pub(crate) async fn release(
    endpoint: &Endpoint,
    callers: usize,
    instances: Vec<common::InstanceId>,
) -> Result<Done<()>> {
    let release = async |mut client: ForgeClient<Channel>, id: common::InstanceId| {
        let request = forge::InstanceReleaseRequest { id: Some(id), ..Default::default() };
        client.release_instance(request).await.map(drop)
    };
    call_for_each(endpoint, callers, instances, Duration::MAX, release).await
}

async fn call_for_each<W, T, F>(
    endpoint: &Endpoint,
    callers: usize,
    work: Vec<W>,
    time: Duration,
    call: impl Fn(ForgeClient<Channel>, W) -> F + Copy + Send + 'static,
) -> Result<Done<T>>
where
    W: Send + 'static,
    T: Send + 'static,
    F: Future<Output = Result<T, Status>> + Send,
{
    let work = Arc::new(Mutex::new(work));
    let mut clients = Vec::new();
    for _ in 0..callers {
        clients.push(ForgeClient::new(endpoint.connect().await?));
    }
    let (began, mut tasks) = (Instant::now(), JoinSet::new());
    for client in clients {
        let work = Arc::clone(&work);
        tasks.spawn(async move {
            let (mut latencies, mut answers) = (Latencies::default(), Vec::new());
            while began.elapsed() < time {
                let next = work.lock().unwrap_or_else(PoisonError::into_inner).pop();
                let Some(next) = next else { break };
                let called = Instant::now();
                let answer = call(client.clone(), next).await;
                latencies.note(called, answer.map(|answer| answers.push(answer)));
            }
            (latencies, answers)
        });
    }
    let (parts, answers): (Vec<_>, Vec<_>) = tasks.join_all().await.into_iter().unzip();
    let latencies = Latencies::new(parts);
    let a_second = latencies.len() as f64 / began.elapsed().as_secs_f64();
    Ok(Done { latencies, a_second, answers: answers.into_iter().flatten().collect() })
}
