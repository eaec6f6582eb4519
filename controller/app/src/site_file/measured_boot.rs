//! The `attestation` part of the site file.

use std::path::Path;

use fleet::Labels;
use types::measured_boot::{Bundle, BundleState, Digest, Policy};

use super::section::Section;

/// Each evaluation of a host looks through them.
const MAX_BUNDLES: usize = 1_000;
const MAX_CA_FILE_BYTES: u64 = 4 << 20;

/// Reads `attestation`, which turns measuring on even if it is empty. Its files are relative to `directory`.
pub(super) fn read(root: &Section<'_>, directory: &Path) -> Option<Policy> {
    let mut policy = Policy::default();
    let Some(section) = root.section("attestation") else {
        return root.keys().any(|key| key == "attestation").then_some(policy);
    };
    section.only(&["bundles", "cas"]);
    for entry in section.sections("bundles") {
        let Some(bundle) = bundle(&entry) else { continue };
        if policy.bundles.iter().take(MAX_BUNDLES).any(|other| other.name == bundle.name) {
            entry.fault("name", format_args!("`{}` is the name of another bundle, too", bundle.name.escape_default()));
        }
        policy.bundles.push(bundle);
    }
    if policy.bundles.len() > MAX_BUNDLES {
        section.fault("bundles", format_args!("{} bundles are more than {MAX_BUNDLES}", policy.bundles.len()));
    }
    section.not_empty("cas", "name a file, or leave the key out to take every TPM");
    for file in section.one_or_more("cas") {
        let read = types::read_pem(&directory.join(&file), MAX_CA_FILE_BYTES).map_err(|error| error.to_string());
        match read.and_then(|bytes| attestation::read_cas(&bytes).map_err(|error| error.to_string())) {
            Ok(cas) => policy.cas.extend(cas),
            Err(error) => section.fault("cas", format_args!("`{}`: {error}", file.escape_default())),
        }
    }
    policy.cas_digest = (!policy.cas.is_empty()).then(|| attestation::sha256(&policy.cas.concat()));
    Some(policy)
}

fn bundle(section: &Section<'_>) -> Option<Bundle> {
    section.only(&["name", "state", "pcr0", "programs"]);
    let (name, pcr0) = (section.required::<String>("name"), section.required::<Digest>("pcr0"));
    if let Some(Err(error)) = name.as_deref().map(Labels::check_word) {
        section.fault("name", error);
    }
    let state = section.value("state").unwrap_or(BundleState::Active);
    let programs = section.list("programs").into_iter().collect();
    Some(Bundle { name: name?, state, pcr0: pcr0?, programs })
}
