//! The files of one attempt. They are in a file system of limited size, so that no image can use up the host's memory.

use std::fs;

use super::failure::Failure;
use crate::machine::Machine;

pub(super) const DIRECTORY: &str = "run/install";
/// The download, and later what it is unpacked to.
pub(super) const IMAGE: &str = "run/install/image";
/// The least memory that is left for programs and the kernel.
const RESERVED_BYTES: u64 = 96 << 20;

/// How the free memory is shared.
#[derive(Debug, Clone, Copy)]
pub(super) struct Memory {
    pub(super) file_bytes: u64,
    pub(super) program_bytes: u64,
}

pub(super) fn create(machine: &Machine) -> Result<Memory, Failure> {
    remove(machine);
    let free = machine.memory("MemAvailable").unwrap_or(0);
    let program_bytes = RESERVED_BYTES.max(free / 16);
    // To tmpfs and curl, zero means no limit.
    let file_bytes = free.saturating_sub(program_bytes).max(1);
    fs::create_dir_all(machine.path(DIRECTORY)).map_err(Failure::other)?;
    let (options, directory) = (format!("mode=0700,size={file_bytes}"), machine.argument(DIRECTORY));
    machine.run("mount", &["-t", "tmpfs", "-o", &options, "tmpfs", &directory]).map_err(Failure::other)?;
    Ok(Memory { file_bytes, program_bytes })
}

pub(super) fn remove(machine: &Machine) {
    if machine.path(DIRECTORY).exists() {
        machine.logged("free the memory of the image", machine.run("umount", &[&machine.argument(DIRECTORY)]));
        machine.logged("remove the image", fs::remove_dir_all(machine.path(DIRECTORY)).map_err(Into::into));
    }
}

/// Writes a file of the attempt, and returns its path as an argument of a program.
pub(super) fn write(machine: &Machine, name: &str, content: &str) -> Result<String, Failure> {
    let path = machine.argument(format!("{DIRECTORY}/{name}"));
    fs::write(&path, content).map_err(|error| Failure::other(format_args!("cannot keep {name} in memory: {error}")))?;
    Ok(path)
}
