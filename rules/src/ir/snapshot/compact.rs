//! Snapshots as they are stored for replay: without default values.

use serde::{Serialize, Serializer, ser::SerializeMap as _};

use super::{Dpu, Snapshot};

pub(super) fn is_default<T: Default + PartialEq>(value: &&T) -> bool {
    **value == T::default()
}

impl Snapshot {
    /// Its serde form without default values. It deserialises to the same snapshot and has a tenth of the size.
    #[must_use]
    pub fn compact(&self) -> impl Serialize {
        CompactSnapshot(self)
    }
}

struct CompactSnapshot<'a>(&'a Snapshot);

impl Serialize for CompactSnapshot<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        // With a pattern, so that no new field is forgotten.
        macro_rules! write_fields {
            ($($field:ident => $form:expr,)+) => {
                let Snapshot { $($field),+ } = self.0;
                $(if !is_default(&$field) {
                    map.serialize_entry(stringify!($field), &$form)?;
                })+
            };
        }
        write_fields! {
            id => id,
            now => now,
            state => state.compact(),
            host => host.compact(),
            bmc => bmc.compact(),
            dpus => dpus.iter().map(Dpu::compact).collect::<Vec<_>>(),
            instance => instance.compact(),
            tenancy => tenancy.compact(),
            requests => requests.compact(),
            failure => failure.compact(),
            validation => validation.compact(),
            attestation => attestation.compact(),
            firmware => firmware.compact(),
            decommission => decommission.compact(),
            credentials => credentials.compact(),
            hardware => hardware.compact(),
            sensors => sensors.compact(),
            updates => updates.compact(),
            infiniband => infiniband.compact(),
            health => health,
            site => site.compact(),
        }
        map.end()
    }
}
