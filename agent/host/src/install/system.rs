//! Prepares the file systems of a written system, so that nothing in its image keeps cloud-init from this instance.

use std::{
    fs::{self, OpenOptions},
    io::{self, Write},
    os::unix::fs::OpenOptionsExt,
    path::{Path, PathBuf},
};

use rustix::fs::{XattrFlags, getxattr, setxattr};
use types::installer::Seed;

use super::{
    failure::Failure,
    job::Job,
    layout::{Area, Layout},
    lvm,
    medium::read_at,
    mounts::{self, Access},
    seed::{self, Start},
    settings,
};
use crate::machine::{Machine, names_in};

const SETTINGS: &str = "etc/cloud/cloud.cfg.d";
/// The settings of a system without a config drive.
const METADATA_SETTINGS: &str = "etc/cloud/cloud.cfg.d/99-rackgate.cfg";
/// Below a root: what switches cloud-init off, or chooses its data source.
const SWITCHES: [&str; 3] = ["etc/cloud/cloud-init.disabled", "etc/cloud/ds-identify.cfg", METADATA_SETTINGS];
/// Below `/var`: another instance, seeds that override the config drive, and a switch for the network.
const STATE: [&str; 4] =
    ["lib/cloud/instance", "lib/cloud/seed/nocloud", "lib/cloud/seed/nocloud-net", "lib/cloud/data/upgraded-network"];
/// What cannot hold a system that is not found otherwise.
const TRANSPARENT: [&str; 4] = ["", "swap", "vfat", lvm::SIGNATURE];
const MAX_TEXT_BYTES: u64 = 1 << 20;

/// What a system needs of the config drive and the controller.
pub(super) struct Found {
    pub(super) start: Start,
    /// It has no cloud-init, and none can hide in it.
    pub(super) is_silent: bool,
}

/// For a config drive.
pub(super) fn prepare(
    machine: &Machine,
    device: &str,
    layout: &Layout,
    job: &Job<'_>,
    seed: &Seed,
) -> Result<Found, Failure> {
    let (mut has_cloud_init, mut has_unit) = (false, false);
    let is_all_seen = for_each_root(machine, device, layout, |root| {
        let name = settings::last_name(names_in(&root.join(SETTINGS)).iter());
        write(root, &format!("{SETTINGS}/{name}"), &settings::for_config_drive(seed), 0o644)?;
        let has = |paths: &[&str]| paths.iter().any(|path| root.join(path).symlink_metadata().is_ok());
        // `/usr` can be a file system of its own.
        has_cloud_init |= has(&["usr/bin/cloud-init", "usr/local/bin/cloud-init"]) || !has(&["usr/bin"]);
        if has(&["usr/lib/systemd/systemd", "lib/systemd/systemd"]) {
            write(root, settings::SCRIPT_FILE, &seed::first_boot(job, seed), 0o600)?;
            settings::UNITS.iter().try_for_each(|(path, content)| write(root, path, content, 0o644))?;
            if let Some((path, content)) =
                settings::serial_console(&machine.text("proc/cmdline")).map(settings::login_on)
            {
                write(root, path, &content, 0o644)?;
            }
            has_unit = true;
        }
        Ok(())
    })?;
    let is_silent = !has_cloud_init && is_all_seen;
    if is_silent {
        machine
            .log("the image has no cloud-init: the system will not call home, and has to read its config drive itself");
    } else if !has_cloud_init {
        machine.log("a part of the image cannot be read: the system calls home only if that has a working cloud-init");
    }
    let start = if is_silent || (has_cloud_init && has_unit) { Start::Elsewhere } else { Start::Hook };
    Ok(Found { start, is_silent })
}

/// For a controller that sends nothing for a config drive.
pub(super) fn prepare_for_metadata_service(
    machine: &Machine,
    device: &str,
    layout: &Layout,
    job: &Job<'_>,
) -> Result<(), Failure> {
    let mut is_found = false;
    for_each_root(machine, device, layout, |root| {
        is_found = true;
        write(root, METADATA_SETTINGS, &settings::for_metadata_service(job), 0o644)
    })?;
    let missing = || Failure::invalid("it has no cloud-init: no ext4, XFS or Btrfs file system has /etc/cloud");
    is_found.then_some(()).ok_or_else(missing)
}

/// Whether a file system has a system that was prepared without a config drive.
pub(super) fn uses_metadata_service(top: &Path) -> bool {
    root_in(top).is_some_and(|root| root.join(METADATA_SETTINGS).is_file())
}

/// Clears the way for cloud-init, and calls `configure` with each root that has its directory. Tells whether all that
/// could hold a system was mounted.
fn for_each_root(
    machine: &Machine,
    device: &str,
    layout: &Layout,
    mut configure: impl FnMut(&Path) -> Result<(), Failure>,
) -> Result<bool, Failure> {
    let mut is_all_seen = layout.groups.iter().all(|group| group.is_complete);
    let may_hold_system = |area: &&Area| !area.is_config_drive() && !TRANSPARENT.contains(&area.kind.as_str());
    for area in layout.areas.iter().filter(may_hold_system) {
        let mounted = mounts::with(machine, device, area, Access::Write, |top| {
            // It may be `/var` or `/boot`.
            remove(machine, top, &STATE)?;
            clear_kernel_arguments(machine, top)?;
            let Some(root) = root_in(top) else { return Ok(()) };
            remove(machine, &root.join("var"), &STATE)?;
            remove(machine, &root, &SWITCHES)?;
            remove(machine, &root, &masks(&root))?;
            clear_kernel_arguments(machine, &root.join("boot"))?;
            clear_kernel_arguments(machine, &root.join("etc"))?;
            configure(&root)
        })?;
        is_all_seen &= mounted.is_some();
    }
    Ok(is_all_seen)
}

/// The directory that has `etc/cloud`: the file system's top, a subvolume of Btrfs, or a deployment of OSTree.
fn root_in(top: &Path) -> Option<PathBuf> {
    let below = |directory: PathBuf| names_in(&directory).into_iter().map(move |name| directory.join(name));
    let deployments = below(top.join("ostree/deploy")).flat_map(|system| below(system.join("deploy")));
    let subvolumes = ["", "root", "@", "@rootfs", "@root"].map(|name| top.join(name));
    subvolumes.into_iter().chain(deployments).find(|root| root.join("etc/cloud").is_dir())
}

/// The links by which `systemctl mask` has switched cloud-init's units off.
fn masks(root: &Path) -> Vec<String> {
    let names = names_in(&root.join("etc/systemd/system")).into_iter();
    let own =
        names.filter(|name| ["cloud-init", "cloud-config", "cloud-final"].iter().any(|own| name.starts_with(own)));
    let is_mask = |path: &String| fs::read_link(root.join(path)).is_ok_and(|target| target == Path::new("/dev/null"));
    own.map(|name| format!("etc/systemd/system/{name}")).filter(is_mask).collect()
}

/// In the settings of boot loaders below `/boot` or `/etc`.
fn clear_kernel_arguments(machine: &Machine, directory: &Path) -> Result<(), Failure> {
    let entries = names_in(&directory.join("loader/entries")).into_iter().map(|name| format!("loader/entries/{name}"));
    for name in ["grub/grub.cfg", "grub2/grub.cfg", "default/grub"].map(str::to_owned).into_iter().chain(entries) {
        let path = directory.join(&name);
        if !path.symlink_metadata().is_ok_and(|file| file.is_file() && file.len() < MAX_TEXT_BYTES) {
            continue;
        }
        let bytes = read_at(&path.to_string_lossy(), 0, MAX_TEXT_BYTES).map_err(|error| refusal(&name, &error))?;
        let Ok(old) = String::from_utf8(bytes) else { continue };
        let new = settings::with_kernel_arguments(&old, settings::serial_console(&machine.text("proc/cmdline")));
        if new != old {
            machine.log(format_args!(
                "changing kernel arguments for cloud-init or the serial console in the image's {name}"
            ));
            fs::write(&path, new).map_err(|error| refusal(&name, &error))?;
        }
    }
    Ok(())
}

fn remove(machine: &Machine, directory: &Path, names: &[impl AsRef<str>]) -> Result<(), Failure> {
    for name in names.iter().map(AsRef::as_ref) {
        let path = directory.join(name);
        let Ok(file) = path.symlink_metadata() else { continue };
        machine.log(format_args!("removing the image's {name}"));
        if file.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) }
            .map_err(|error| refusal(name, &error))?;
    }
    Ok(())
}

/// Makes a new file, and its directories.
fn write(root: &Path, name: &str, content: &str, mode: u32) -> Result<(), Failure> {
    let create = || -> io::Result<()> {
        let mut path = root.to_owned();
        for directory in Path::new(name).parent().into_iter().flatten() {
            path.push(directory);
            if !path.is_dir() {
                fs::create_dir(&path)?;
                inherit_context(&path)?;
            }
        }
        let path = root.join(name);
        if path.symlink_metadata().is_ok() {
            fs::remove_file(&path)?;
        }
        OpenOptions::new().write(true).create_new(true).mode(mode).open(&path)?.write_all(content.as_bytes())?;
        inherit_context(&path)
    };
    create().map_err(|error| refusal(name, &error))
}

/// Gives a new file its directory's SELinux context, without which systemd may not read it.
fn inherit_context(path: &Path) -> io::Result<()> {
    const NAME: &str = "security.selinux";
    let mut context = [0; 256];
    let Some(Ok(length)) = path.parent().map(|parent| getxattr(parent, NAME, &mut context[..])) else { return Ok(()) };
    Ok(setxattr(path, NAME, &context[..length], XattrFlags::empty())?)
}

fn refusal(name: &str, error: &io::Error) -> Failure {
    Failure::invalid(format_args!("cannot change its {name}: {error}"))
}
