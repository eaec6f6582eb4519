//! The table `[wipe]` of the configuration.

use proto::hardware::WipeOrder;
use serde::Deserialize;

/// The methods of this release's discovery image.
const METHODS: [&str; 14] = [
    "nvme-sanitize-crypto",
    "nvme-sanitize-block",
    "nvme-sanitize-overwrite",
    "nvme-format-crypto",
    "nvme-format-user-data",
    "ata-sanitize-crypto",
    "ata-sanitize-block",
    "ata-sanitize-overwrite",
    "ata-secure-erase-enhanced",
    "ata-secure-erase",
    "scsi-sanitize-crypto",
    "scsi-sanitize-block",
    "scsi-sanitize-overwrite",
    "overwrite",
];

/// What the site asks of the wiping of disks.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct WipeSettings {
    /// The methods that are enough, or their first words, such as `nvme-sanitize`. All are if absent.
    pub accepted_methods: Option<Vec<String>>,
    /// How long the wipe of a disk may make no progress before it fails, in seconds.
    #[serde(deserialize_with = "types::Seconds::number")]
    pub stall_secs: f64,
    /// Fails a drive whose TCG Opal locking is turned on, although it is unlocked now: it can lock under the next tenant.
    pub refuse_locking: bool,
    /// Has the discovery image clear the TPM after each wipe, with the keys that a tenant has left in it.
    pub clear_tpm: bool,
}

impl Default for WipeSettings {
    fn default() -> Self {
        Self { accepted_methods: None, stall_secs: 1_800.0, refuse_locking: false, clear_tpm: false }
    }
}

fn covers(entry: &str, method: &str) -> bool {
    method.strip_prefix(entry).is_some_and(|rest| rest.is_empty() || rest.starts_with('-'))
}

impl WipeSettings {
    /// Whether a method is enough.
    #[must_use]
    pub fn accepts(&self, method: &str) -> bool {
        self.accepted_methods.as_ref().is_none_or(|entries| entries.iter().any(|entry| covers(entry, method)))
    }

    /// As a discovery image gets them.
    #[must_use]
    pub fn order(&self) -> WipeOrder {
        let stall = std::time::Duration::try_from_secs_f64(self.stall_secs).unwrap_or_default();
        WipeOrder {
            accepted_methods: self.accepted_methods.clone().unwrap_or_default(),
            stall_secs: stall.as_secs().try_into().unwrap_or(u32::MAX),
            refuses_locking: self.refuse_locking,
            clears_tpm: self.clear_tpm,
        }
    }

    /// The first setting with which no disk could be wiped as it is meant.
    pub(super) fn fault(&self) -> Option<String> {
        if !(10.0..=86_400.0).contains(&self.stall_secs) {
            return Some(format!("wipe.stall_secs: {} is not within 10 and 86400", self.stall_secs));
        }
        let entries = self.accepted_methods.as_ref()?;
        if entries.is_empty() {
            return Some("wipe.accepted_methods: is empty; leave it out to accept all".to_owned());
        }
        let unknown = entries.iter().find(|entry| !METHODS.iter().any(|method| covers(entry, method)))?;
        Some(format!("wipe.accepted_methods: `{}` is none of {}", unknown.escape_debug(), METHODS.join(", ")))
    }
}

#[cfg(test)]
mod tests {
    use crate::Config;

    #[test]
    fn a_method_is_accepted_by_its_name_or_its_first_words() {
        let wipe =
            Config::parse("c", "[wipe]\naccepted_methods = ['nvme-sanitize', 'ata-sanitize-crypto']").unwrap().wipe;
        let methods = ["nvme-sanitize-overwrite", "ata-sanitize-crypto", "ata-sanitize-block", "overwrite", ""];
        assert_eq!(methods.map(|method| wipe.accepts(method)), [true, true, false, false, false]);
        assert!(Config::default().wipe.accepts("of-another-image"));
        for (line, fault) in [
            ("accepted_methods = ['nvme-sanitise']", "`nvme-sanitise` is none of"),
            ("accepted_methods = ['nvme-san']", "is none of"),
            ("accepted_methods = []", "is empty"),
            ("stall_secs = 0", "is not within"),
        ] {
            let error = Config::parse("c", &format!("[wipe]\n{line}")).unwrap_err().to_string();
            assert!(error.contains(fault), "{error}");
        }
    }
}
