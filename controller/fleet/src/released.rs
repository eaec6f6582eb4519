//! Items that exist only because a release has offered them. The product calls none, and each names its successor.
//!
//! Neither a host's record nor the cache knows the active pack, so the items on updates cannot ask for its purposes.

use rules::Purposes;
use serde::{Serialize, de::DeserializeOwned};

use crate::{
    boot::{BootRecord, OFFERED, RUNNING},
    cache::{SiteCache, SiteStats},
    network::SiteNetwork,
    records::{End, FindingId, HostRecord, Repair, Stored, Times, TypedFinding},
};

impl HostRecord {
    /// Returns true if the host is in a state of an update, under a pack that declares no purposes.
    #[deprecated(note = "it ignores the pack's purposes: use `Purposes::is_update`")]
    pub fn is_in_update_state(&self) -> bool {
        Purposes::default().is_update(self.life.state.as_str())
    }

    /// Calls [`Self::holds_update_slot_with`] for a pack that declares no purposes.
    #[deprecated(note = "it ignores the pack's purposes: use `holds_update_slot_with`")]
    pub fn holds_update_slot(&self) -> bool {
        self.holds_update_slot_with(&Purposes::default())
    }
}

impl SiteCache {
    /// Calls [`Self::hosts_updating_in`] for a pack that declares no purposes.
    #[deprecated(note = "it ignores the pack's purposes: use `hosts_updating_in`")]
    pub fn hosts_updating(&self) -> u64 {
        self.hosts_updating_in(&|state| Purposes::default().is_update(state))
    }
}

impl SiteStats {
    /// Keeps the released field `updating` up to date.
    #[allow(deprecated, reason = "a released field stays")]
    pub(crate) fn count_updating(&mut self, record: &HostRecord, sign: i64) {
        self.updating = self.updating.saturating_add_signed(sign * i64::from(record.holds_update_slot()));
    }
}

impl SiteNetwork {
    /// Each value that cannot work, as `field: cause`, with the field as it is named within `network`.
    #[must_use]
    #[deprecated(note = "use `invalid_values` and `claims().overlaps()`")]
    pub fn unworkable_values(&self) -> Vec<String> {
        let mut faults = self.invalid_values();
        faults.extend(self.claims().overlaps().iter().map(ToString::to_string));
        faults
    }
}

impl<T: Serialize + DeserializeOwned> TypedFinding<T> {
    /// The key with this name, which nothing else may have. Its value is stored as JSON text.
    #[deprecated(note = "use `declare` with `Stored::named`")]
    #[must_use]
    pub const fn named(name: &'static str) -> Self {
        Self::declare(Stored::named(name), Repair::FIND_AGAIN, Times::None, End::Machine)
    }

    /// Returns the key of a finding whose value is a string that contains JSON.
    #[deprecated(note = "use `declare` with `Stored::text`")]
    #[must_use]
    pub const fn text(id: FindingId) -> Self {
        Self::declare(Stored::text(id), Repair::FIND_AGAIN, Times::None, End::Machine)
    }

    /// Returns the key of a finding whose value is plain JSON.
    #[deprecated(note = "use `declare` with `Stored::plain`")]
    #[must_use]
    pub const fn plain(id: FindingId) -> Self {
        Self::declare(Stored::plain(id), Repair::FIND_AGAIN, Times::None, End::Machine)
    }
}

impl BootRecord<'_> {
    /// The findings that end with a tenant, who may have found the identity in the host's memory.
    #[deprecated(note = "these findings are declared with `End::Instance`")]
    pub const UNTIL_RELEASE: [FindingId; 4] =
        [FindingId::BOOT_TOKEN, FindingId::IMAGE_CERTIFICATE, OFFERED.id(), RUNNING.id()];
}
