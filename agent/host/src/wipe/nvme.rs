//! Erases NVMe drives with nvme-cli.

use anyhow::{Context, Result, bail, ensure};
use serde::Deserialize;

use super::method::{Method, Sanitize};
use crate::{disks::Disk, machine::Machine, nvme::Identity};

/// Four hours; nvme-cli's default is too short for some drives.
const FORMAT_TIMEOUT: &str = "--timeout=14400000";

pub(super) fn prepare(machine: &Machine, disk: &Disk) -> Result<Vec<Method>> {
    let (device, identity) = (machine.device(&disk.name), Identity::read(machine, &disk.name)?);
    // A sanitize goes on after a power cut, and after a failed one the drive refuses to manage namespaces.
    if let Some(kind) = Sanitize::offered(identity.sanitize_actions()).next()
        && await_sanitize(machine, &device).is_ok_and(|status| status == SANITIZE_FAILED)
    {
        sanitize(machine, &device, kind)?;
    }
    if identity.manages_namespaces() {
        merge_namespaces(machine, disk, identity).context("cannot make one namespace of all its capacity")?;
    }
    Ok(methods(identity))
}

fn methods(identity: Identity) -> Vec<Method> {
    let sanitize = Sanitize::offered(identity.sanitize_actions()).map(Method::NvmeSanitize);
    let crypto = identity.can_format_cryptographically().then_some(Method::NvmeFormat { crypto: true });
    let user_data = identity.can_format().then_some(Method::NvmeFormat { crypto: false });
    sanitize.chain(crypto).chain(user_data).chain([Method::Overwrite]).collect()
}

/// Leaves one attached namespace with all capacity, so that no detached or deleted one escapes erase and verification.
fn merge_namespaces(machine: &Machine, disk: &Disk, identity: Identity) -> Result<()> {
    let (device, volumes) = (machine.device(&disk.name), disk.volumes(machine));
    let allocated = allocated_namespaces(machine, &device)?;
    if allocated.len() == 1 && volumes.len() == 1 && identity.unallocated_bytes == 0 {
        return Ok(());
    }
    // Namespaces can have keys of their own, which deleting them need not destroy.
    if identity.can_format_cryptographically()
        && let Err(error) = format(machine, disk, true)
    {
        machine.log(format_args!("{}: cannot format the old namespaces: {error:#}", disk.name));
    }
    for id in allocated {
        machine.run("nvme", &["delete-ns", &device, &format!("--namespace-id={id}")])?;
    }
    let capacity = Identity::read(machine, &disk.name)?.unallocated_bytes;
    let create = |sector: u64| {
        let [size, capacity] = ["nsze", "ncap"].map(|name| format!("--{name}={}", capacity / sector));
        machine.run("nvme", &["create-ns", &device, &size, &capacity, &format!("--block-size={sector}")])
    };
    // Disk images are made for sectors of 512 bytes.
    create(512).or_else(|_| create(4096))?;
    let id = allocated_namespaces(machine, &device)?.pop().context("the new namespace is not listed")?;
    let controllers = format!("--controllers={}", identity.controller_id);
    machine.run("nvme", &["attach-ns", &device, &format!("--namespace-id={id}"), &controllers])?;
    machine.run("nvme", &["ns-rescan", &device])?;
    for _ in 0..60 {
        machine.pause(1);
        // A drive may round the size to its granularity.
        if matches!(&disk.volumes(machine)[..], [volume] if volume.bytes >= capacity - capacity / 100) {
            return Ok(());
        }
    }
    bail!("the new namespace does not appear")
}

/// The ids of all namespaces, attached or not.
fn allocated_namespaces(machine: &Machine, device: &str) -> Result<Vec<u32>> {
    #[derive(Deserialize)]
    struct List {
        #[serde(default)]
        nsid_list: Vec<Entry>,
    }
    #[derive(Deserialize)]
    struct Entry {
        nsid: u32,
    }
    let text = machine.run("nvme", &["list-ns", device, "--all", "--output-format=json"])?;
    if text.trim().is_empty() {
        return Ok(Vec::new());
    }
    let list: List = serde_json::from_str(&text).context("cannot parse the output of nvme list-ns")?;
    Ok(list.nsid_list.into_iter().map(|entry| entry.nsid).collect())
}

pub(super) fn format(machine: &Machine, disk: &Disk, crypto: bool) -> Result<()> {
    let setting = if crypto { "--ses=2" } else { "--ses=1" };
    for volume in disk.volumes(machine) {
        machine.run("nvme", &["format", &machine.device(&volume.name), setting, "--force", FORMAT_TIMEOUT])?;
    }
    Ok(())
}

/// Values of SSTAT in the Sanitize Status log page.
const SANITIZE_COMPLETED: [u8; 2] = [1, 4];
const SANITIZE_IN_PROGRESS: u8 = 2;
const SANITIZE_FAILED: u8 = 3;

pub(super) fn sanitize(machine: &Machine, device: &str, kind: Sanitize) -> Result<()> {
    let action: &[&str] = match kind {
        Sanitize::Crypto => &["--sanact=4"],
        Sanitize::Block => &["--sanact=2"],
        // Zero passes would mean sixteen.
        Sanitize::Overwrite => &["--sanact=3", "--owpass=1"],
    };
    machine.run("nvme", &[&["sanitize", device][..], action].concat())?;
    let status = await_sanitize(machine, device)?;
    ensure!(SANITIZE_COMPLETED.contains(&status), "the drive reports the sanitize status {status}, not success");
    Ok(())
}

/// The status of the last sanitize, once none is in progress.
fn await_sanitize(machine: &Machine, device: &str) -> Result<u8> {
    loop {
        let page = machine.bytes("nvme", &["sanitize-log", device, "--output-format=binary"])?;
        match page.get(2).context("nvme sanitize-log printed too little")? & 0b111 {
            SANITIZE_IN_PROGRESS => machine.pause(2),
            status => return Ok(status),
        }
    }
}
