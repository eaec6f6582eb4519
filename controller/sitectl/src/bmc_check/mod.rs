//! `sitectl bmc check`: what a controller would do with a server. It needs no controller, and only reads.

mod record;
mod text;

use std::{path::PathBuf, sync::Arc};

use app::site_file::{canonical_bmc_url, has_odd_bmc_address};
use bmc::{Access, BmcError, Class, Redfish, RedfishSettings, Url, VendorTables, check::FirstKey};
use types::MacAddress;

use crate::{failure::Failure, output::Format, password, terminal};

const DIGITS_OF_FINGERPRINT: usize = 64;

#[derive(clap::Args)]
pub(crate) struct CheckArgs {
    /// The BMC of a host or a DPU: an address, a name or a URL
    address: String,
    /// The BMC's user; by default the one that its vendor ships, if that is known
    #[arg(long, alias = "bmc-user")]
    user: Option<String>,
    /// File with the password; without it, the password is asked for
    #[arg(long, alias = "bmc-password-file", value_name = "FILE")]
    password_file: Option<PathBuf>,
    /// Sends the password only to a BMC whose public key has this SHA-256 fingerprint
    #[arg(long, value_parser = fingerprint)]
    fingerprint: Option<String>,
    /// MAC address of the port that the host is to boot from
    #[arg(long)]
    mac: Option<MacAddress>,
    /// The vendor, as in the site file, if it is not recognised
    #[arg(long)]
    vendor: Option<Class>,
    /// File with models of your own, as `bmc.vendor_tables` in the settings
    #[arg(long, value_name = "FILE")]
    vendor_tables: Option<PathBuf>,
    /// The host's Redfish system, if the BMC has several
    #[arg(long, value_name = "ID")]
    system_id: Option<String>,
    /// Leaves the lockdown out, as `never_lock` in the site file
    #[arg(long)]
    never_lock: bool,
    /// Saves the BMC's answers in this directory, without secrets, and with serials and addresses replaced
    #[arg(long, value_name = "DIR")]
    record: Option<PathBuf>,
}

pub(crate) async fn run(args: CheckArgs, format: Format) -> Result<String, Failure> {
    let url = url_of(&args.address)?;
    let password = args.password_file.as_deref().map(password::from_file).transpose()?;
    if password.is_none() && !terminal::is_interactive() {
        return Err(Failure::Usage("there is no terminal to ask for the password: give --password-file".to_owned()));
    }
    let key = Arc::new(FirstKey::default());
    let redfish = client(&args, Arc::clone(&key))?;
    if let Some(directory) = &args.record {
        record::prepare(directory)?;
    }

    let root = redfish.probe(&url).await.map_err(failure)?;
    let username = user(&args, root.class)?;
    show_key(&args, &url, key.fingerprint())?;
    let password = match password {
        Some(password) => password,
        None => password::from_terminal(&username)?,
    };
    let access = Access {
        url,
        username,
        password,
        system_id: args.system_id.unwrap_or_default(),
        vendor: args.vendor,
        never_lock: args.never_lock,
        ..Access::default()
    };
    terminal::warn(&format!("reading as {}; nothing is changed", access.username));
    let checked = redfish.check(&access, args.mac).await.map_err(failure)?;

    let would_work = checked.report.would_work;
    let answer = format.answer(&checked.report, |report| text::of(report, args.never_lock))?;
    if let Some(directory) = &args.record {
        record::save(directory, &checked.into_recording())?;
    }
    if would_work { Ok(answer) } else { Err(Failure::Found(answer)) }
}

/// No error repeats the address, which may contain a password.
fn url_of(address: &str) -> Result<String, Failure> {
    if address.contains('@') {
        return Err(Failure::Usage("the address must not carry a user: give --user".to_owned()));
    }
    let canonical = canonical_bmc_url(address);
    match Url::parse(&canonical) {
        Ok(url) if matches!(url.scheme(), "http" | "https") && !has_odd_bmc_address(&canonical) => {
            Ok(url.origin().ascii_serialization())
        }
        _ => Err(Failure::Usage("the BMC's address is no IP address, host name, or URL with https://".to_owned())),
    }
}

fn fingerprint(text: &str) -> Result<String, &'static str> {
    let digits = text.trim().to_ascii_lowercase().trim_start_matches("sha256:").replace(':', "");
    if digits.len() != DIGITS_OF_FINGERPRINT || !digits.bytes().all(|digit| digit.is_ascii_hexdigit()) {
        return Err("expected `sha256:` and 64 hexadecimal digits");
    }
    Ok(format!("sha256:{digits}"))
}

fn client(args: &CheckArgs, key: Arc<FirstKey>) -> Result<Redfish, Failure> {
    let mut redfish = Redfish::new(&RedfishSettings::default()).map_err(|error| Failure::Refused(error.to_string()))?;
    if let Some(file) = &args.vendor_tables {
        let tables = VendorTables::read(file).map_err(|error| Failure::Usage(error.to_string()))?;
        redfish = redfish.with_vendor_tables(tables);
    }
    Ok(redfish.with_key_store(key))
}

fn user(args: &CheckArgs, detected: Class) -> Result<String, Failure> {
    if let Some(user) = &args.user {
        return Ok(user.clone());
    }
    match args.vendor.unwrap_or(detected).factory_login() {
        Some((user, _)) => Ok(user.to_owned()),
        None => Err(Failure::Usage("the user of this vendor's BMCs is not known: give --user".to_owned())),
    }
}

/// Shows to whom the password is about to go. Fails if it must not be sent.
fn show_key(args: &CheckArgs, url: &str, key: Option<&str>) -> Result<(), Failure> {
    match key {
        Some(key) => terminal::warn(&format!("{url} has the TLS key {key}")),
        None => terminal::warn(&format!("{url} has no TLS, so a password is sent in the clear")),
    }
    match args.fingerprint.as_deref() {
        Some(wanted) if key != Some(wanted) => {
            Err(Failure::Refused(format!("the BMC does not have the key {wanted}: no password was sent")))
        }
        // Without a file, typing the password is the consent.
        None if args.password_file.is_some() && terminal::is_interactive() => {
            terminal::confirm("The password will be sent to this BMC", "yes")
        }
        _ => Ok(()),
    }
}

fn failure(error: BmcError) -> Failure {
    Failure::Refused(match error {
        BmcError::Unauthorized { bmc, .. } => {
            format!("BMC {bmc} refused the user name or password; a few more failures may lock the account")
        }
        BmcError::PasswordChangeRequired { bmc, .. } => {
            format!("BMC {bmc} shows nothing until its password is changed, which a check does not do: change it first")
        }
        other => other.to_string(),
    })
}
