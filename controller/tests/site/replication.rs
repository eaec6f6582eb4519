//! A controller on a PostgreSQL primary with a synchronous replica, both real: the primary dies, the replica takes over.

use std::{collections::BTreeSet, time::Duration};

use controller::Config;
use proto::site::{CreateVpcRequest, ListActsRequest, ListVpcsRequest, site_client::SiteClient};
use testbed::real::Postgres;
use tokio::{
    net::{TcpListener, TcpStream},
    sync::{mpsc, watch},
    task::JoinSet,
    time::{sleep, timeout},
};
use tonic::{Status, transport::Channel};

use crate::support::{TENANT, config, eventually, start};

/// The URL of an address that follows the primary, and where to say which server that is.
async fn address_of(primary: &Postgres) -> (String, watch::Sender<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("postgres://postgres@{}/postgres", listener.local_addr().unwrap());
    let (sender, server) = watch::channel(primary.url());
    tokio::spawn(async move {
        while let Ok((mut client, _)) = listener.accept().await {
            let address = server.borrow().rsplit('@').next().unwrap().to_owned();
            tokio::spawn(async move {
                tokio::io::copy_bidirectional(&mut client, &mut TcpStream::connect(address).await?).await
            });
        }
    });
    (url, sender)
}

/// Creates a VPC, and returns its name and VNI.
async fn create(mut client: SiteClient<Channel>, caller: u8, number: u8) -> Result<(String, u32), Status> {
    let request = CreateVpcRequest {
        name: format!("vpc-{caller}-{number}"),
        tenant_organization_id: TENANT.into(),
        prefixes: vec![format!("10.{caller}.{number}.0/24")],
        ..Default::default()
    };
    let vpc = client.create_vpc(request).await?.into_inner();
    Ok((vpc.name, vpc.vni))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_promoted_replica_has_every_acknowledged_write() {
    testbed::real::require(&[testbed::real::Part::Postgres]);
    let (dir, mut primary) = (testbed::test_dir(), Postgres::start());
    let mut replica = primary.start_replica();
    let (database, follows) = address_of(&primary).await;
    let daemon = start(dir.path(), Config { database, ..config(dir.path(), "") }).await;
    let mut client = daemon.operators().await;

    let (promise, mut promises) = mpsc::unbounded_channel();
    let mut callers = JoinSet::new();
    for caller in 1..=4 {
        let (client, promise) = (client.clone(), promise.clone());
        callers.spawn(async move {
            for number in 0..100 {
                let Ok(vpc) = create(client.clone(), caller, number).await else { return };
                promise.send(vpc).unwrap();
            }
            panic!("it was done before the primary died");
        });
    }
    eventually("some writes", async || promises.len() >= 20).await;
    // What the primary alone has from now on is lost.
    replica.crash();
    sleep(Duration::from_millis(500)).await;
    primary.crash();
    replica.resume();
    replica.sql("postgres", "SELECT pg_promote()");
    follows.send(replica.url()).unwrap();
    timeout(Duration::from_secs(60), callers.join_all()).await.unwrap();

    // Another one each time: a call during which the lock is found lost fails, although it may have been committed.
    let mut numbers = (0..=u8::MAX).cycle();
    eventually("the same controller to write again", async || {
        let created = create(client.clone(), 5, numbers.next().unwrap()).await;
        created.inspect_err(|status| println!("{status}")).map(|vpc| promise.send(vpc)).is_ok()
    })
    .await;
    let promised: BTreeSet<_> = std::iter::from_fn(|| promises.try_recv().ok()).collect();
    let listed = client.list_vpcs(ListVpcsRequest::default()).await.unwrap().into_inner().vpcs;
    let listed: BTreeSet<_> = listed.into_iter().map(|vpc| (vpc.name, vpc.vni)).collect();
    assert_eq!(promised.difference(&listed).next(), None, "it was acknowledged, and is lost");
    let stored = replica.sql("postgres", "SELECT name FROM vpcs");
    assert_eq!(stored.lines().collect::<BTreeSet<_>>(), listed.iter().map(|(name, _)| name.as_str()).collect());
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_lists_come_from_the_replica_while_it_is_there() {
    testbed::real::require(&[testbed::real::Part::Postgres]);
    let (dir, primary) = (testbed::test_dir(), Postgres::start());
    let mut replica = primary.start_replica();
    std::fs::write(dir.path().join("replica.url"), format!("{}/postgres\n", replica.url())).unwrap();
    let config = config(dir.path(), "read_replica_file = 'replica.url'");
    let daemon = start(dir.path(), Config { database: format!("{}/postgres", primary.url()), ..config }).await;
    let client = daemon.operators().await;
    let vpcs_created = async || {
        let acts = client.clone().list_acts(ListActsRequest::default()).await.ok()?.into_inner().acts;
        Some(acts.iter().filter(|act| act.what.contains("vpc-1-")).count())
    };
    create(client.clone(), 1, 1).await.unwrap();
    eventually("the replica to have it", async || vpcs_created().await == Some(1)).await;
    replica.sql("postgres", "SELECT pg_wal_replay_pause()");
    create(client.clone(), 1, 2).await.unwrap();
    assert_eq!(vpcs_created().await, Some(1), "the replica is behind");
    replica.crash();
    assert_eq!(vpcs_created().await, Some(2));
    replica.resume();
    daemon.stop().await;
}
