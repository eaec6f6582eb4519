//! The table `[wipe]` of the configuration.

use proto::hardware::{self, WipeOrder};
use serde::Deserialize;

use crate::hardware::is_smaller;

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
    /// What the site accepts of some models of drives.
    pub known_limits: Vec<KnownLimit>,
}

/// What the site accepts of one model of drives.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct KnownLimit {
    /// The model, as `sitectl host show` lists it.
    pub model: String,
    /// Its drives may leave a question about hidden capacity or locking without an answer.
    #[serde(default)]
    pub unanswered: bool,
    /// A drive counts as whole if its host can address so many GB.
    pub usable_gb: Option<u32>,
}

impl KnownLimit {
    /// Returns 0 if all of a drive's capacity has to be usable.
    fn usable_bytes(&self) -> u64 {
        u64::from(self.usable_gb.unwrap_or(0)) * 1_000_000_000
    }

    fn order(&self) -> hardware::KnownLimit {
        hardware::KnownLimit {
            model: self.model.trim().to_owned(),
            unanswered: self.unanswered,
            usable_bytes: self.usable_bytes(),
        }
    }

    fn is_of(&self, model: &str) -> bool {
        self.model.trim().eq_ignore_ascii_case(model.trim())
    }
}

impl Default for WipeSettings {
    fn default() -> Self {
        Self {
            accepted_methods: None,
            stall_secs: 1_800.0,
            refuse_locking: false,
            clear_tpm: false,
            known_limits: Vec::new(),
        }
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
            known_limits: self.known_limits.iter().map(KnownLimit::order).collect(),
        }
    }

    /// Returns true if the site accepts that a disk of this model has only this size.
    #[must_use]
    pub fn accepts_size(&self, model: &str, bytes: u64) -> bool {
        let limit = self.known_limits.iter().find(|limit| limit.is_of(model) && limit.usable_bytes() > 0);
        limit.is_some_and(|limit| !is_smaller(bytes, limit.usable_bytes()))
    }

    /// The first setting with which no disk could be wiped as it is meant.
    pub(super) fn fault(&self) -> Option<String> {
        if !(10.0..=86_400.0).contains(&self.stall_secs) {
            return Some(format!("wipe.stall_secs: {} is not within 10 and 86400", self.stall_secs));
        }
        for (index, limit) in self.known_limits.iter().enumerate() {
            let model = limit.model.escape_debug();
            if limit.model.trim().is_empty() {
                return Some("wipe.known_limits: a `model` is empty".to_owned());
            }
            if !limit.unanswered && limit.usable_bytes() == 0 {
                return Some(format!("wipe.known_limits: `{model}` needs `unanswered = true` or `usable_gb`"));
            }
            if self.known_limits.iter().take(index).any(|earlier| earlier.is_of(&limit.model)) {
                return Some(format!("wipe.known_limits: `{model}` is listed twice"));
            }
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
            ("known_limits = [{model = ' ', unanswered = true}]", "is empty"),
            ("known_limits = [{model = 'M', usable_gb = 0}]", "needs `unanswered = true`"),
            ("known_limits = [{model = 'M', usable_gb = 1}, {model = 'm ', unanswered = true}]", "listed twice"),
        ] {
            let error = Config::parse("c", &format!("[wipe]\n{line}")).unwrap_err().to_string();
            assert!(error.contains(fault), "{error}");
        }
    }
}
