//! `lab boot`: the fabric, and the BMCs of one host and its DPU. The host's BMC switches a QEMU machine. Everything that an
//! operator or a tenant does is in the script `tests/lab/boot/walk`.

use std::{
    env, fs,
    net::{Ipv4Addr, SocketAddr},
    path::{Path, PathBuf},
    process::{Child, Command, ExitStatus},
    time::Duration,
};

use anyhow::{Context as _, Result, bail, ensure};
use serde::Deserialize;
use testbed::{BMC_PASSWORD, BMC_USER, DpuCard, UEFI_PASSWORD, VendorBmc, workspace};
use tokio::{runtime::Builder, time::sleep};

use crate::{
    fabric,
    netns::{inside, ip},
    sandbox::Run,
    scenario::{Kind, Scenario},
};

/// The node of the BMC network.
const BMC_NODE: &str = "bmc";
/// The BMC's inventory has the version of the BIOS here.
const BIOS: &str = "/redfish/v1/UpdateService/FirmwareInventory/2";
/// Interval at which the machine follows its BMC.
const POLL: Duration = Duration::from_millis(100);

/// What the command line asks of the script.
#[derive(clap::Args)]
pub(crate) struct Walk {
    /// Stops after this step: site, discover, ready, bios, checksum, install, login, restart, spoil, release, second or outage
    #[arg(long, value_name = "STEP")]
    until: Option<String>,
    /// The machine has no DPU, and is on a flat network. Its steps are site, discover, ready, install and release
    #[arg(long)]
    without_dpu: bool,
    /// Runs the commands of docs/first-rack.md on a Debian with the package. Its steps are site, discover, ready and login
    #[arg(long, conflicts_with = "without_dpu")]
    first_rack: bool,
    /// Starts a shell in the lab at the end, or at an error
    #[arg(long)]
    keep: bool,
}

/// `machine.toml`, which the script reads too.
#[derive(Deserialize)]
struct Machine {
    vendor: String,
    /// Path of the system in its BMC.
    system: String,
    serial: String,
    mac: String,
    bmc_mac: String,
    bmc_address: Ipv4Addr,
    dpu_bmc_address: Ipv4Addr,
}

fn file(name: &str) -> PathBuf {
    workspace().join("tests/lab/boot").join(name)
}

impl Walk {
    fn arguments(&self) -> Vec<String> {
        let until = self.until.iter().map(|step| format!("--until={step}"));
        until
            .chain(self.keep.then(|| "--keep".into()))
            .chain(self.first_rack.then(|| "--first-rack".into()))
            .chain(self.without_dpu.then(|| "--without-dpu".into()))
            .collect()
    }

    /// Builds the images. That needs a mirror of Debian, which the sandbox cannot reach.
    pub(crate) fn prepare(&self, programs: &Path) -> Result<Run> {
        let mut script = Command::new(file("walk"));
        script.arg("--prepare").args(self.arguments()).env("SITE_BIN_DIR", programs);
        ensure!(script.status().context("run tests/lab/boot/walk")?.success(), "the boot lab could not be prepared");
        let arguments = [vec!["inside-boot".into()], self.arguments()].concat();
        Ok(Run { name: "boot", arguments, emulated: false, interactive: self.keep })
    }

    /// Builds the lab inside the sandbox, and runs the script. True if everything is as it should be.
    pub(crate) fn run(&self) -> Result<bool> {
        let machine: Machine = toml::from_str(&fs::read_to_string(file("machine.toml"))?)?;
        fabric::build(Scenario::of(Kind::Bridged)?.machines, false)?;
        let addresses = [machine.bmc_address, machine.dpu_bmc_address];
        ip(BMC_NODE, &addresses.map(|address| format!("address replace {address}/32 dev lo")))?;
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let bmc = inside(BMC_NODE, || runtime.block_on(start_bmcs(&machine, self.without_dpu)))?;
        let mut script = Command::new(file("walk"));
        script.args(self.arguments()).env("LAB_PROGRAM", env::current_exe()?);
        script.envs([("BMC_USER", BMC_USER), ("BMC_PASSWORD", BMC_PASSWORD), ("UEFI_PASSWORD", UEFI_PASSWORD)]);
        let script = script.spawn().context("run tests/lab/boot/walk")?;
        match runtime.block_on(switch_power(&bmc, &machine.system, script))?.code() {
            Some(0) => Ok(true),
            Some(1) => Ok(false),
            _ => bail!("the walk could not finish"),
        }
    }
}

/// Starts both BMCs, and returns the host's.
async fn start_bmcs(machine: &Machine, without_dpu: bool) -> Result<VendorBmc> {
    let card = DpuCard { base_mac: machine.mac.clone(), ..DpuCard::numbered(1) };
    let dpu = VendorBmc::start_on("bluefield", &machine.mac, SocketAddr::from((machine.dpu_bmc_address, 80))).await?;
    dpu.describe_dpu(&card);
    let host = VendorBmc::start_on(&machine.vendor, &machine.mac, SocketAddr::from((machine.bmc_address, 80))).await?;
    host.describe_host(&machine.serial, &machine.bmc_mac, &Vec::from_iter((!without_dpu).then_some(card)));
    if without_dpu {
        host.describe_port(&machine.mac, true);
    }
    Ok(host)
}

/// Makes the machine follow the resets and BIOS updates of its BMC until the script ends.
async fn switch_power(bmc: &VendorBmc, system: &str, mut script: Child) -> Result<ExitStatus> {
    let power = || (bmc.boots(), bmc.property(system, "/PowerState").is_some_and(|state| state == "On"));
    let delivered_bios = bmc.property(BIOS, "/Version");
    let mut before = power();
    loop {
        if let Some(status) = script.try_wait()? {
            return Ok(status);
        }
        let now @ (_, is_on) = power();
        if now != before {
            if bmc.property(BIOS, "/Version") != delivered_bios {
                let flashed = Command::new(file("power")).arg("flash").status()?;
                ensure!(flashed.success(), "the machine does not get its new BIOS: {flashed}");
            }
            let switched = Command::new(file("power")).arg(if is_on { "cycle" } else { "off" }).status()?;
            ensure!(switched.success(), "the machine does not follow its BMC: {switched}");
            before = now;
        }
        sleep(POLL).await;
    }
}
