//! Erases SATA drives with hdparm.

use anyhow::{Result, ensure};

use super::method::{Method, Sanitize};
use crate::machine::{Machine, shortened};

/// Secure erase needs a password, and removes it. It is fixed, so that a drive can be unlocked after a power cut.
const PASSWORD: &str = "rackgate";

/// What `hdparm -I` says.
struct Features {
    /// Cryptographic erase, block erase and overwrite.
    sanitize: [bool; 3],
    /// The lines of the section `Security`, with single spaces.
    security: Vec<String>,
}

impl Features {
    fn read(machine: &Machine, device: &str) -> Result<Self> {
        let text = machine.run("hdparm", &["-I", device])?;
        let section = text.lines().skip_while(|line| !line.starts_with("Security:")).skip(1);
        let security = section.take_while(|line| line.starts_with(char::is_whitespace));
        Ok(Self {
            sanitize: ["CRYPTO_SCRAMBLE_EXT", "BLOCK_ERASE_EXT", "OVERWRITE_EXT"].map(|name| text.contains(name)),
            security: security.map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect(),
        })
    }

    fn security_is(&self, state: &str) -> bool {
        self.security.iter().any(|line| line == state)
    }

    /// Only sanitize and enhanced erase reach `hidden` sectors. Firmware often freezes security, but seldom sanitize.
    fn methods(&self, hidden: bool) -> Vec<Method> {
        let can_erase = self.security_is("supported") && !self.security_is("frozen");
        let enhanced = can_erase && self.security_is("supported: enhanced erase");
        Sanitize::offered(self.sanitize)
            .map(Method::AtaSanitize)
            .chain(enhanced.then_some(Method::AtaSecureErase { enhanced: true }))
            .chain((can_erase && !hidden).then_some(Method::AtaSecureErase { enhanced: false }))
            .chain((!hidden).then_some(Method::Overwrite))
            .collect()
    }
}

pub(super) fn prepare(machine: &Machine, device: &str) -> Result<Vec<Method>> {
    let mut features = Features::read(machine, device)?;
    if features.sanitize.contains(&true) {
        // A sanitize goes on after a power cut. Its result does not matter, as another follows.
        await_sanitize(machine, device).ok();
    }
    if features.security_is("enabled") {
        remove_password(machine, device);
        features = Features::read(machine, device)?;
        ensure!(!features.security_is("enabled"), "has an ATA password that cannot be removed");
    }
    let hidden = machine.run("hdparm", &["-N", device]).is_ok_and(|text| has_hidden_sectors(&text));
    let methods = features.methods(hidden);
    ensure!(!methods.is_empty(), "has a host protected area, and no method that erases it");
    Ok(methods)
}

/// From the output of `hdparm -N`. If the controller returns no registers, hdparm takes that for an area of one sector.
fn has_hidden_sectors(text: &str) -> bool {
    (text.contains("HPA is enabled") || text.contains("ACCESSIBLE MAX ADDRESS enabled")) && !text.contains("= 0/1,")
}

/// Fails if the drive would lock itself at its next start.
pub(super) fn check_no_password(machine: &Machine, device: &str) -> Result<()> {
    ensure!(!Features::read(machine, device)?.security_is("enabled"), "the drive still has an ATA password");
    Ok(())
}

fn security(machine: &Machine, device: &str, command: &str) -> Result<()> {
    machine.run("hdparm", &["--user-master", "u", command, PASSWORD, device]).map(drop)
}

fn remove_password(machine: &Machine, device: &str) {
    for command in ["--security-unlock", "--security-disable"] {
        if let Err(error) = security(machine, device, command) {
            machine.log(format_args!("{device}: {command}: {error:#}"));
        }
    }
}

pub(super) fn secure_erase(machine: &Machine, device: &str, enhanced: bool) -> Result<()> {
    security(machine, device, "--security-set-pass")?;
    let erased = security(machine, device, if enhanced { "--security-erase-enhanced" } else { "--security-erase" });
    if erased.is_err() {
        remove_password(machine, device);
    }
    erased
}

pub(super) fn sanitize(machine: &Machine, device: &str, kind: Sanitize) -> Result<()> {
    let action: &[&str] = match kind {
        Sanitize::Crypto => &["--sanitize-crypto-scramble"],
        Sanitize::Block => &["--sanitize-block-erase"],
        Sanitize::Overwrite => &["--sanitize-overwrite-passes", "1", "--sanitize-overwrite", "hex:00000000"],
    };
    machine.run("hdparm", &[&["--yes-i-know-what-i-am-doing"][..], action, &[device][..]].concat())?;
    let status = await_sanitize(machine, device)?;
    ensure!(status.contains("Completed Without Error"), "the drive reports no success: {}", shortened(&status, 200));
    Ok(())
}

/// The status of the last sanitize, once none is in progress.
fn await_sanitize(machine: &Machine, device: &str) -> Result<String> {
    loop {
        let status = machine.run("hdparm", &["--sanitize-status", device])?;
        if !status.contains("SD2") {
            return Ok(status);
        }
        machine.pause(5);
    }
}
