//! Erases SATA drives with hdparm.

use anyhow::{Context, Result, bail, ensure};

use super::{
    answer::Answer,
    capacity::{QUESTION, beyond_kernel},
    job::{Background, Job, answer_of},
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
    limits: Limits,
    /// These are the lines of the section `Security`, with single spaces between their words.
    security: Vec<String>,
}

/// The ways in which a drive can hide sectors.
#[derive(Clone, Copy)]
struct Limits {
    /// The drive supports a device configuration overlay (DCO).
    has_overlay: bool,
    /// The drive supports a host protected area or its successor, the accessible max address.
    has_max_address: bool,
}

impl Features {
    fn read(job: &Job) -> Result<Self> {
        Self::parse(&identify(job)?)
    }

    fn parse(text: &str) -> Result<Self> {
        // hdparm also succeeds if the drive has sent nothing, or only zeros. Its last line is about the checksum.
        let has_end = text.contains("Checksum: ") || text.contains("Integrity word not set");
        ensure!(text.contains("Commands/features:") && has_end, "hdparm -I shows no whole list of features");
        let section = text.lines().skip_while(|line| !line.starts_with("Security:")).skip(1);
        let security = section.take_while(|line| line.starts_with(char::is_whitespace));
        Ok(Self {
            sanitize: ["CRYPTO_SCRAMBLE_EXT", "BLOCK_ERASE_EXT", "OVERWRITE_EXT"].map(|name| text.contains(name)),
            limits: Limits {
                has_overlay: text.contains("Device Configuration Overlay"),
                // hdparm has no name for the successor, and prints its word and bit.
                has_max_address: text.contains("Host Protected Area") || text.contains("119[8]"),
            },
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

    /// Returns the drive's methods, the strongest first.
    fn methods(&self) -> Vec<Method> {
        let mut methods: Vec<Method> = Sanitize::offered(self.sanitize).map(Method::AtaSanitize).collect();
        let can_erase = self.security_is("supported");
        if can_erase && self.security_is("supported: enhanced erase") {
            methods.push(Method::AtaSecureErase { enhanced: true });
        }
        if can_erase {
            methods.push(Method::AtaSecureErase { enhanced: false });
        }
        methods.push(Method::Overwrite);
        methods
    }
}

fn identify(job: &Job) -> Result<String> {
    job.run("hdparm", &["-I", &job.device])
}

/// Parses the sector count from the output of `hdparm -I`, which has one for 28-bit addresses and one for 48-bit ones.
fn addressable_sectors(text: &str) -> u64 {
    let counts = text.lines().filter_map(|line| line.split_once("user addressable sectors:")?.1.trim().parse().ok());
    counts.max().unwrap_or(0)
}

/// Waits for an earlier sanitize, unlocks the drive, and exposes its hidden sectors. Returns its methods, the strongest
/// first, and whether it still hides sectors.
pub(super) fn prepare(job: &Job) -> Result<(Vec<Method>, Answer)> {
    let identification = identify(job);
    let sectors = identification.as_deref().map_or(0, addressable_sectors);
    let features = match identification.and_then(|text| Features::parse(&text)) {
        Ok(features) => features,
        Err(error) => {
            let unidentified = answer_of(Err(error))?;
            let hidden = reveal_sectors(job, Limits { has_overlay: true, has_max_address: true }, sectors)?;
            return Ok((vec![Method::Overwrite], unidentified.or_worse(hidden)));
        }
    };
    if features.sanitize.contains(&true) {
        // A sanitize goes on after a power cut. Its result does not matter, as another erase follows.
        job.tolerate("get its sanitize status", await_sanitize(job)).context("an earlier sanitize")?;
    }
    if features.security_is("enabled") {
        unlock(job, &features)?;
        job.rescan()?;
    }
    Ok((features.methods(), reveal_sectors(job, features.limits, sectors)?))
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
    let accepted = features.methods().into_iter().filter(|method| job.order.accepts(*method));
    for method in accepted {
        if let Method::AtaSecureErase { enhanced } = method {
            job.tolerate("erase it as its master", erase_unit(job, features, EMPTY_MASTER, enhanced))?;
            break;
        }
    }
    Ok(())
}

/// Removes a host protected area and an overlay, from a drive that has identified itself with so many sectors. Returns whether
/// it still hides some from the kernel. Each probe runs even if another has failed, since a site may accept missing answers.
fn reveal_sectors(job: &Job, limits: Limits, identified: u64) -> Result<Answer> {
    let printed = job.run("hdparm", &["-N", &job.device]);
    let visible = printed.as_deref().ok().and_then(sector_counts).map_or(0, |(visible, _)| visible);
    let addressable = identified.max(visible);
    let mut native = addressable.max(job.volume_bytes() / bytes_of(job, 1));
    let mut hidden = match printed.and_then(|text| native_sectors(&text)) {
        Ok(reported) => {
            native = reported;
            remove_protected_area(job, visible, native)?
        }
        Err(error) => answer_of(Err(error))?,
    };
    if let Answer::Unknown(reason) = &hidden
        && !limits.has_max_address
    {
        // The overlay, if there is one, tells the drive's whole size instead.
        if !limits.has_overlay {
            job.note_unknown(QUESTION, reason);
        }
        hidden = Answer::No;
    }
    if limits.has_overlay {
        hidden = hidden.or_worse(answer_of(remove_overlay(job, native))?);
    }
    Ok(hidden.or_worse(beyond_kernel(job, bytes_of(job, native.max(addressable)))?))
}

fn remove_protected_area(job: &Job, visible: u64, native: u64) -> Result<Answer> {
    if visible < native {
        job.say(format_args!("removing a host protected area of {} sectors", native - visible));
        job.tolerate("remove it", job.run("hdparm", &["-N", &format!("p{native}"), &job.device]))?;
        if !has_grown_to(job, native)? {
            return Ok(Answer::Yes("has a host protected area".to_owned()));
        }
    }
    Ok(Answer::No)
}

fn remove_overlay(job: &Job, native: u64) -> Result<Answer> {
    let real = real_sectors(&job.run("hdparm", &["--dco-identify", &job.device])?, native)
        .context("hdparm --dco-identify shows no plausible count")?;
    if native < real {
        job.say(format_args!("removing an overlay that hides {} sectors", real - native));
        job.tolerate("remove it", job.run("hdparm", &[CONFIRMED, "--dco-restore", &job.device]))?;
        if !has_grown_to(job, real)? {
            return Ok(Answer::Yes("has an overlay that hides sectors".to_owned()));
        }
    }
    beyond_kernel(job, bytes_of(job, real))
}

/// Returns true if the kernel or the drive itself shows so many sectors, after a command that has removed a limit.
fn has_grown_to(job: &Job, sectors: u64) -> Result<bool> {
    job.rescan()?;
    if matches!(&job.volumes()[..], [volume] if volume.bytes >= bytes_of(job, sectors)) {
        return Ok(true);
    }
    let identification = job.tolerate("read its size again", identify(job))?;
    Ok(identification.is_some_and(|text| addressable_sectors(&text) >= sectors))
}

/// Returns the size of so many of the drive's sectors.
fn bytes_of(job: &Job, sectors: u64) -> u64 {
    let sector_bytes = job.volumes().first().map_or(0, |volume| volume.sector_bytes);
    sectors.saturating_mul(sector_bytes.max(512))
}

/// Parses the visible and the native sector count from the output of `hdparm -N`.
fn sector_counts(text: &str) -> Option<(u64, u64)> {
    let (visible, native) = text.split_once("= ")?.1.split_once(',')?.0.split_once('/')?;
    Some((visible.parse().ok()?, native.parse().ok()?))
}

/// Returns the native count of those. It fails if that cannot be true: behind a controller that returns no registers, hdparm
/// succeeds, and prints a native count of 1.
fn native_sectors(text: &str) -> Result<u64> {
    match sector_counts(text) {
        Some((visible, native)) if (1..=native).contains(&visible) => Ok(native),
        _ => bail!("hdparm -N shows no plausible count, as behind a controller that returns no ATA registers"),
    }
}

/// Parses the sector count from the output of `hdparm --dco-identify`. Returns `None` if the count is missing or
/// implausible, since some controllers return nonsense. Versions of hdparm differ by one sector.
fn real_sectors(text: &str, native: u64) -> Option<u64> {
    let reported: u64 = text.lines().find_map(|line| line.trim().strip_prefix("Real max sectors: ")?.parse().ok())?;
    if reported.abs_diff(native) <= 1 {
        return Some(native);
    }
    if (native..1 << 40).contains(&reported) { Some(reported) } else { None }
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
    let secs = job.order.limit_by_size(job.addressable_bytes(), ERASE_MEGABYTES_PER_SEC).max(2 * features.erase_secs());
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
    ensure!(
        status.contains("Completed Without Error"),
        "the drive reports no success, or its controller returns no ATA registers: {}",
        shortened(&status, 200)
    );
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
