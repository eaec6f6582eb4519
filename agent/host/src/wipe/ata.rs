//! Erases SATA drives with hdparm.

use anyhow::{Context, Result, ensure};

use super::{
    job::{Background, Job},
    method::{Method, Sanitize},
};
use crate::machine::shortened;

/// Whose password it is, and the password, as hdparm takes them.
type Password = [&'static str; 2];

/// Secure erase needs a password, and removes it. It is fixed, so that a drive can be unlocked after a power cut.
const OWN: Password = ["u", "rackgate"];
/// What other tools' interrupted erases leave.
const EMPTY: Password = ["u", "NULL"];
/// What many drives are delivered with.
const EMPTY_MASTER: Password = ["m", "NULL"];
const CONFIRMED: &str = "--yes-i-know-what-i-am-doing";
/// The speed that hdparm itself expects of a secure erase.
const ERASE_MEGABYTES_PER_SEC: u64 = 30;

/// What `hdparm -I` says.
struct Features {
    /// Cryptographic erase, block erase and overwrite.
    sanitize: [bool; 3],
    /// A device configuration overlay can hide sectors.
    has_overlay: bool,
    /// The lines of the section `Security`, with single spaces.
    security: Vec<String>,
}

impl Features {
    fn read(job: &Job) -> Result<Self> {
        let text = job.run("hdparm", &["-I", &job.device])?;
        let section = text.lines().skip_while(|line| !line.starts_with("Security:")).skip(1);
        let security = section.take_while(|line| line.starts_with(char::is_whitespace));
        Ok(Self {
            sanitize: ["CRYPTO_SCRAMBLE_EXT", "BLOCK_ERASE_EXT", "OVERWRITE_EXT"].map(|name| text.contains(name)),
            has_overlay: text.contains("Device Configuration Overlay"),
            security: security.map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect(),
        })
    }

    fn security_is(&self, state: &str) -> bool {
        self.security.iter().any(|line| line == state)
    }

    /// The drive's longest estimate for a secure erase, from "2min for SECURITY ERASE UNIT. 8min for ENHANCED …".
    fn erase_secs(&self) -> u64 {
        let words = self.security.iter().flat_map(|line| line.split(' '));
        words.filter_map(|word| word.strip_suffix("min")?.parse::<u64>().ok()).max().unwrap_or(0) * 60
    }

    /// Only sanitize and enhanced erase reach `hidden` sectors.
    fn methods(&self, hidden: bool) -> Vec<Method> {
        let can_erase = self.security_is("supported");
        let enhanced = can_erase && self.security_is("supported: enhanced erase");
        Sanitize::offered(self.sanitize)
            .map(Method::AtaSanitize)
            .chain(enhanced.then_some(Method::AtaSecureErase { enhanced: true }))
            .chain((can_erase && !hidden).then_some(Method::AtaSecureErase { enhanced: false }))
            .chain((!hidden).then_some(Method::Overwrite))
            .collect()
    }
}

pub(super) fn prepare(job: &Job) -> Result<Vec<Method>> {
    let features = Features::read(job)?;
    if features.sanitize.contains(&true) {
        // A sanitize goes on after a power cut. Its result does not matter, as another follows.
        job.tolerate("get its sanitize status", await_sanitize(job)).context("an earlier sanitize")?;
    }
    if features.security_is("enabled") {
        unlock(job, &features)?;
        job.rescan()?;
    }
    let hidden = !reveal_sectors(job, &features)?;
    let can_reach = features.sanitize.contains(&true)
        || (features.security_is("supported: enhanced erase") && !features.security_is("frozen"));
    ensure!(!hidden || can_reach, "has a host protected area, and no method that erases it");
    Ok(features.methods(hidden))
}

/// Removes a password that is known. A drive allows five wrong ones between power cycles.
fn unlock(job: &Job, features: &Features) -> Result<()> {
    let has_password = || Features::read(job).map(|features| features.security_is("enabled"));
    for password in [OWN, EMPTY, EMPTY_MASTER] {
        remove_password(job, password)?;
        if !has_password()? {
            return Ok(());
        }
    }
    // At the security level "maximum", the master password only erases.
    let methods = features.methods(false).into_iter().filter(|method| job.order.accepts(*method));
    for method in methods {
        if let Method::AtaSecureErase { enhanced } = method {
            job.tolerate("erase it as its master", erase_unit(job, features, EMPTY_MASTER, enhanced))?;
            break;
        }
    }
    ensure!(!has_password()?, "has an ATA password that cannot be removed");
    Ok(())
}

/// Removes a host protected area and an overlay. Returns whether the kernel then reaches all sectors.
fn reveal_sectors(job: &Job, features: &Features) -> Result<bool> {
    let report = |option: &str| {
        job.tolerate("look for hidden sectors", job.run("hdparm", &[option, &job.device]))
            .map(Option::unwrap_or_default)
    };
    let Some((visible, native)) = max_sectors(&report("-N")?) else { return Ok(true) };
    if visible < native {
        job.say(format_args!("removing a host protected area of {} sectors", native - visible));
        job.tolerate("remove it", job.run("hdparm", &["-N", &format!("p{native}"), &job.device]))?;
    }
    let real = if features.has_overlay { real_sectors(&report("--dco-identify")?, native) } else { native };
    if native < real {
        job.say(format_args!("removing an overlay that hides {} sectors", real - native));
        job.tolerate("remove it", job.run("hdparm", &[CONFIRMED, "--dco-restore", &job.device]))?;
    }
    if visible >= real {
        return Ok(true);
    }
    job.rescan()?;
    Ok(job.volumes().iter().all(|volume| volume.bytes >= real.saturating_mul(volume.sector_bytes)))
}

/// The visible and the native sectors in the output of `hdparm -N`. If the controller returns no registers, it says 0/1.
fn max_sectors(text: &str) -> Option<(u64, u64)> {
    let (visible, native) = text.split_once("= ")?.1.split_once(',')?.0.split_once('/')?;
    Some((visible.parse().ok().filter(|sectors| *sectors > 0)?, native.parse().ok()?))
}

/// The sectors in the output of `hdparm --dco-identify`, or else `native`. Some controllers return nonsense.
fn real_sectors(text: &str, native: u64) -> u64 {
    let told = text.lines().find_map(|line| line.trim().strip_prefix("Real max sectors: ")?.parse().ok());
    told.filter(|sectors| (native.saturating_add(2)..1 << 40).contains(sectors)).unwrap_or(native)
}

/// Fails if the drive would lock itself at its next start.
pub(super) fn check_no_password(job: &Job) -> Result<()> {
    ensure!(!Features::read(job)?.security_is("enabled"), "the drive still has an ATA password");
    Ok(())
}

/// hdparm repeats the password on its standard output, which no error carries.
fn security(job: &Job, secs: u64, command: &str, [owner, password]: Password) -> Result<()> {
    let arguments = ["--user-master", owner, command, password, &job.device];
    job.output_within(secs, "hdparm", &arguments)?.success("hdparm").map(drop)
}

fn remove_password(job: &Job, password: Password) -> Result<()> {
    // It unlocks first.
    job.tolerate("remove its password", security(job, job.order.stall_secs, "--security-disable", password)).map(drop)
}

/// It tells no progress, and drives' estimates are often too short.
fn erase_unit(job: &Job, features: &Features, password: Password, enhanced: bool) -> Result<()> {
    let bytes = job.volumes().iter().map(|volume| volume.bytes).sum();
    let secs = job.order.limit_by_size(bytes, ERASE_MEGABYTES_PER_SEC).max(2 * features.erase_secs());
    security(job, secs, if enhanced { "--security-erase-enhanced" } else { "--security-erase" }, password)
}

pub(super) fn secure_erase(job: &Job, enhanced: bool) -> Result<()> {
    let features = Features::read(job)?;
    ensure!(!features.security_is("frozen"), "the host's firmware has frozen the drive's security");
    security(job, job.order.stall_secs, "--security-set-pass", OWN)?;
    let erased = erase_unit(job, &features, OWN, enhanced);
    if erased.is_err() {
        remove_password(job, OWN)?;
    }
    erased
}

pub(super) fn sanitize(job: &Job, kind: Sanitize) -> Result<()> {
    let action: &[&str] = match kind {
        Sanitize::Crypto => &["--sanitize-crypto-scramble"],
        Sanitize::Block => &["--sanitize-block-erase"],
        Sanitize::Overwrite => &["--sanitize-overwrite-passes", "1", "--sanitize-overwrite", "hex:00000000"],
    };
    job.run("hdparm", &[&[CONFIRMED][..], action, &[&job.device]].concat())?;
    let status = await_sanitize(job)?;
    ensure!(status.contains("Completed Without Error"), "the drive reports no success: {}", shortened(&status, 200));
    Ok(())
}

/// The status of the last sanitize, once none is in progress.
fn await_sanitize(job: &Job) -> Result<String> {
    job.follow(|| {
        let status = job.run("hdparm", &["--sanitize-status", &job.device])?;
        let digits = status.split_once("Progress: 0x").and_then(|(_, rest)| rest.split_whitespace().next());
        let done = digits.and_then(|digits| u32::from_str_radix(digits, 16).ok());
        Ok(if status.contains("SD2") { Background::Busy(done) } else { Background::Ended(status) })
    })
}
