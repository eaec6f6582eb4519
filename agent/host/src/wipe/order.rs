//! Holds the site's policy for a wipe, which the controller sends with its order.

use anyhow::{Result, ensure};
use proto::hardware::{KnownLimit, WipeOrder};

use super::method::{Method, names};

const DEFAULT_STALL_SECS: u64 = 1800;
/// QEMU's drive claims to manage namespaces, but reports no capacity. It cannot delete one, so it can hide nothing.
const QEMU: &str = "QEMU NVMe Ctrl";

#[derive(Debug, Clone)]
pub(super) struct Order {
    /// Each entry names a method or a family of methods. An empty list accepts all methods.
    accepted: Vec<String>,
    /// A disk fails after so long without progress.
    pub(super) stall_secs: u64,
    /// If this is set, a drive whose TCG locking is turned on fails.
    pub(super) refuses_locking: bool,
    known_limits: Vec<KnownLimit>,
}

impl From<WipeOrder> for Order {
    fn from(WipeOrder { accepted_methods, stall_secs, refuses_locking, mut known_limits, .. }: WipeOrder) -> Self {
        let stall_secs = if stall_secs == 0 { DEFAULT_STALL_SECS } else { stall_secs.into() };
        known_limits.push(KnownLimit { model: QEMU.to_owned(), unanswered: true, usable_bytes: 0 });
        Self { accepted: accepted_methods, stall_secs, refuses_locking, known_limits }
    }
}

impl Order {
    /// Returns what the site accepts of a model, which is mostly nothing.
    pub(super) fn known_limit(&self, model: &str) -> KnownLimit {
        self.known_limits.iter().find(|limit| limit.model.eq_ignore_ascii_case(model)).cloned().unwrap_or_default()
    }

    /// Returns whether the site accepts a method, by its whole name or by the first words of its name.
    pub(super) fn accepts(&self, method: Method) -> bool {
        let name = method.to_string();
        let covers =
            |entry: &String| name.strip_prefix(entry).is_some_and(|rest| rest.is_empty() || rest.starts_with('-'));
        self.accepted.is_empty() || self.accepted.iter().any(covers)
    }

    /// Returns the `offered` methods that the site accepts, in their order. It fails if there is none.
    pub(super) fn choose(&self, offered: &[Method]) -> Result<Vec<Method>> {
        let chosen: Vec<Method> = offered.iter().copied().filter(|method| self.accepts(*method)).collect();
        ensure!(!chosen.is_empty(), "offers no method that the site accepts, only {}", names(offered));
        Ok(chosen)
    }

    /// Returns the timeout in seconds for a command that reports no progress. It allows the stall timeout, plus the
    /// time to erase `bytes` at the given speed.
    pub(super) fn limit_by_size(&self, bytes: u64, megabytes_per_sec: u64) -> u64 {
        self.stall_secs + bytes / (megabytes_per_sec * 1_000_000)
    }
}

#[cfg(test)]
mod tests {
    use super::{super::method::Sanitize, *};

    #[test]
    fn an_entry_names_a_method_or_its_family() {
        let accepts = |entry: &str, method| {
            Order::from(WipeOrder { accepted_methods: vec![entry.to_owned()], ..Default::default() }).accepts(method)
        };
        for (entry, is_accepted) in
            [("nvme", true), ("nvme-sanitize", true), ("nvme-sanitize-overwrite", true), ("nvme-san", false)]
        {
            assert_eq!(accepts(entry, Method::NvmeSanitize(Sanitize::Overwrite)), is_accepted, "{entry}");
        }
        assert!(!accepts("overwrite", Method::NvmeSanitize(Sanitize::Overwrite)) && !accepts("", Method::Overwrite));
        assert!(!accepts("ata-secure-erase-enhanced", Method::AtaSecureErase { enhanced: false }));
    }
}
