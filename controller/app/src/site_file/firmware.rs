//! Parses the firmware catalogue, which is a separate file.

use std::path::{Path, PathBuf};

use bmc::{Class, Url};

use super::{
    document::{Document, SiteFileError, directory, read_document, read_file},
    section::Section,
};
use crate::firmware::{Catalogue, Component, DpuFirmware, HostFirmware, Image, UpdateMethod};

/// Components of every host. An entry without one of them would skip it silently.
const EVERY_HOST: [&str; 2] = ["bmc", "uefi"];
/// Components of DPUs.
const OF_DPUS: [&str; 4] = ["bmc", "cec", "nic", "uefi"];
/// Those that the BMC of a DPU can update without a new image.
const UPDATED_ALONE: [&str; 2] = ["bmc", "cec"];
/// Instead of a version: accepts any.
const ANY: &str = "any";

impl Catalogue {
    /// Reads a catalogue.
    ///
    /// # Errors
    /// All errors.
    pub fn read(path: &Path) -> Result<Self, SiteFileError> {
        let document = read_file(path, Self::document)?;
        document.ambiguities.iter().for_each(|ambiguities| tracing::warn!("{ambiguities}"));
        Ok(document.content)
    }

    /// The ambiguous values of a catalogue that can be read. They are only warned of.
    pub fn ambiguities(path: &Path) -> Option<SiteFileError> {
        read_file(path, Self::document).ok()?.ambiguities
    }

    /// Parses a catalogue; `file` is its path, for errors and relative paths.
    ///
    /// # Errors
    /// All errors.
    pub fn parse(file: &str, text: &str) -> Result<Self, SiteFileError> {
        Self::document(file, text).map(|document| document.content)
    }

    fn document(file: &str, text: &str) -> Result<Document<Self>, SiteFileError> {
        read_document(file, text, "a catalogue of firmware is a mapping of `hosts` and `dpus`", |root, _| {
            root.only(&["directory", "uploads_at_once", "hosts", "dpus"]);
            let files = directory(file).join(root.value::<PathBuf>("directory").unwrap_or_default());
            let uploads_at_once = root.value("uploads_at_once").unwrap_or(Self::default().uploads_at_once);
            if uploads_at_once == 0 {
                root.fault("uploads_at_once", "0 would be none at all");
            }
            Self {
                file: Some(file.to_owned()),
                uploads_at_once,
                hosts: root.sections("hosts").iter().filter_map(|entry| host(entry, &files)).collect(),
                dpus: root.sections("dpus").iter().map(|entry| dpu(entry, &files)).collect(),
                refused_change: None,
            }
        })
    }
}

fn host(entry: &Section<'_>, files: &Path) -> Option<HostFirmware> {
    entry.only(&["vendor", "models", "components"]);
    let vendor: Class = entry.required("vendor")?;
    if vendor == Class::BlueField {
        entry.fault("vendor", "firmware of DPUs belongs in `dpus`");
    }
    let sections = entry.sections("components");
    let names: Vec<String> = sections.iter().filter_map(|section| section.required("component")).collect();
    for (place, name) in names.iter().enumerate() {
        if names[..place].contains(name) {
            entry.fault("components", format_args!("`{}` is there twice", name.escape_default()));
        }
    }
    for missing in EVERY_HOST.into_iter().filter(|known| !names.iter().any(|name| name == known)) {
        entry.fault("components", format_args!("nothing is said of `{missing}`: give its version, or `{ANY}`"));
    }
    let components = sections.iter().filter_map(|section| component(section, vendor, files)).collect();
    Some(HostFirmware { vendor, models: models(entry), components })
}

fn models(entry: &Section<'_>) -> Vec<String> {
    entry.not_empty("models", "name the models, or leave the key out for all");
    entry.list("models")
}

/// `None` if every version is accepted, or after an error, which is recorded.
fn component(section: &Section<'_>, vendor: Class, files: &Path) -> Option<Component> {
    section.only(&["component", "inventory", "version", "files", "method", "reset_before", "power_drains"]);
    let name: String = section.value("component")?;
    let version: String = section.required("version")?;
    if version == ANY {
        return None;
    }
    let inventory = section.value("inventory").or_else(|| bmc::inventory_of(vendor, &name).map(str::to_owned));
    if inventory.is_none() {
        let what =
            format!("is missing: BMCs of `{}` have no id for `{}` that is known", vendor.name(), name.escape_default());
        section.fault("inventory", what);
    }
    Some(Component {
        method: method(section, vendor, files)?,
        inventory: inventory?,
        version: bmc::plain_version(vendor, &version).to_owned(),
        reset_before: section.value("reset_before").unwrap_or_default(),
        power_drains: section.value("power_drains").unwrap_or_default(),
        name,
    })
}

fn method(section: &Section<'_>, vendor: Class, files: &Path) -> Option<UpdateMethod> {
    let images = section.sections("files");
    let named: Option<String> = section.value("method");
    let method = match named.as_deref() {
        None if images.is_empty() => {
            section.fault("files", "is missing: name files, or a `method`: script, scout or manual");
            return None;
        }
        None => {
            let images: Vec<_> = images.iter().map(|section| image(section, vendor, files)).collect();
            return images.into_iter().collect::<Option<_>>().map(UpdateMethod::Upload);
        }
        Some("script") => UpdateMethod::Script,
        Some("scout") => UpdateMethod::Scout,
        Some("manual") => UpdateMethod::Manual,
        Some(other) => {
            let what = format!("`{}`: expected script, scout or manual, or none and `files`", other.escape_default());
            section.fault("method", what);
            return None;
        }
    };
    if !images.is_empty() {
        section.fault("files", "they would not be used: `method` says who updates it");
    }
    Some(method)
}

fn image(section: &Section<'_>, vendor: Class, files: &Path) -> Option<Image> {
    section.only(&["name", "sha256", "url"]);
    let (name, url): (Option<PathBuf>, Option<String>) = (section.value("name"), section.value("url"));
    match (name, url) {
        (None, Some(url)) => {
            if section.value::<String>("sha256").is_some() {
                section.fault("sha256", "it would not be looked at: the BMC fetches the file itself");
            }
            match Url::parse(&url) {
                Ok(url) => Some(Image::Url(url.to_string())),
                Err(error) => {
                    section.fault("url", format_args!("`{}`: {error}", url.escape_default()));
                    None
                }
            }
        }
        (Some(_), None) if vendor == Class::Hpe => {
            section.fault("name", "iLOs are sent no files: give the `url` that they fetch it from");
            None
        }
        (Some(name), None) => {
            let sha256 = section.required::<String>("sha256")?.to_ascii_lowercase();
            if sha256.len() != 64 || !sha256.bytes().all(|digit| digit.is_ascii_hexdigit()) {
                section.fault("sha256", "expected the 64 hexadecimal digits that `sha256sum` prints");
                return None;
            }
            Some(Image::File { path: files.join(name), sha256 })
        }
        _ => {
            section.fault("name", "expected `name` and `sha256` of a file, or the `url` that the BMC fetches it from");
            None
        }
    }
}

fn dpu(entry: &Section<'_>, directory: &Path) -> DpuFirmware {
    entry.only(&["models", "versions", "files"]);
    let versions = entry.required_section("versions", "");
    let versions = versions.map(|versions| {
        versions.only(&OF_DPUS);
        OF_DPUS.into_iter().filter_map(|name| Some((name.to_owned(), versions.value(name)?))).collect()
    });
    let versions: Vec<(String, String)> = versions.unwrap_or_default();
    let mut files = Vec::new();
    if let Some(section) = entry.section("files") {
        section.only(&UPDATED_ALONE);
        for name in UPDATED_ALONE {
            let Some(file) = section.section(name) else { continue };
            if versions.iter().all(|(component, _)| component != name) {
                section.fault(name, "it would not be used: give its version in `versions`");
            }
            files.extend(image(&file, Class::BlueField, directory).map(|image| (name.to_owned(), image)));
        }
    }
    DpuFirmware { models: models(entry), versions, files }
}
