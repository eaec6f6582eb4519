//! The target: the files that the DPU should run, with digests that are cheap to compare. `apply` plans and applies it.

use crate::{
    render::{Detour, Dhcp, Duties, RenderedFiles},
    state::{Digest, Marker, Versions},
};

/// The files that the DPU should run, with digests to compare them with the running ones.
#[derive(Clone)]
pub(crate) struct Target {
    pub(crate) files: RenderedFiles,
    pub(crate) nvue: Digest,
    /// Stands for its NVUE text without public addresses, unless `nvue` does.
    pub(crate) private_nvue: Option<Digest>,
    pub(crate) dhcp: Option<Digest>,
    /// None: isolated.
    pub(crate) versions: Option<Versions>,
    pub(crate) duties: Duties,
    /// Digest of what the sessions with the site depend on.
    pub(crate) underlay: Option<Digest>,
    /// How its NVUE text differs from the rendered one.
    pub(crate) detours: Vec<Detour>,
    /// Its templates lose these ways, which the configuration permits.
    pub(crate) lost_ways: Vec<String>,
}

impl Target {
    /// Whether it isolates or quarantines the host.
    pub(crate) fn cuts_off_host(&self) -> bool {
        self.versions.is_none() || self.duties.quarantine
    }

    /// Returns true if its files differ from the marker's in public addresses, and in nothing else.
    pub(crate) fn changes_only_public_addresses(&self, marker: &Marker) -> bool {
        let former = marker.private_nvue.as_ref().unwrap_or(&marker.nvue);
        self.nvue != marker.nvue && self.private_nvue() == former && self.dhcp == marker.dhcp
    }

    /// Returns true if it has the same version of the same instance's network as `versions`.
    pub(super) fn has_instance_of(&self, versions: &Versions) -> bool {
        let is_same = |own: &Versions| {
            own.instance_id == versions.instance_id && own.instance_network == versions.instance_network
        };
        self.versions.as_ref().is_some_and(is_same)
    }

    fn private_nvue(&self) -> &Digest {
        self.private_nvue.as_ref().unwrap_or(&self.nvue)
    }

    /// The same in the next form to try after NVUE's refusal, if there is one. Detours that it names come first.
    pub(crate) fn after_refusal(&self, refusal: &str) -> Option<Self> {
        let mut left = Detour::all(self.cuts_off_host()).to_vec();
        if left.iter().any(|detour| detour.is_named_in(refusal)) {
            left.retain(|detour| detour.is_named_in(refusal));
        }
        left.retain(|detour| !self.detours.contains(detour));
        let (detour, nvue) = left.into_iter().find_map(|detour| Some((detour, detour.take(&self.files.nvue)?)))?;
        let detours = self.detours.iter().copied().chain([detour]).collect();
        let (digest, files) = (Digest::of(&[nvue.as_bytes()]), RenderedFiles { nvue, ..self.files.clone() });
        let private_nvue = Some(Digest::of(&[self.private_nvue().as_str().as_bytes(), &[detour as u8]]));
        Some(Self { files, nvue: digest, private_nvue, detours, ..self.clone() })
    }

    /// What a failed trial is remembered by. The controller has it tried again by giving it a new version.
    pub(crate) fn change(&self) -> Digest {
        let versions = format!("{:?}", self.versions);
        Digest::of(&[self.nvue.as_str().as_bytes(), versions.as_bytes()])
    }
}

impl From<RenderedFiles> for Target {
    fn from(files: RenderedFiles) -> Self {
        let serves = matches!(files.dhcp, Dhcp::Serve(_));
        let dhcp = files.dhcp.files().map(|dhcp| {
            let beside = dhcp.beside.iter().map(|file| (file.name, file.text.as_str()));
            dhcp_digest(serves, &dhcp.config, beside)
        });
        let nvue = Digest::of(&[files.nvue.as_bytes()]);
        let versions = files.acknowledge.as_ref().map(Versions::from);
        Self {
            files,
            nvue,
            dhcp,
            versions,
            duties: Duties::default(),
            underlay: None,
            private_nvue: None,
            detours: Vec::new(),
            lost_ways: Vec::new(),
        }
    }
}

/// Digest of the DHCP server's mode and of its files with their names.
pub(crate) fn dhcp_digest<'t>(
    serves: bool,
    config: &'t str,
    beside: impl Iterator<Item = (&'t str, &'t str)>,
) -> Digest {
    let kind = if serves { "serve" } else { "stop" };
    let beside = beside.flat_map(|(name, text)| [name.as_bytes(), text.as_bytes()]);
    let parts: Vec<&[u8]> = [kind.as_bytes(), config.as_bytes()].into_iter().chain(beside).collect();
    Digest::of(&parts)
}
