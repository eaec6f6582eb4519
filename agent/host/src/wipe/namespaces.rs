//! Gives an NVMe drive the namespace that a tenant expects: one, of all capacity, writable, with plain sectors of 512
//! bytes.
//!
//! This step comes before the erase, so that nothing in a detached or deleted namespace escapes erase and verification.

use std::iter;

use anyhow::{Context, Result, anyhow, ensure};
use serde::Deserialize;

use super::{
    answer::Answer,
    capacity::{beyond_kernel, nearly},
    job::{Job, Stalled, answer_of},
    method::Method,
    nvme_format::{self, identify},
};
use crate::nvme::{BINARY, Identity, Namespace};

/// A drive may be unable to allocate one in so many bytes of its capacity.
const UNALLOCATABLE_PART: u64 = 10_000;
const MIB: u64 = 1 << 20;

/// Attaches all namespaces, makes them writable, and formats or replaces them where that is needed. Returns whether
/// some capacity stays out of the host's reach.
pub(super) fn restore(job: &Job, identity: Identity) -> Result<Answer> {
    let mut ids = attach_all(job, identity)?;
    make_writable(job, identity, &ids.attached)?;

    let is_whole = ids.all.len() == 1
        && ids.attached == ids.all
        && identity.unallocated_bytes <= identity.total_bytes / UNALLOCATABLE_PART;
    // Without a capacity, no namespace could replace a deleted one.
    let can_replace = identity.manages_namespaces() && identity.total_bytes.max(identity.unallocated_bytes) > 0;
    // A new namespace is also the way to plain sectors on a drive that does not format.
    let is_in_order = (is_whole || !can_replace) && make_plain(job, identity, &ids.attached)?;
    if can_replace && !is_in_order {
        let is_replaced = replace(job, identity, &ids)?;
        ids = Ids::read(job, identity)?;
        if !is_replaced {
            make_plain(job, identity, &ids.attached)?;
        }
    }

    ensure!(!ids.all.is_empty(), "has no namespace, and tells no capacity for a new one");
    let are_shown = job.wait_until(|| Ok(job.volumes().len() >= ids.all.len()))?;
    if !are_shown {
        return Ok(Answer::Yes("has a namespace that cannot be attached or read".to_owned()));
    }
    if !identity.manages_namespaces() {
        return Ok(Answer::No);
    }
    let unallocated = answer_of(unallocated_capacity(job))?;
    Ok(unallocated.or_worse(answer_of(compare_with_kernel(job, &ids.attached))?))
}

/// Asks for the capacity outside all namespaces, which can have the data of deleted ones.
fn unallocated_capacity(job: &Job) -> Result<Answer> {
    let Identity { total_bytes, unallocated_bytes, .. } = identify(job)?;
    let capacity = total_bytes.max(job.addressable_bytes());
    if unallocated_bytes > capacity - nearly(capacity) {
        return Ok(Answer::Yes(format!("has {unallocated_bytes} bytes outside its namespaces")));
    }
    if total_bytes == 0 {
        return Ok(Answer::unknown("it manages namespaces, but reports no capacity"));
    }
    Ok(Answer::No)
}

/// Asks for the sizes of the `attached` namespaces, and returns whether the kernel shows less.
fn compare_with_kernel(job: &Job, attached: &[u32]) -> Result<Answer> {
    let mut attached_bytes: u64 = 0;
    for id in attached {
        attached_bytes = attached_bytes.saturating_add(read(job, *id)?.bytes);
    }
    beyond_kernel(job, attached_bytes)
}

/// Tries to attach each detached namespace, and returns the ids as they are afterwards.
fn attach_all(job: &Job, identity: Identity) -> Result<Ids> {
    let mut ids = Ids::read(job, identity)?;
    if ids.attached.len() < ids.all.len() {
        for id in ids.all.iter().filter(|id| !ids.attached.contains(id)) {
            job.tolerate(format_args!("attach the namespace {id}"), attach(job, identity, *id))?;
        }
        ids = Ids::read(job, identity)?;
        job.rescan()?;
    }
    Ok(ids)
}

/// Clears the reservations and the write protection of the attached namespaces, if the drive has those features.
fn make_writable(job: &Job, identity: Identity, attached: &[u32]) -> Result<()> {
    if identity.has_reservations() {
        for volume in job.volumes() {
            let cleared = clear_reservations(job, &volume.name);
            job.tolerate(format_args!("clear the reservations of {}", volume.name), cleared)?;
        }
    }
    if identity.can_protect_from_writes() {
        for id in attached {
            unprotect(job, *id)?;
        }
    }
    Ok(())
}

/// The ids of a drive's namespaces.
struct Ids {
    all: Vec<u32>,
    /// These namespaces are attached to the controller that gets the commands.
    attached: Vec<u32>,
}

impl Ids {
    fn read(job: &Job, identity: Identity) -> Result<Self> {
        // Before NVMe 1.1 there is no list, and the namespaces are numbered from 1.
        let attached = job.tolerate("list its attached namespaces", list(job, &[]))?;
        let attached = attached.unwrap_or_else(|| (1..).take(job.volumes().len()).collect());
        let all = if identity.manages_namespaces() { allocated(job)? } else { attached.clone() };
        Ok(Self { all, attached })
    }
}

/// Lists all namespaces, attached or not.
fn allocated(job: &Job) -> Result<Vec<u32>> {
    list(job, &["--all"]).context("cannot list its namespaces")
}

fn list(job: &Job, options: &[&str]) -> Result<Vec<u32>> {
    #[derive(Deserialize)]
    struct List {
        #[serde(default)]
        nsid_list: Vec<Entry>,
    }
    #[derive(Deserialize)]
    struct Entry {
        nsid: u32,
    }
    let text = job.run("nvme", &[&["list-ns", &job.device][..], options, &["--output-format=json"]].concat())?;
    if text.trim().is_empty() {
        return Ok(Vec::new());
    }
    let list: List = serde_json::from_str(&text).context("cannot parse the output of nvme list-ns")?;
    Ok(list.nsid_list.into_iter().map(|entry| entry.nsid).collect())
}

/// Runs a command of nvme-cli on the namespace `id`.
fn command(job: &Job, name: &str, id: u32, options: &[&str]) -> Result<Vec<u8>> {
    job.bytes("nvme", &[&[name, &job.device, &format!("--namespace-id={id}")][..], options].concat())
}

fn read(job: &Job, id: u32) -> Result<Namespace> {
    Namespace::parse(&command(job, "id-ns", id, &[BINARY])?)
}

fn attach(job: &Job, identity: Identity, id: u32) -> Result<()> {
    command(job, "attach-ns", id, &[&format!("--controllers={}", identity.controller_id)]).map(drop)
}

/// Clears a volume's reservation, which can outlast a power cycle and makes the drive refuse writes and erases. It
/// registers a key first, since only a registrant may clear a reservation.
fn clear_reservations(job: &Job, volume: &str) -> Result<()> {
    let device = job.machine.device(volume);
    let run = |name: &str, options: &[&str]| job.run("nvme", &[&[name, &device][..], options].concat());
    // Registering fails if this host has a key already, which can be replaced without knowing it.
    if run("resv-register", &["--rrega=0", "--nrkey=1"]).is_err() {
        run("resv-register", &["--rrega=2", "--iekey", "--nrkey=1"])?;
    }
    run("resv-release", &["--rrela=1", "--crkey=1"]).map(drop)
}

/// Removes a namespace's write protection. One protected namespace makes the drive refuse a sanitize.
fn unprotect(job: &Job, id: u32) -> Result<()> {
    if !read(job, id)?.is_write_protected {
        return Ok(());
    }
    job.say(format_args!("removing the write protection of the namespace {id}"));
    command(job, "set-feature", id, &["--feature-id=0x84", "--value=0"])
        .with_context(|| format!("the namespace {id} is write-protected until a power cycle, or for good"))?;
    job.rescan()?;
    job.wait_until(|| Ok(!job.is_read_only())).map(drop)
}

/// Formats each namespace for which the drive offers a plainer LBA format. Returns false if one of those formats fails.
fn make_plain(job: &Job, identity: Identity, ids: &[u32]) -> Result<bool> {
    let mut are_plain = true;
    let mut changed_to = None;
    for id in ids {
        let Some(namespace) = job.tolerate(format_args!("identify the namespace {id}"), read(job, *id))? else {
            continue;
        };
        let Some(format) = namespace.plainer_format() else { continue };
        job.say(format_args!("formatting the namespace {id} to plain sectors of {} bytes", format.sector_bytes));
        let formatted = if identity.can_format() {
            let settings = [job.device.as_str(), &format!("--namespace-id={id}"), "--ses=0"];
            nvme_format::run_format(job, &settings, format.index, namespace.bytes)
        } else {
            Err(anyhow!("the drive has no such command"))
        };
        match job.tolerate("format it", formatted)? {
            Some(()) => changed_to = Some(format.sector_bytes),
            None => are_plain = false,
        }
    }
    if let Some(sector_bytes) = changed_to {
        let is_shown = await_sector_size(job, sector_bytes)?;
        ensure!(is_shown || ids.len() > 1, "the kernel does not show the new sector size");
    }
    Ok(are_plain)
}

/// Rescans the drive, and waits until the kernel shows all its volumes with this sector size. Returns whether it does.
fn await_sector_size(job: &Job, sector_bytes: u64) -> Result<bool> {
    job.rescan()?;
    job.wait_until(|| {
        let volumes = job.volumes();
        Ok(!volumes.is_empty() && volumes.iter().all(|volume| volume.bytes > 0 && volume.sector_bytes == sector_bytes))
    })
}

/// Replaces all namespaces by one. Returns false if the drive keeps an old one.
fn replace(job: &Job, identity: Identity, ids: &Ids) -> Result<bool> {
    job.say(format_args!("replacing its namespaces {:?} by one", ids.all));
    // Namespaces can have keys of their own, which deleting them need not destroy.
    if identity.can_format_cryptographically() && job.order.accepts(Method::NvmeFormat { crypto: true }) {
        job.tolerate("format the old namespaces", nvme_format::format(job, true))?;
    }
    let are_deleted = delete_all(job, &ids.all)?;
    job.rescan()?;
    if !are_deleted {
        return Ok(false);
    }
    create_and_attach(job, identity)?;
    Ok(true)
}

/// Deletes the namespaces in turn. Returns false at the first one that the drive does not delete.
fn delete_all(job: &Job, ids: &[u32]) -> Result<bool> {
    for id in ids {
        let deleted = job.tolerate(format_args!("delete the namespace {id}"), command(job, "delete-ns", *id, &[]))?;
        if deleted.is_none() {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Gives an emptied drive its one namespace, and waits until the kernel shows it. `identity` was read before the old
/// namespaces were deleted.
fn create_and_attach(job: &Job, identity: Identity) -> Result<()> {
    // Some drives free the capacity in the background.
    job.wait_until(
        || Ok(identify(job)?.unallocated_bytes >= nearly(identity.total_bytes) && job.volumes().is_empty()),
    )?;
    let capacity = identity.total_bytes.max(identify(job)?.unallocated_bytes);
    let earlier = identity.total_bytes.saturating_sub(identity.unallocated_bytes);
    let bytes = create(job, capacity, earlier).context("cannot make a namespace of any size")?;
    let id = allocated(job)?.pop().context("the new namespace is not listed")?;
    attach(job, identity, id).context("cannot attach the new namespace")?;
    job.rescan()?;
    // A drive may round the size to its granularity.
    let is_shown = job.wait_until(|| Ok(matches!(&job.volumes()[..], [volume] if volume.bytes >= nearly(bytes))))?;
    ensure!(is_shown, "the new namespace does not appear");
    Ok(())
}

/// Makes the largest namespace that the drive allows, and returns its size.
fn create(job: &Job, capacity: u64, earlier: u64) -> Result<u64> {
    let mut refusals: Vec<String> = Vec::new();
    for (bytes, sector) in attempts(capacity, earlier) {
        let nsze = format!("--nsze={}", bytes / sector);
        let ncap = format!("--ncap={}", bytes / sector);
        match job.run("nvme", &["create-ns", &job.device, &nsze, &ncap, &format!("--block-size={sector}")]) {
            Ok(_) => {
                job.say(format_args!("made a namespace of {bytes} bytes, with sectors of {sector}"));
                return Ok(bytes);
            }
            Err(error) if error.is::<Stalled>() => return Err(error),
            // Each error is logged once, since the same error for a hundred sizes would fill the log.
            Err(error) if refusals.contains(&format!("{error:#}")) => {}
            Err(error) => {
                job.say(format_args!("cannot make a namespace of {bytes} bytes, with sectors of {sector}: {error:#}"));
                refusals.push(format!("{error:#}"));
            }
        }
    }
    Err(anyhow!("{}", refusals.join("; ")))
}

/// Returns the pairs of size and sector size to ask for, the best first. Disk images are made for sectors of 512 bytes,
/// so up to a hundredth of the capacity is given up to get those.
fn attempts(capacity: u64, earlier: u64) -> Vec<(u64, u64)> {
    let sizes = candidate_sizes(capacity, earlier);
    let (large, small) = sizes.split_at(sizes.partition_point(|bytes| *bytes >= nearly(capacity)));
    let large = [512, 4096].into_iter().flat_map(|sector| large.iter().map(move |bytes| (*bytes, sector)));
    let small = small.iter().flat_map(|bytes| [(*bytes, 512), (*bytes, 4096)]);
    large.chain(small).collect()
}

/// Returns the sizes to ask for, the largest first: the whole `capacity`, what was allocated `earlier`, and ever
/// smaller and rounder sizes.
fn candidate_sizes(capacity: u64, earlier: u64) -> Vec<u64> {
    let steps = iter::successors(Some(MIB), |step| Some(step * 2)).take_while(|step| *step <= capacity / 256);
    let slightly_less = steps.map(|step| (capacity / step - 1) * step);
    let step = (capacity / 128).next_power_of_two().max(8192) / 2;
    let much_less = (1..=capacity / step).map(|steps| steps * step);
    let mut sizes: Vec<u64> = [capacity, earlier].into_iter().chain(slightly_less).chain(much_less).collect();
    sizes.retain(|bytes| *bytes >= 4096);
    sizes.sort_unstable_by(|left_size, right_size| right_size.cmp(left_size));
    sizes.dedup();
    sizes
}
