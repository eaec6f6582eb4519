//! Reads the site file, which describes a site's networks and hosts, and the firmware catalogue. Both are YAML. All
//! errors are reported with their lines, and a file with an error is not used at all.

mod firmware;
mod host_spec;
mod hosts;
mod intercept;
mod network;
mod new_addresses;
mod section;
mod services;
mod single;
mod written;

use std::{fmt, path::Path};

use fleet::network::SiteNetwork;
use marked_yaml::LoaderOptions;
use proto::site::HostSpec;
use rules::StatePath;
use types::{MAX_LEVELS, nesting};

use self::section::{Faults, Section};

pub use host_spec::{SpecFault, check_hosts};
pub use new_addresses::check_new_addresses;

/// Content of a site file.
#[derive(Debug, Clone, PartialEq)]
pub struct SiteFile {
    /// Network settings.
    pub network: Option<SiteNetwork>,
    /// Hosts, checked.
    pub hosts: Vec<HostSpec>,
}

/// Maximum size of a site file in bytes.
const MAX_BYTES: u64 = 64 << 20;

/// Errors of a site file or firmware catalogue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SiteFileError {
    file: String,
    /// Line (0 if there is none) and error, sorted by line.
    faults: Vec<(usize, String)>,
}

impl SiteFile {
    /// Reads a site file.
    ///
    /// # Errors
    /// All errors.
    pub fn read(path: impl AsRef<Path>) -> Result<Self, SiteFileError> {
        let file = path.as_ref().display().to_string();
        match types::read_text(path.as_ref(), MAX_BYTES) {
            Ok(text) => Self::parse(&file, &text),
            Err(error) => Err(SiteFileError { file, faults: vec![(0, format!("cannot be read: {error}"))] }),
        }
    }

    /// Settings that are valid, but leave open what should be closed, or the reverse.
    pub fn warnings(&self) -> Vec<String> {
        self.network.as_ref().map(|network| network.wall_warnings(&self.hosts)).unwrap_or_default()
    }

    /// Reads the text of a site file; `file` is its name in errors.
    ///
    /// # Errors
    /// All errors.
    pub fn parse(file: &str, text: &str) -> Result<Self, SiteFileError> {
        read_document(file, text, "a site file is a mapping of `network` and `hosts`", |root, faults| {
            root.only(&["network", "hosts", "bmc"]);
            let network = root.section("network").and_then(|section| network::read(&section));
            let specs = hosts::read(root, directory(file));
            if let Err(wrong) = check_hosts(&specs, &StatePath::default()) {
                for mut fault in wrong {
                    if let Some(other) = &mut fault.other {
                        *other = format!("{other} (line {})", faults.line_of(other));
                    }
                    faults.add_at_field(&fault.field, fault.to_string());
                }
            }
            Self { network, hosts: specs }
        })
    }
}

/// Directory to which paths in a file are relative.
fn directory(file: &str) -> &Path {
    Path::new(file).parent().unwrap_or(Path::new(""))
}

/// Parses a YAML mapping; `shape` describes it in errors. `read` reads it and records errors.
fn read_document<T>(
    file: &str,
    text: &str,
    shape: &str,
    read: impl FnOnce(&Section<'_>, &Faults) -> T,
) -> Result<T, SiteFileError> {
    let refuse = |faults| SiteFileError { file: file.to_owned(), faults };
    if nesting(text) > MAX_LEVELS {
        return Err(refuse(vec![(0, format!("is nested deeper than {MAX_LEVELS} levels"))]));
    }
    let options = LoaderOptions::default().error_on_duplicate_keys(true);
    let node = marked_yaml::parse_yaml_with_options(0, text, options)
        .map_err(|error| refuse(vec![section::load_fault(&error, shape)]))?;
    let faults = Faults::of(node);
    let Some(root) = faults.document.as_mapping() else { return Err(refuse(vec![(1, shape.to_owned())])) };
    let read = read(&Section::new(root, String::new(), &faults), &faults);
    let mut faults = faults.take();
    faults.sort();
    faults.dedup();
    if faults.is_empty() { Ok(read) } else { Err(refuse(faults)) }
}

impl fmt::Display for SiteFileError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (place, (line, fault)) in self.faults.iter().enumerate() {
            if place > 0 {
                writeln!(f)?;
            }
            if *line == 0 { write!(f, "{}: {fault}", self.file)? } else { write!(f, "{}:{line}: {fault}", self.file)? }
        }
        Ok(())
    }
}

impl std::error::Error for SiteFileError {}
