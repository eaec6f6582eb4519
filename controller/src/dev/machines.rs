//! The simulated machines of a development site: their names, their BMCs, and their entries in a site file.

use std::{
    fmt::Write as _,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use anyhow::{Context as _, Result};
use app::machine_ids::{dpu_id, host_id};
use bmc::{Redfish, RedfishSettings, Secret};
use futures_util::future::try_join_all;
use proto::MachineId;
use simulator::{DpuCard, SimDpu, VendorBmc, dpu_name, host_name};

use super::{
    faults,
    measured_boot::Tpms,
    prepare::{BMC_PASSWORD, BMC_USER, UEFI_PASSWORD, prepare},
};

/// File to which the controller writes its address, where booted hosts find it.
pub(super) const ADDRESS_FILE: &str = "controller.address";
/// Directory with a file for each DPU whose first uplink is down.
pub(super) const UPLINK_DOWN: &str = "uplink-down";

/// The place of the host whose drive fails from the start, in a site that has so many.
const FAILING_HOST: usize = 5;

const DELIVERED_SERIAL: &str = "7XK2Q52";

const BOOT_TIME: Duration = Duration::from_millis(500);
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Threads for the agents of free hosts, which block while they write their files.
const AGENT_THREADS: usize = 4;
const MAX_RACK_SIZE: usize = 20;

/// A host or a DPU.
#[derive(Debug, Clone)]
pub(super) struct Machine {
    pub(super) name: String,
    pub(super) id: MachineId,
    /// Unique among the machines of its kind.
    number: usize,
    bmc: VendorBmc,
}

/// A host with its DPU.
#[derive(Debug, Clone)]
pub(super) struct Host {
    pub(super) machine: Machine,
    pub(super) dpu: Machine,
    rack: usize,
    /// The host starts in a free state, like a host that is taken over from another system.
    is_adopted: bool,
}

/// All machines. Their BMCs run until the runtime ends.
#[derive(Debug)]
pub(super) struct Machines {
    /// So many hosts are set up before the start. The rules set the others up when a tenant gets one, which takes longer.
    prepared_count: usize,
    /// Those of the site file; at least one.
    pub(super) hosts: Vec<Host>,
    /// A host that the site does not know.
    pub(super) spare_host: Host,
    /// Another, whose BMCs show serial numbers, for a delivery sheet.
    delivered: Host,
    /// The last host as it is with a replacement DPU.
    pub(super) with_spare_dpu: Host,
    pub(super) tpms: Arc<Tpms>,
}

/// The kinds of MAC addresses.
#[derive(Clone, Copy)]
enum Port {
    Host,
    HostBmc,
    DpuOutOfBand,
    DpuBmc,
}

/// A locally administered address.
fn mac(port: Port, number: usize) -> String {
    format!("02:00:5e:{:02x}:{:02x}:{:02x}", port as u8, number >> 8, number & 0xff)
}

impl Machine {
    /// Starts its BMC. `kind` is the letter of its machine id.
    async fn start(name: String, kind: char, number: usize, vendor: &str) -> Result<Self> {
        let id = format!("fm100{kind}s{number:0>52}").parse()?;
        let bmc = VendorBmc::start_at(vendor, &mac(Port::Host, number), 0).await;
        let bmc = bmc.with_context(|| format!("cannot start the simulated BMC of {name}"))?;
        bmc.set_login(BMC_USER, BMC_PASSWORD);
        bmc.describe_managers(&mac(if kind == 'h' { Port::HostBmc } else { Port::DpuBmc }, number));
        Ok(Self { name, id, number, bmc })
    }

    async fn start_dpu(name: String, number: usize) -> Result<Self> {
        Self::start(name, 'd', number, "bluefield").await
    }
}

impl Host {
    async fn start(name: String, dpu: String, number: usize, rack: usize) -> Result<Self> {
        let machine = Machine::start(name, 'h', number, "dell").await?;
        machine.bmc.describe_parts();
        Ok(Self { machine, dpu: Machine::start_dpu(dpu, number).await?, rack, is_adopted: true })
    }

    /// A host with the ids that discovery will derive for it.
    async fn start_delivered(number: usize) -> Result<Self> {
        let mut host = Self::start("spare-2".into(), "spare-2-dpu0".into(), number, 1).await?;
        let card = DpuCard {
            serial: "MT2400X00042".to_owned(),
            base_mac: host.boot_mac(),
            oob_mac: mac(Port::DpuOutOfBand, number),
            bmc_mac: mac(Port::DpuBmc, number),
        };
        (host.machine.id, host.dpu.id) = (host_id(DELIVERED_SERIAL)?, dpu_id(&card.serial)?);
        host.dpu.bmc.describe_dpu(&card);
        host.machine.bmc.describe_host(DELIVERED_SERIAL, &mac(Port::HostBmc, number), &[card]);
        Ok(host)
    }

    /// Its entry in the list `hosts` of a site file.
    pub(super) fn entry(&self, free_state: &str) -> String {
        let Self { machine: host, dpu, rack, is_adopted } = self;
        let bmc = |of: &Machine, port| format!("{{url: \"{}\", mac: \"{}\"}}", of.bmc.url(), mac(port, of.number));
        let mut lines = vec![
            format!("- name: {}", host.name),
            format!("  machine_id: {}", host.id),
            format!("  mac: \"{}\"", mac(Port::Host, host.number)),
            "  oob_macs: []".to_owned(),
            format!("  bmc: {}", bmc(host, Port::HostBmc)),
            "  instance_type: gpu-8".to_owned(),
            format!("  rack: r{rack}"),
        ];
        lines.extend(is_adopted.then(|| format!("  initial_state: {free_state}")));
        lines.extend([
            "  dpus:".to_owned(),
            format!("    - name: {}", dpu.name),
            format!("      machine_id: {}", dpu.id),
            format!("      bmc: {}", bmc(dpu, Port::DpuBmc)),
            format!("      oob_mac: \"{}\"", mac(Port::DpuOutOfBand, dpu.number)),
        ]);
        lines.iter().fold(String::new(), |mut text, line| {
            let _ = writeln!(text, "  {line}");
            text
        })
    }

    /// The MAC of the port that it boots over.
    pub(super) fn boot_mac(&self) -> String {
        mac(Port::Host, self.machine.number)
    }

    fn dpu_directory(&self, directory: &Path) -> PathBuf {
        directory.join("dpus").join(self.dpu.id.as_str())
    }

    /// While this file exists, the first uplink of its DPU is down.
    pub(super) fn uplink_down(&self, directory: &Path) -> PathBuf {
        directory.join(UPLINK_DOWN).join(&self.dpu.name)
    }
}

impl Machines {
    /// Starts the BMCs of `count` hosts, and those of the spare machines.
    pub(super) async fn start(count: usize, prepared_count: usize, directory: &Path) -> Result<Self> {
        let rack = |number: usize| number.div_ceil(count.div_ceil(2).clamp(1, MAX_RACK_SIZE));
        let mut hosts = Vec::new();
        for number in 1..=count {
            hosts.push(Host::start(host_name(number), dpu_name(number, 0), number, rack(number)).await?);
            // Lets a signal end the start of a large site.
            tokio::task::yield_now().await;
        }
        let spare = Host::start("spare-1".into(), "spare-1-dpu0".into(), count + 1, rack(count)).await?;
        let last = hosts.last().context("a site needs a host")?.clone();
        let dpu = Machine::start_dpu(last.dpu.name.clone(), count + 2).await?;
        let delivered = Host::start_delivered(count + 3).await?;
        let (tpm, attestations) = tokio::sync::mpsc::unbounded_channel();
        let bootable = hosts.iter().chain([&spare, &delivered]);
        let bmcs = bootable.map(|host| (host.machine.id.clone(), host.machine.bmc.clone())).collect();
        let all = Self {
            prepared_count,
            tpms: Arc::new(Tpms::new(bmcs, attestations)),
            hosts,
            delivered,
            spare_host: Host { is_adopted: false, ..spare },
            with_spare_dpu: Host { dpu, is_adopted: false, ..last },
        };
        all.prepare().await.context("cannot set up the simulated machines")?;
        for Host { machine, .. } in all.hosts.iter().chain([&all.spare_host, &all.delivered]) {
            let controller = directory.join(ADDRESS_FILE);
            machine.bmc.attach_host_with_tpm(machine.id.to_string(), controller, BOOT_TIME, POLL_INTERVAL, tpm.clone());
        }
        all.follow_fault_files(directory).context("cannot make the directories for faults")?;
        all.stop_dpus_with_hosts(directory);
        Ok(all)
    }

    /// A delivery sheet with a host that can be found.
    pub(super) fn sheet(&self) -> String {
        let Host { machine: host, dpu, .. } = &self.delivered;
        let (name, url, dpu_url) = (&host.name, host.bmc.url(), dpu.bmc.url());
        format!(
            "Hostname,Service Tag,BMC IP,DPU BMC IP,BMC User,BMC Password,DPU Password,Instance Type\n\
             {name},{DELIVERED_SERIAL},{url},{dpu_url},{BMC_USER},{BMC_PASSWORD},{BMC_PASSWORD},gpu-8\n"
        )
    }

    /// Gives each host the faults that files ask for, for as long as the runtime lasts.
    fn follow_fault_files(&self, directory: &Path) -> std::io::Result<()> {
        let named_bmc = |host: &Host| (host.machine.name.clone(), host.machine.bmc.clone());
        faults::follow(directory, self.hosts.iter().chain([&self.spare_host]).map(named_bmc).collect())?;
        if let Some(host) = self.failing() {
            std::fs::write(directory.join(faults::FAILING_DRIVE).join(&host.machine.name), "")?;
        }
        Ok(())
    }

    /// Keeps each DPU from polling while its host is off, for as long as the runtime lasts.
    fn stop_dpus_with_hosts(&self, directory: &Path) {
        let watched =
            |host: &Host| (host.machine.bmc.clone(), SimDpu::host_is_off(&host.dpu_directory(directory)), false);
        let mut hosts: Vec<_> = self.all().map(watched).collect();
        tokio::spawn(async move {
            loop {
                for (bmc, file, is_marked) in &mut hosts {
                    if bmc.is_off() != *is_marked {
                        let changed = if *is_marked { std::fs::remove_file(&file) } else { std::fs::write(&file, "") };
                        // The directory is missing until the agent has started, and the next round tries again.
                        *is_marked ^= changed.is_ok();
                    }
                }
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        });
    }

    async fn prepare(&self) -> Result<()> {
        let uefi_password = Some(Secret::new(UEFI_PASSWORD));
        let redfish = &Redfish::new(&RedfishSettings { uefi_password, ..RedfishSettings::default() })?;
        let mut work = Vec::new();
        for Host { machine, dpu, .. } in self.prepared() {
            let boot_mac = mac(Port::Host, machine.number);
            work.push(async move { prepare(redfish, &machine.bmc, &boot_mac, &dpu.bmc).await });
        }
        try_join_all(work).await?;
        Ok(())
    }

    /// The hosts that were set up before the start.
    pub(super) fn prepared(&self) -> &[Host] {
        &self.hosts[..self.hosts.len().min(self.prepared_count)]
    }

    /// The host that is stuck: the second, or the only one.
    pub(super) fn stuck(&self) -> &Host {
        self.hosts.get(1).unwrap_or(&self.hosts[0])
    }

    /// The host whose drive fails from the start, and whose firmware is not approved.
    pub(super) fn failing(&self) -> Option<&Host> {
        self.hosts.get(FAILING_HOST)
    }

    /// The host whose instance runs, unless there is only one.
    pub(super) fn running(&self) -> Option<&Host> {
        self.hosts.first().filter(|_| self.hosts.len() > 1)
    }

    fn all(&self) -> impl Iterator<Item = &Host> {
        self.hosts.iter().chain([&self.spare_host, &self.with_spare_dpu, &self.delivered])
    }

    /// Returns the serial ports of all hosts.
    pub(super) fn consoles(&self) -> app::consoles::SimulatedPorts {
        let bmcs: Vec<_> = self.all().map(|host| host.machine.bmc.clone()).collect();
        Arc::new(move |url| bmcs.iter().find(|bmc| bmc.url() == url).map(VendorBmc::open_console))
    }

    /// URLs of all BMCs.
    pub(super) fn bmcs(&self) -> Vec<String> {
        self.all().flat_map(|host| [&host.machine, &host.dpu]).map(|machine| machine.bmc.url().to_owned()).collect()
    }

    /// All DPUs, in groups that get a thread each. The tenant's have one of their own and poll often, as a start waits for
    /// them. The others poll less often in a larger site.
    pub(super) fn dpus(&self, directory: &Path) -> Vec<Vec<SimDpu>> {
        let interval = Duration::from_millis((self.hosts.len() as u64 * 15).clamp(1_000, 15_000));
        let mut groups = vec![Vec::new(); 1 + AGENT_THREADS];
        for (place, host) in self.all().enumerate() {
            let is_tenants = place < 2;
            groups[if is_tenants { 0 } else { 1 + place % AGENT_THREADS }].push(SimDpu {
                id: host.dpu.id.clone(),
                directory: host.dpu_directory(directory),
                uplink_down: host.uplink_down(directory),
                interval: if is_tenants { POLL_INTERVAL } else { interval },
                is_spare: place >= self.hosts.len(),
            });
        }
        groups
    }
}
