//! Has the linker pack the table of relocations, which saves 250 KiB of the agent's size and of its memory.
//!
//! Older C libraries cannot load such a program, so the flag cannot be in `.cargo/config.toml`.

use std::{env, process::Command};

/// Packed relocations need glibc 2.36.
const FIRST_MINOR_VERSION: u32 = 36;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let is_for_this_machine = env::var_os("TARGET") == env::var_os("HOST") && env::var_os("RUSTC_LINKER").is_none();
    if is_for_this_machine && glibc_minor_version().is_some_and(|minor| minor >= FIRST_MINOR_VERSION) {
        println!("cargo::rustc-link-arg-bin=dpu-agent=-Wl,-z,pack-relative-relocs");
    }
}

/// Returns `None` on a machine with another C library.
fn glibc_minor_version() -> Option<u32> {
    let output = Command::new("getconf").arg("GNU_LIBC_VERSION").output().ok()?;
    String::from_utf8(output.stdout).ok()?.trim().strip_prefix("glibc 2.")?.parse().ok()
}
