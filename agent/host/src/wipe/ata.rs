//! Erases SATA drives with hdparm.

use anyhow::{Context, Result, ensure};

use super::{
    job::{Background, Job},
    method::{Method, Sanitize},
};
use crate::machine::shortened;

/// A password's owner (`u` for user, `m` for master) and its text, as hdparm takes them.
type Password = [&'static str; 2];

/// A secure erase needs a password, and removes it. This one is fixed, so a drive can be unlocked after a power cut.
const OWN: Password = ["u", "rackgate"];
/// An interrupted erase by another tool leaves this empty user password.
const EMPTY: Password = ["u", "NULL"];
/// Many drives are delivered with this empty master password.
const EMPTY_MASTER: Password = ["m", "NULL"];
const CONFIRMED: &str = "--yes-i-know-what-i-am-doing";
/// hdparm itself expects this speed of a secure erase.
const ERASE_MEGABYTES_PER_SEC: u64 = 30;

/// The features of a drive, as `hdparm -I` prints them.
struct Features {
    /// The flags say whether the drive offers cryptographic erase, block erase and overwrite.
    sanitize: [bool; 3],
    /// The drive supports a device configuration overlay (DCO), which can hide sectors.
    has_overlay: bool,
    /// These are the lines of the section `Security`, with single spaces between their words.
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

    /// Returns the drive's longest estimate for a secure erase. hdparm prints the estimates as
    /// "2min for SECURITY ERASE UNIT. 8min for ENHANCED …".
    fn erase_secs(&self) -> u64 {
        let words = self.security.iter().flat_map(|line| line.split(' '));
        words.filter_map(|word| word.strip_suffix("min")?.parse::<u64>().ok()).max().unwrap_or(0) * 60
    }

    /// Returns the drive's methods, the strongest first. Only a sanitize and an enhanced erase reach hidden sectors.
    fn methods(&self, has_hidden_sectors: bool) -> Vec<Method> {
        let mut methods: Vec<Method> = Sanitize::offered(self.sanitize).map(Method::AtaSanitize).collect();
        let can_erase = self.security_is("supported");
        if can_erase && self.security_is("supported: enhanced erase") {
            methods.push(Method::AtaSecureErase { enhanced: true });
        }
        if has_hidden_sectors {
            return methods;
        }
        if can_erase {
            methods.push(Method::AtaSecureErase { enhanced: false });
        }
        methods.push(Method::Overwrite);
        methods
    }
}

/// Waits for an earlier sanitize, unlocks the drive, and exposes its hidden sectors. Returns its methods, the strongest
/// first.
pub(super) fn prepare(job: &Job) -> Result<Vec<Method>> {
    let features = Features::read(job)?;
    if features.sanitize.contains(&true) {
        // A sanitize goes on after a power cut. Its result does not matter, as another erase follows.
        job.tolerate("get its sanitize status", await_sanitize(job)).context("an earlier sanitize")?;
    }
    if features.security_is("enabled") {
        unlock(job, &features)?;
        job.rescan()?;
    }
    let has_hidden_sectors = !reveal_sectors(job, &features)?;
    let can_erase_hidden = features.sanitize.contains(&true)
        || (features.security_is("supported: enhanced erase") && !features.security_is("frozen"));
    ensure!(!has_hidden_sectors || can_erase_hidden, "has a host protected area, and no method that erases it");
    Ok(features.methods(has_hidden_sectors))
}

/// Removes the drive's password by trying the known ones. A drive allows five wrong passwords between power cycles.
fn unlock(job: &Job, features: &Features) -> Result<()> {
    let has_password = || Features::read(job).map(|features| features.security_is("enabled"));
    for password in [OWN, EMPTY, EMPTY_MASTER] {
        remove_password(job, password)?;
        if !has_password()? {
            return Ok(());
        }
    }
    erase_as_master(job, features)?;
    ensure!(!has_password()?, "has an ATA password that cannot be removed");
    Ok(())
}

/// Tries the strongest secure erase that the site accepts, with the empty master password. At the security level
/// "maximum", the master password cannot unlock a drive, but its erase removes the user password.
fn erase_as_master(job: &Job, features: &Features) -> Result<()> {
    let accepted = features.methods(false).into_iter().filter(|method| job.order.accepts(*method));
    for method in accepted {
        if let Method::AtaSecureErase { enhanced } = method {
            job.tolerate("erase it as its master", erase_unit(job, features, EMPTY_MASTER, enhanced))?;
            break;
        }
    }
    Ok(())
}

/// Removes a host protected area and an overlay. Returns whether the kernel then reaches all sectors. A drive whose
/// sector counts cannot be read is taken to hide none.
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

/// Parses the visible and the native sector count from the output of `hdparm -N`. Returns `None` for 0/1, which hdparm
/// prints if the controller returns no registers.
fn max_sectors(text: &str) -> Option<(u64, u64)> {
    let (visible, native) = text.split_once("= ")?.1.split_once(',')?.0.split_once('/')?;
    let visible: u64 = visible.parse().ok()?;
    let native: u64 = native.parse().ok()?;
    if visible > 0 { Some((visible, native)) } else { None }
}

/// Parses the sector count from the output of `hdparm --dco-identify`. Returns `native` if the count is missing or
/// implausible, since some controllers return nonsense.
fn real_sectors(text: &str, native: u64) -> u64 {
    let reported = text.lines().find_map(|line| line.trim().strip_prefix("Real max sectors: ")?.parse().ok());
    reported.filter(|sectors| (native.saturating_add(2)..1 << 40).contains(sectors)).unwrap_or(native)
}

/// Fails if the drive would lock itself at its next start.
pub(super) fn check_no_password(job: &Job) -> Result<()> {
    ensure!(!Features::read(job)?.security_is("enabled"), "the drive still has an ATA password");
    Ok(())
}

/// Runs an ATA security command for at most `secs`. hdparm repeats the password on its standard output, which no error
/// carries.
fn security(job: &Job, secs: u64, command: &str, [owner, password]: Password) -> Result<()> {
    let arguments = ["--user-master", owner, command, password, &job.device];
    job.output_within(secs, "hdparm", &arguments)?.success("hdparm").map(drop)
}

fn remove_password(job: &Job, password: Password) -> Result<()> {
    // hdparm unlocks the drive before it disables the password.
    job.tolerate("remove its password", security(job, job.order.stall_secs, "--security-disable", password)).map(drop)
}

/// Runs SECURITY ERASE UNIT. Its timeout is generous, since the command reports no progress and drives' estimates are
/// often too short.
fn erase_unit(job: &Job, features: &Features, password: Password, enhanced: bool) -> Result<()> {
    let bytes = job.volumes().iter().map(|volume| volume.bytes).sum();
    let secs = job.order.limit_by_size(bytes, ERASE_MEGABYTES_PER_SEC).max(2 * features.erase_secs());
    security(job, secs, if enhanced { "--security-erase-enhanced" } else { "--security-erase" }, password)
}

/// Sets the password that a secure erase needs, and erases the drive. If the erase fails, it tries to remove
/// the password again.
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

/// Starts a sanitize and waits for its end. It fails unless the drive reports success.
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

/// Waits until no sanitize is in progress, and returns the status of the last one.
fn await_sanitize(job: &Job) -> Result<String> {
    job.follow(|| {
        let status = job.run("hdparm", &["--sanitize-status", &job.device])?;
        let digits = status.split_once("Progress: 0x").and_then(|(_, rest)| rest.split_whitespace().next());
        let done = digits.and_then(|digits| u32::from_str_radix(digits, 16).ok());
        // SD2 is the ATA state "Sanitize Operation In Progress".
        Ok(if status.contains("SD2") { Background::Busy(done) } else { Background::Ended(status) })
    })
}
