//! Converts command-line options to an instance's operating system. No error quotes a URL or a file's content.

use std::{fs::File, io::Read as _, path::Path};

use app::{ca_certificates::ca_certificates, checksum::Sum, ssh_key::read_keys, user_data};
use flate2::read::MultiGzDecoder;
use fleet::ImageUrl;
use proto::tenants::{InstallOptions, NamedRef, ServerSystem};
use types::installer::{DiskChoice, DiskChoiceError};

use crate::{connect::Controller, failure::Failure, terminal};

/// Limit for each file, in bytes: that of an instance's whole configuration.
const MAX_BYTES: u64 = 128 << 10;

#[derive(clap::Args, Default, PartialEq)]
pub(crate) struct OsArgs {
    /// Name of a stored image, or URL of a disk image (raw or qcow2, also compressed with xz, gzip or zstd)
    #[arg(long, value_name = "NAME|URL", conflicts_with = "ipxe")]
    image: Option<String>,
    /// SHA-256 of the image's file: hex digits, a line of `sha256sum`, or a file of such lines
    #[arg(long, value_name = "HEX|FILE", conflicts_with = "ipxe")]
    sha256: Option<String>,
    /// SHA-512 of the image's file, in the same forms
    #[arg(long, value_name = "HEX|FILE", conflicts_with_all = ["ipxe", "sha256"])]
    sha512: Option<String>,
    /// Certificate (PEM) of a private CA that the image's server has
    #[arg(long, value_name = "FILE", conflicts_with = "ipxe")]
    image_ca: Option<String>,
    /// Disk for the system: `serial=…`, `model=…`, `size=480GB`, or `any`. Only one that is named by its serial is
    /// written although it has other data
    #[arg(long, value_name = "KEY=VALUE", conflicts_with = "ipxe", value_parser = disk)]
    disk: Option<String>,
    /// iPXE script that the host boots once, instead of an image
    #[arg(long, value_name = "FILE")]
    ipxe: Option<String>,
    /// User data for cloud-init
    #[arg(long, value_name = "FILE")]
    user_data: Option<String>,
    /// Name of a stored key, or a file of public keys such as id.pub; may be repeated, and replaces former keys
    #[arg(long = "ssh-key", value_name = "NAME|FILE", allow_hyphen_values = true)]
    ssh_keys: Vec<String>,
    /// The instance is ready only when its system has called home; with an image it always is
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    phone_home: Option<bool>,
    /// Runs the iPXE script, or installs the image, at every boot
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(super) every_boot: Option<bool>,
}

pub(crate) fn disk(text: &str) -> Result<String, DiskChoiceError> {
    if text == "any" { Ok(String::new()) } else { text.parse::<DiskChoice>().map(String::from) }
}

impl OsArgs {
    /// Takes the options of `sitectl server create`.
    pub(super) fn of_names(image: Option<String>, ssh_keys: Vec<String>, user_data: Option<String>) -> Self {
        Self { image, ssh_keys, user_data, ..Self::default() }
    }

    /// Whether any of the options is given.
    pub(super) fn is_given(&self) -> bool {
        *self != Self::default()
    }

    /// Returns true if the options say more than a stored image, keys and user data.
    pub(super) fn is_detailed(&self) -> bool {
        self.url().is_some()
            || self.sha256.is_some()
            || self.has_image_options()
            || self.ipxe.is_some()
            || self.phone_home.is_some()
            || self.every_boot.is_some()
    }

    /// Whether the options name what is to be installed.
    pub(super) fn names_source(&self) -> bool {
        self.image.is_some() || self.sha256.is_some() || self.ipxe.is_some() || self.has_image_options()
    }

    fn has_image_options(&self) -> bool {
        self.sha512.is_some() || self.image_ca.is_some() || self.disk.is_some()
    }

    fn url(&self) -> Option<&str> {
        self.image.as_deref().filter(|image| image.contains("://"))
    }

    /// Refuses options that leave a new instance with half an image.
    pub(super) fn check_complete(&self) -> Result<(), Failure> {
        let fault = if self.url().is_some() && self.sha256.is_none() && self.sha512.is_none() {
            "--image needs --sha256 or --sha512: `sha256sum IMAGE` prints it"
        } else if self.image.is_none() && self.sha256.is_some() {
            "--sha256 needs --image"
        } else if self.image.is_none() && self.has_image_options() {
            "--sha512, --image-ca and --disk need --image"
        } else {
            return Ok(());
        };
        Err(Failure::Usage(fault.to_owned()))
    }

    /// Reads the files that the options name, and warns of them. `tenant` is the one whose stored keys count.
    pub(super) async fn read(&self, controller: &mut Controller, tenant: &str) -> Result<System, Failure> {
        let mut system = self.read_files().map_err(Failure::Usage)?;
        for given in &self.ssh_keys {
            let is_stored = is_stored_key(controller, given, tenant).await;
            for key in if is_stored { vec![given.clone()] } else { keys_of(given).map_err(Failure::Usage)? } {
                if !system.wanted.ssh_keys.contains(&key) {
                    system.wanted.ssh_keys.push(key);
                }
            }
        }
        Ok(system)
    }

    fn read_files(&self) -> Result<System, String> {
        let mut system = System::default();
        if self.url().is_none() {
            system.wanted.image = self.image.clone().unwrap_or_default();
        }
        if self.is_detailed() {
            system.wanted.install = Some(self.install_options()?);
        }
        if let Some(doubt) = self.url().and_then(app::image_format::doubt) {
            terminal::warn(&doubt);
            system.shown_doubts.push(doubt);
        }
        if let Some(path) = &self.user_data {
            let text = user_data::cleaned(&read("--user-data", path)?);
            if let Some(doubt) = user_data::doubt(&text) {
                terminal::warn(&format!("--user-data {path}: {doubt}"));
                system.shown_doubts.push(doubt);
            }
            system.wanted.user_data = Some(text);
        }
        Ok(system)
    }

    fn install_options(&self) -> Result<InstallOptions, String> {
        let mut install = InstallOptions {
            ca_pem: self.image_ca.as_deref().map(read_image_ca).transpose()?,
            disk: self.disk.clone(),
            phone_home: self.phone_home,
            every_boot: self.every_boot,
            ..InstallOptions::default()
        };
        if let Some(path) = &self.ipxe {
            read("--ipxe", path)?.trim_start().clone_into(&mut install.ipxe_script);
            if !install.ipxe_script.starts_with("#!ipxe") {
                return Err(format!("--ipxe {path}: an iPXE script begins with the line `#!ipxe`"));
            }
        }
        if let Some(url) = self.url() {
            ImageUrl::parse(url).map_err(|error| format!("--image {error}"))?.expose().clone_into(&mut install.url);
        }
        for (sum, given, field) in
            [(Sum::Sha256, &self.sha256, &mut install.sha256), (Sum::Sha512, &self.sha512, &mut install.sha512)]
        {
            let Some(given) = given else { continue };
            // Without a URL here, it is the controller that finds the image's line in a file of several.
            *field =
                if install.url.is_empty() { checksum_text(sum, given)? } else { checksum(sum, given, &install.url)? };
            if field.is_empty() {
                return Err(format!("--{} is empty", sum.name()));
            }
        }
        Ok(install)
    }
}

/// What the options say of a system.
#[derive(Default)]
pub(super) struct System {
    pub(super) wanted: ServerSystem,
    /// The user has been told these, which the controller will repeat.
    pub(super) shown_doubts: Vec<String>,
}

/// Returns true if a value of `--ssh-key` is meant as the name of a stored key. That goes before a file of the same name.
async fn is_stored_key(controller: &mut Controller, given: &str, tenant: &str) -> bool {
    let path = Path::new(given);
    let is_text = given.contains(char::is_whitespace) || given.starts_with("---");
    if is_text || given.contains('/') || path.extension().is_some_and(|ending| ending == "pub") {
        return false;
    }
    if !path.is_file() {
        return true;
    }
    let stored = controller.site.get_ssh_key(NamedRef { name: given.to_owned(), tenant: tenant.to_owned() }).await;
    if stored.is_ok() {
        terminal::warn(&format!("--ssh-key {given} is taken as the stored key: write ./{given} for the file"));
    }
    stored.is_ok()
}

pub(crate) fn read_image_ca(path: &str) -> Result<String, String> {
    ca_certificates(&read("--image-ca", path)?).map_err(|why| format!("--image-ca {path}: {why}"))
}

/// The checksum of the file at `url`, from an option's value or the file that it names.
pub(crate) fn checksum(sum: Sum, given: &str, url: &str) -> Result<String, String> {
    sum.find(&checksum_text(sum, given)?, url).map_err(|why| format!("--{} {why}", sum.name()))
}

/// Returns an option's value, or the text of the file that it names.
fn checksum_text(sum: Sum, given: &str) -> Result<String, String> {
    // A checksum in any form is longer, so a short text was meant as a file.
    let is_file = Path::new(given).exists()
        || (given.len() < 32 && !given.contains("://") && !given.bytes().all(|byte| byte.is_ascii_hexdigit()));
    if is_file { read(&format!("--{}", sum.name()), given) } else { Ok(given.to_owned()) }
}

/// The keys in a file, or in the option's value itself, as with `"$(cat FILE)"`.
pub(crate) fn keys_of(given: &str) -> Result<Vec<String>, String> {
    if !Path::new(given).exists() && (given.contains('\n') || given.contains(" AAAA") || given.starts_with("---")) {
        return read_keys(given).map_err(|error| format!("--ssh-key: the value {error}"));
    }
    read_keys(&read("--ssh-key", given)?).map_err(|error| format!("--ssh-key {given}: {error}"))
}

/// The text of a file or a pipe, which may be packed with gzip.
fn read(option: &str, path: &str) -> Result<String, String> {
    if path.contains('\n') {
        return Err(format!("{option} takes the name of a file, not its content"));
    }
    let refusal = |why: &dyn std::fmt::Display| format!("{option} {path}: {why}");
    let mut bytes = Vec::new();
    File::open(path).and_then(|file| file.take(MAX_BYTES + 1).read_to_end(&mut bytes)).map_err(|why| refusal(&why))?;
    if bytes.starts_with(&[0x1f, 0x8b]) && bytes.len() as u64 <= MAX_BYTES {
        let packed = std::mem::take(&mut bytes);
        MultiGzDecoder::new(&packed[..]).take(MAX_BYTES + 1).read_to_end(&mut bytes).map_err(|why| refusal(&why))?;
    }
    if bytes.len() as u64 > MAX_BYTES {
        return Err(refusal(&format_args!("it has more than {} KiB", MAX_BYTES >> 10)));
    }
    types::decode_text(&bytes).map_err(|why| refusal(&why))
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEB me";

    #[test]
    fn files_of_an_operating_system_are_read_as_windows_saves_them() {
        let directory = tempfile::tempdir().unwrap();
        let file = |name: &str, text: &str| {
            let path = directory.path().join(name);
            std::fs::write(&path, format!("\u{feff}{}", text.replace('\n', "\r\n"))).unwrap();
            path.display().to_string()
        };
        let args = OsArgs {
            ipxe: Some(file("boot", "\n#!ipxe\nexit\n")),
            user_data: Some(file("data", "#cloud-config\nhostname: a\n")),
            ..OsArgs::default()
        };
        let system = args.read_files().unwrap().wanted;
        assert_eq!(system.user_data(), "#cloud-config\nhostname: a\n");
        assert_eq!(system.install.unwrap().ipxe_script, "#!ipxe\nexit\n");
        assert_eq!(keys_of(&file("key", &format!("{KEY}\n"))).unwrap(), [KEY]);

        let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        std::io::Write::write_all(&mut packed, b"#!/bin/sh\n").unwrap();
        std::fs::write(directory.path().join("data.gz"), packed.finish().unwrap()).unwrap();
        assert_eq!(read("--user-data", directory.path().join("data.gz").to_str().unwrap()).unwrap(), "#!/bin/sh\n");
        assert_eq!(keys_of(&file("item", &format!("  - {KEY}\n- \"{KEY}\"\n"))).unwrap(), [KEY]);

        let private = "-----BEGIN OPENSSH PRIVATE KEY-----\ns3cret\n";
        for given in [file("id", private), private.to_owned()] {
            let refusal = keys_of(&given).unwrap_err();
            assert!(refusal.contains("is a private key") && !refusal.contains("s3cret"), "{refusal}");
        }
    }

    #[test]
    fn a_new_instance_needs_a_whole_image() {
        let checksum = OsArgs { sha256: Some("2".repeat(64)), ..OsArgs::default() };
        let url = OsArgs { image: Some("http://b.example/os".into()), ..OsArgs::default() };
        assert!(checksum.check_complete().unwrap_err().to_string().contains("--sha256 needs --image"));
        assert!(url.check_complete().unwrap_err().to_string().contains("--image needs --sha256"));
        assert!(OsArgs { image: Some("debian".into()), ..OsArgs::default() }.check_complete().is_ok());
    }
}
