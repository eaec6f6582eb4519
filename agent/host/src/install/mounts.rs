//! Mounts a file system by its place on a disk, so that partitions and logical volumes are alike.

use std::{fs, path::Path};

use super::{failure::Failure, layout::Area};
use crate::machine::Machine;

const MOUNT_POINT: &str = "run/target";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Access {
    /// Not even a journal is replayed.
    Read,
    Write,
}

/// The type to mount it as, and the option that keeps its journal as it is.
fn driver(area: &Area) -> Option<(&'static str, &'static str)> {
    match area.kind.as_str() {
        "ext2" | "ext3" | "ext4" => Some(("ext4", "noload")),
        "xfs" => Some(("xfs", "norecovery")),
        "btrfs" => Some(("btrfs", "rescue=nologreplay")),
        _ => None,
    }
}

/// Runs `work` in the mounted file system; `None` if it is of another kind, or cannot be mounted.
pub(super) fn with<T>(
    machine: &Machine,
    device: &str,
    area: &Area,
    access: Access,
    work: impl FnOnce(&Path) -> Result<T, Failure>,
) -> Result<Option<T>, Failure> {
    let Some((kind, no_replay)) = driver(area) else { return Ok(None) };
    let target = machine.argument(MOUNT_POINT);
    fs::create_dir_all(&target).map_err(Failure::other)?;
    if !machine.path("dev/loop-control").exists() {
        machine.logged("load the driver of loop devices", machine.run("modprobe", &["loop"]));
    }
    let [start, bytes] = [area.extent.start, area.extent.bytes].map(|number| number.to_string());
    let mut arguments = vec!["--find", "--show", "--offset", &start, "--sizelimit", &bytes, device];
    // An absolute link in the image would lead out of it.
    let mut options = "nodev,noexec,nosymfollow".to_owned();
    if access == Access::Read {
        arguments.insert(0, "--read-only");
        options += &format!(",ro,{no_replay}");
    }
    let node = machine.run("losetup", &arguments).map_err(Failure::disk)?;
    let mounted = machine.run("mount", &["-t", kind, "-o", &options, node.trim(), &target]);
    let result = machine.logged(format_args!("mount the {kind} at byte {start}"), mounted).map(|_| {
        let result = work(Path::new(&target));
        machine.run("umount", &[&target]).map_err(Failure::disk).and(result)
    });
    machine.logged("detach a loop device", machine.run("losetup", &["--detach", node.trim()]));
    result.transpose()
}
