//! The site's firmware catalogue, parsed by [`crate::site_file`]. Pure.

use std::path::PathBuf;

use bmc::Class;

/// Firmware versions that machines should have, and how they are installed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Catalogue {
    /// Path of its file; none if the site has no catalogue for hosts.
    pub file: Option<String>,
    /// Maximum number of concurrent uploads to BMCs.
    pub uploads_at_once: usize,
    /// Entries for hosts; the first one that matches a host applies.
    pub hosts: Vec<HostFirmware>,
    /// Entries for DPUs, likewise.
    pub dpus: Vec<DpuFirmware>,
    /// Why a later change of its file is not active.
    pub refused_change: Option<String>,
}

/// Firmware of a vendor's hosts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostFirmware {
    /// Class of the BMCs that the entry is for.
    pub vendor: Class,
    /// Models as the BMCs report them; empty for all.
    pub models: Vec<String>,
    /// Components in the order in which they are updated.
    pub components: Vec<Component>,
}

/// Firmware of one component of a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Component {
    /// `bmc`, `uefi`, or another name that the operator chose.
    pub name: String,
    /// Pattern of the component's ids in the BMC's firmware inventory; `*` stands for any text.
    pub inventory: String,
    /// The minimum version.
    pub version: String,
    /// Whether host and BMC are restarted before the update.
    pub reset_before: bool,
    /// Number of power drains that activate the new firmware.
    pub power_drains: u32,
    /// How it is updated.
    pub method: UpdateMethod,
}

impl Component {
    /// The images that its BMC installs.
    pub(super) fn images(&self) -> &[Image] {
        match &self.method {
            UpdateMethod::Upload(images) => images,
            UpdateMethod::Script | UpdateMethod::Scout | UpdateMethod::Manual => &[],
        }
    }
}

/// How a component is updated.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum UpdateMethod {
    /// The BMC installs these images, one after the other.
    Upload(Vec<Image>),
    /// A script of the site updates it.
    Script,
    /// The discovery image updates it.
    Scout,
    /// A person updates it.
    Manual,
}

/// A firmware image.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Image {
    /// A file that the controller uploads.
    File {
        /// The image on the controller's disk.
        path: PathBuf,
        /// Its SHA-256 in lowercase hexadecimal.
        sha256: String,
    },
    /// A URL that the BMC downloads it from.
    Url(String),
}

/// Firmware of DPUs. Components without a file get theirs with the image of the DPU.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DpuFirmware {
    /// Models as the BMCs report them; empty for all.
    pub models: Vec<String>,
    /// Exact versions by component: `bmc`, `cec`, `nic` or `uefi`.
    pub versions: Vec<(String, String)>,
    /// What installs these versions, by component.
    pub files: Vec<(String, Image)>,
}

impl DpuFirmware {
    /// What installs the version of a component.
    pub fn file(&self, component: &str) -> Option<&Image> {
        self.files.iter().find(|(name, _)| name == component).map(|(_, image)| image)
    }
}

impl Default for Catalogue {
    fn default() -> Self {
        Self { file: None, uploads_at_once: 4, hosts: Vec::new(), dpus: Vec::new(), refused_change: None }
    }
}

fn covers(models: &[String], model: &str) -> bool {
    models.is_empty() || models.iter().any(|known| known == model)
}

impl Catalogue {
    /// Adds a version for the BMCs of all DPUs that have no entry.
    #[must_use]
    pub fn with_dpu_bmc(mut self, version: Option<&str>) -> Self {
        let versions = version.map(|version| vec![("bmc".to_owned(), version.to_owned())]);
        self.dpus.extend(versions.map(|versions| DpuFirmware { models: Vec::new(), versions, files: Vec::new() }));
        self
    }

    /// The entry for a host.
    pub fn host(&self, vendor: Class, model: &str) -> Option<&HostFirmware> {
        self.hosts.iter().find(|entry| entry.vendor == vendor && covers(&entry.models, model))
    }

    /// The entry for a DPU.
    pub fn dpu(&self, model: &str) -> Option<&DpuFirmware> {
        self.dpus.iter().find(|entry| covers(&entry.models, model))
    }
}
