//! `sitectl image` and `sitectl ssh-key`: what requests for servers name.

use proto::tenants::{Image, NamedRef, SshKey, TenantRef};

use crate::{
    arguments::OfTenant,
    connect::{Controller, heeded},
    failure::Failure,
    instance::{Sum, checksum, disk, keys_of, read_image_ca},
    output::{Format, table},
};

#[derive(clap::Subcommand)]
pub(crate) enum ImageCommand {
    /// Stores an image under a name; an operator's without --tenant is for all tenants
    Put {
        /// Its name
        name: String,
        /// Disk image (raw or qcow2, also compressed with xz, gzip or zstd)
        #[arg(long)]
        url: String,
        /// SHA-256 of its file: hex digits, a line of `sha256sum`, or a file of such lines
        #[arg(long, value_name = "HEX|FILE", required_unless_present = "sha512", conflicts_with = "sha512")]
        sha256: Option<String>,
        /// SHA-512 of its file, in the same forms
        #[arg(long, value_name = "HEX|FILE")]
        sha512: Option<String>,
        /// Certificate (PEM) of a private CA that the image's server has
        #[arg(long, value_name = "FILE")]
        image_ca: Option<String>,
        /// Disk for the system: `serial=…`, `model=…`, `size=480GB`, or `any`
        #[arg(long, value_name = "KEY=VALUE", value_parser = disk)]
        disk: Option<String>,
        #[command(flatten)]
        of: OfTenant,
    },
    /// Lists images
    List(OfTenant),
    /// Deletes the name of an image; servers keep their systems
    Delete {
        /// Its name
        name: String,
        #[command(flatten)]
        of: OfTenant,
    },
}

#[derive(clap::Subcommand)]
pub(crate) enum KeyCommand {
    /// Stores a public key under a name
    Put {
        /// Its name
        name: String,
        /// File with one public key
        file: String,
        #[command(flatten)]
        of: OfTenant,
    },
    /// Lists public keys
    List(OfTenant),
    /// Deletes the name of a key; servers that have the key keep it
    Delete {
        /// Its name
        name: String,
        #[command(flatten)]
        of: OfTenant,
    },
}

pub(crate) async fn image(
    command: ImageCommand,
    mut controller: Controller,
    format: Format,
) -> Result<String, Failure> {
    let (failure, site) = (controller.failure(), &mut controller.site);
    match command {
        ImageCommand::Put { name, url, sha256, sha512, image_ca, disk, of } => {
            let sum = |sum, given: Option<String>| {
                given
                    .map(|given| checksum(sum, &given, &url))
                    .transpose()
                    .map(Option::unwrap_or_default)
                    .map_err(Failure::Usage)
            };
            let (sha256, sha512) = (sum(Sum::Sha256, sha256)?, sum(Sum::Sha512, sha512)?);
            let ca_pem =
                image_ca.as_deref().map(read_image_ca).transpose().map_err(Failure::Usage)?.unwrap_or_default();
            let wanted = Image { name, tenant: of.tenant, url, sha256, sha512, ca_pem, disk: disk.unwrap_or_default() };
            let has_options = |image: &Image| !image.ca_pem.is_empty() || !image.disk.is_empty();
            let image = heeded(site.put_image(wanted.clone()).await.map_err(failure)?);
            if has_options(&wanted) && !has_options(&image) {
                return Err(Failure::Refused(
                    "the controller is too old for --image-ca and --disk, and has stored the image without them"
                        .to_owned(),
                ));
            }
            format.answer(&image, |image| images(std::slice::from_ref(image)))
        }
        ImageCommand::List(OfTenant { tenant }) => {
            let all = site.list_images(TenantRef { tenant, ..Default::default() }).await.map_err(failure)?;
            format.answer(all.get_ref(), |all| images(&all.images))
        }
        ImageCommand::Delete { name, of } => {
            site.delete_image(NamedRef { name: name.clone(), tenant: of.tenant }).await.map_err(failure)?;
            format.answer(&serde_json::json!({}), |_| format!("{name} is deleted"))
        }
    }
}

pub(crate) async fn key(command: KeyCommand, mut controller: Controller, format: Format) -> Result<String, Failure> {
    let (failure, site) = (controller.failure(), &mut controller.site);
    match command {
        KeyCommand::Put { name, file, of } => {
            let several =
                |all: Vec<_>| Failure::Usage(format!("the file has {} keys: give each a name of its own", all.len()));
            let [public_key] = keys_of(&file).map_err(Failure::Usage)?.try_into().map_err(several)?;
            let key = site.put_ssh_key(SshKey { name, tenant: of.tenant, public_key }).await.map_err(failure)?;
            format.answer(key.get_ref(), |key| keys(std::slice::from_ref(key)))
        }
        KeyCommand::List(OfTenant { tenant }) => {
            let all = site.list_ssh_keys(TenantRef { tenant, ..Default::default() }).await.map_err(failure)?;
            format.answer(all.get_ref(), |all| keys(&all.ssh_keys))
        }
        KeyCommand::Delete { name, of } => {
            site.delete_ssh_key(NamedRef { name: name.clone(), tenant: of.tenant }).await.map_err(failure)?;
            format.answer(&serde_json::json!({}), |_| format!("{name} is deleted"))
        }
    }
}

fn images(images: &[Image]) -> String {
    let row = |one: &Image| {
        [one.name.as_str(), if one.tenant.is_empty() { "(all)" } else { &one.tenant }, &one.url].map(str::to_owned)
    };
    table(["IMAGE", "TENANT", "URL"], images.iter().map(row).collect(), "no images")
}

fn keys(keys: &[SshKey]) -> String {
    let row = |one: &SshKey| [&one.name, &one.tenant, &one.public_key].map(Clone::clone);
    table(["KEY", "TENANT", "PUBLIC KEY"], keys.iter().map(row).collect(), "no keys")
}
