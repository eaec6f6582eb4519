//! Names what the catalogue wants of a component, so that another file of the same version is another update. Pure.

use fleet::hardware::FirmwareTarget;
use sha2::{Digest as _, Sha256};

use super::catalogue::{Component, Image};

const MAX_TEXT_LENGTH: usize = 80;
const DIGEST_LENGTH: usize = 12;

/// Cuts a name or a version to the one short line that is stored.
pub(crate) fn short(text: &str) -> String {
    types::first_chars(&types::one_line(text.trim()), MAX_TEXT_LENGTH)
}

/// Returns the target of a host's component.
pub(crate) fn of_host(component: &Component) -> FirmwareTarget {
    target(&component.name, &component.version, component.images())
}

/// Returns the target of a DPU's component.
pub(crate) fn of_dpu(component: &str, version: &str, image: Option<&Image>) -> FirmwareTarget {
    let mut target = target(component, version, image.map(std::slice::from_ref).unwrap_or_default());
    target.of_dpu = true;
    target
}

fn target(component: &str, version: &str, images: &[Image]) -> FirmwareTarget {
    let mut target = FirmwareTarget::default();
    target.component = short(component);
    target.version = short(version);
    if !images.is_empty() {
        let contents: Vec<&str> = images.iter().map(content).collect();
        target.file = data_encoding::HEXLOWER.encode(&Sha256::digest(contents.join("\n")));
        target.file.truncate(DIGEST_LENGTH);
    }
    target
}

/// A file counts by its checksum, so it stays the same under another name. Of a download, only the URL is known.
fn content(image: &Image) -> &str {
    match image {
        Image::File { sha256, .. } => sha256,
        Image::Url(url) => url,
    }
}
