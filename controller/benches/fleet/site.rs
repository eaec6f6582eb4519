//! The site that is measured: its files, and the instances on its hosts.

use std::{fmt::Write as _, fs, net::Ipv4Addr, path::Path};

use anyhow::{Context, Result};
use controller::{
    InstanceId, SiteFile, Timestamp, VpcPrefixId,
    network::{DesiredInterface, SiteNetwork, allocate_interfaces, create_vpc},
    store::{Finding, Instance, PortFunction, SecurityGroup, Store, Tx, Virtualization, Vpc},
};
use ipnet::Ipv4Subnets;
use proto::{ConfigVersion, MachineId, forge};
use sha2::{Digest as _, Sha256};

use crate::older_schema::Schema;

pub(crate) const DPUS: usize = 2;
pub(crate) const TENANT: &str = "tenant";
/// The security group of all VPCs.
pub(crate) const GROUP: &str = "all";
/// Tenants beside [`TENANT`]. Each has one VPC with its instances, and is without [`GROUP`].
pub(crate) const CUSTOMERS: usize = 4;
const RACK_SIZE: usize = 72;
/// Hosts that are added in one transaction, with their instances.
const BATCH_SIZE: usize = 1_000;

/// A host without an instance, and the prefix that its next one gets an address from.
pub(crate) struct FreeHost {
    pub(crate) id: MachineId,
    pub(crate) prefix: VpcPrefixId,
}

pub(crate) struct Plan {
    pub(crate) hosts: usize,
    /// Whether each second host has an instance.
    pub(crate) rented: bool,
    pub(crate) per_vpc: usize,
    /// Facts that BMCs have reported of each host.
    pub(crate) findings: usize,
    /// Whether hosts also have an inventory and a journal.
    pub(crate) set_up_here: bool,
    /// Whether the first VPCs belong to the [`CUSTOMERS`].
    pub(crate) has_customers: bool,
}

pub(crate) const NETWORK: &str = "network:
  asn: 65001
  loopback_prefix: 10.0.0.0/12
  site_fabric_prefixes: [10.64.0.0/10]
  admin: {prefix: 10.16.0.0/12, vlan: 16}
  vni_pool: {first: 10000, last: 999999}
  vlan_pool: {first: 100, last: 4094}
";

/// Ids are hashes, as on a real site: neighbours in the site file are not neighbours in the database's indexes.
#[allow(clippy::expect_used, reason = "the form is right for every number")]
fn machine_id(kind: char, number: usize) -> MachineId {
    let hash = data_encoding::BASE32_DNSSEC.encode(&Sha256::digest(number.to_be_bytes()));
    format!("fm100{kind}s{hash}").parse().expect("a machine id")
}

pub(crate) fn host_id(host: usize) -> MachineId {
    machine_id('h', host)
}

pub(crate) fn customer_name(number: usize) -> String {
    format!("customer-{number}")
}

pub(crate) fn dpu_id(host: usize, index: usize) -> MachineId {
    machine_id('d', host * DPUS + index)
}

/// A machine's MAC and BMC in the site file. Nothing listens there: hosts that rest must not need their BMCs.
fn ports(mac_key: &str, machine: usize) -> String {
    let [.., a, b, c] = machine.to_be_bytes();
    let (mac, address) = (format!("{a:02x}:{b:02x}:{c:02x}"), Ipv4Addr::new(127, a, b, c));
    format!("{mac_key}: '02:00:00:{mac}', bmc: {{url: 'https://{address}:9', mac: '02:00:01:{mac}'}}")
}

impl Plan {
    pub(crate) fn dpus(&self) -> Vec<MachineId> {
        // The second DPUs come last, so that two reports for one host are never close to each other.
        (0..DPUS).flat_map(|index| (1..=self.hosts).map(move |host| dpu_id(host, index))).collect()
    }

    pub(crate) fn has_instance(&self, host: usize) -> bool {
        self.rented && host.is_multiple_of(2)
    }

    /// Writes the site file.
    pub(crate) fn write_file(&self, dir: &Path) -> Result<()> {
        let mut text = format!("{NETWORK}bmc: {{username: root, password: secret}}\nhosts:\n");
        for host in 1..=self.hosts {
            let state = if self.has_instance(host) { "Assigned/Ready" } else { "Ready" };
            let (name, id, first) = (testbed::host_name(host), host_id(host), host * (DPUS + 1));
            let (own, rack) = (ports("mac", first + DPUS), host / RACK_SIZE);
            write!(text, "- {{name: {name}, machine_id: {id}, rack: r{rack}, initial_state: {state}, {own}, dpus: [")?;
            for index in 0..DPUS {
                write!(text, "{{machine_id: {}, {}}}, ", dpu_id(host, index), ports("oob_mac", first + index))?;
            }
            text += "]}\n";
        }
        Ok(fs::write(dir.join("site.yaml"), text)?)
    }

    /// Adds VPCs for all hosts, and puts instances on rented ones, as their allocation does, while no controller runs.
    pub(crate) async fn add_vpcs(&self, database: &str) -> Result<Vec<FreeHost>> {
        let network = SiteFile::parse("site.yaml", NETWORK)?.network.context("no network")?;
        let schema = Schema::of(database).await?;
        let store = Store::open(database).await?;
        add_group(&store).await?;
        let (rented, others): (Vec<usize>, Vec<usize>) = (1..=self.hosts).partition(|host| self.has_instance(*host));
        let vpcs: Vec<&[usize]> = rented.chunks(self.per_vpc).chain(others.chunks(self.per_vpc)).collect();
        // Room for the hosts, the gateway and both ends.
        let length = u8::try_from(31 - (self.per_vpc + 3).ilog2())?;
        let mut subnets = Ipv4Subnets::new("10.64.0.0".parse()?, "10.127.255.255".parse()?, length);
        let mut customers = (0..if self.has_customers { CUSTOMERS } else { 0 }).map(customer_name);
        let mut free = Vec::new();
        for batch in vpcs.chunks((BATCH_SIZE / self.per_vpc).max(1)) {
            let mut tx = store.write().await?;
            for hosts in batch {
                let prefix = subnets.next().context("no prefix is left")?;
                let (name, now) = (format!("vpc-{}", hosts.first().copied().unwrap_or_default()), Timestamp::now());
                let etv = Virtualization::Etv;
                let tenant = customers.next().unwrap_or_else(|| TENANT.to_owned());
                let vpc = create_vpc(&mut tx, &network, &name, &tenant, etv, &[prefix.into()], now).await?;
                if tenant == TENANT {
                    tx.set_vpc_security_group(vpc.id, Some(GROUP)).await?;
                }
                let prefix = vpc.prefixes.first().context("a VPC without a prefix")?.id;
                for &host in *hosts {
                    let id = host_id(host);
                    self.add_past(&mut tx, &id).await?;
                    match self.has_instance(host) {
                        true => add_instance(&mut tx, &network, &vpc, prefix, &id).await?,
                        false => free.push(FreeHost { id, prefix }),
                    }
                }
            }
            tx.commit().await?;
        }
        store.close().await;
        if let Some(schema) = schema {
            schema.restore(database).await?;
        }
        Ok(free)
    }

    /// What is known of a host that has been set up.
    async fn add_past(&self, tx: &mut Tx, host: &MachineId) -> Result<()> {
        let long_ago = Timestamp::from_micros(1);
        tx.put_finding(host, &Finding::new(rules::Bmc::vendor, "dell", long_ago)).await?;
        // Names that the rules do not have cost the same, and decide nothing.
        for number in 1..self.findings {
            tx.put_finding(host, &Finding { name: format!("bmc.answer_{number}"), value: true.into(), at: long_ago })
                .await?;
        }
        if self.set_up_here {
            super::stored_facts::add(tx, host).await?;
        }
        Ok(())
    }
}

/// The config of an instance with one interface.
pub(crate) fn config_of(prefix: VpcPrefixId) -> forge::InstanceConfig {
    let details = forge::instance_interface_config::NetworkDetails::VpcPrefixId(prefix.into());
    let interface = forge::InstanceInterfaceConfig { network_details: Some(details), ..Default::default() };
    forge::InstanceConfig {
        tenant: Some(forge::TenantConfig { tenant_organization_id: TENANT.into(), ..Default::default() }),
        network: Some(forge::InstanceNetworkConfig { interfaces: vec![interface], auto: false }),
        ..Default::default()
    }
}

async fn add_group(store: &Store) -> Result<()> {
    let (mut tx, created_at) = (store.write().await?, Timestamp::now());
    let (name, tenant, version) = (GROUP.to_owned(), TENANT.to_owned(), ConfigVersion::first(created_at.micros()));
    tx.add_security_group(&SecurityGroup {
        name,
        tenant,
        version,
        stateful_egress: false,
        rules: Vec::new(),
        created_at,
    })
    .await?;
    Ok(tx.commit().await?)
}

async fn add_instance(
    tx: &mut Tx,
    network: &SiteNetwork,
    vpc: &Vpc,
    prefix: VpcPrefixId,
    host: &MachineId,
) -> Result<()> {
    let (id, now) = (InstanceId::random(), Timestamp::now());
    let wanted = DesiredInterface {
        dpu_position: 0,
        function: PortFunction::Physical,
        prefix,
        field: "vpc_prefix_id",
        ipv6_prefix: None,
        address: None,
        ipv6: None,
        anycast_prefixes: None,
        device: None,
        device_instance: 0,
    };
    let vpcs = std::slice::from_ref(vpc);
    let mut config = config_of(prefix);
    config.tenant.get_or_insert_default().tenant_organization_id.clone_from(&vpc.tenant);
    let instance = Instance {
        id,
        host: host.clone(),
        tenant: vpc.tenant.clone(),
        instance_type_id: None,
        config,
        metadata: forge::Metadata::default(),
        config_version: ConfigVersion::first(now.micros()),
        desired_instance_version: ConfigVersion::first(now.micros()),
        interfaces: allocate_interfaces(tx, network, vpcs, id, &[wanted], &[], now).await?,
        network_update: None,
        services: None,
        created_at: now,
        deletion_requested_at: None,
        phone_home_at: None,
    };
    tx.add_instance(&instance).await?;
    let read = tx.host(host).await?.context("the site lacks a host")?.desired_network_version;
    tx.set_host_network(host, read, false, None, now).await?;
    Ok(())
}
