//! The serial numbers of a host's GPUs, as its BMC has shown them. A return to the maker needs them. Pure.

use std::collections::BTreeMap;

use bmc::sensors::Reading;
use serde::{Deserialize, Serialize};

use crate::records::{End, Repair, Stored, Times, TypedFinding};

/// No more GPUs of one host are remembered.
const MAX_GPUS: usize = 32;

/// The serial numbers, by the BMC's names of the GPUs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GpuSerials(BTreeMap<String, String>);

impl GpuSerials {
    /// The finding that stores them.
    pub const FINDING: TypedFinding<Self> = TypedFinding::declare(
        Stored::named("hardware_health.gpu_serials"),
        Repair::READ_AGAIN,
        Times::None,
        End::Machine,
    );

    /// Returns those that are known after a full pass. A GPU that no longer shows its serial keeps it, because that is the
    /// one to be returned.
    #[must_use]
    pub fn after(&self, reading: &Reading) -> Self {
        self.with_shown(&Vec::from_iter(reading.gpu_serials()))
    }

    /// `shown` has the name and the serial number of each GPU of a reading.
    fn with_shown(&self, shown: &[(&str, &str)]) -> Self {
        let mut serials = self.0.clone();
        for &(name, serial) in shown {
            // New firmware can rename the GPUs, and a repair can move them.
            serials.retain(|known_name, known| known != serial || shown.iter().any(|(name, _)| name == known_name));
            serials.insert(name.to_owned(), serial.to_owned());
        }
        // A BMC that renumbers the remaining GPUs frees another name than that of the lost one.
        let freed_names = Vec::from_iter(self.0.keys().filter(|name| !serials.contains_key(*name)));
        let lost = Vec::from_iter(self.0.values().filter(|known| serials.values().all(|serial| serial != *known)));
        for (name, serial) in freed_names.into_iter().zip(lost) {
            serials.insert(name.clone(), serial.clone());
        }
        Self(serials.into_iter().take(MAX_GPUS).collect())
    }

    /// Returns a text such as `GPU_0: 1654123456789` for each.
    #[must_use]
    pub fn into_lines(self) -> Vec<String> {
        self.0.into_iter().map(|(name, serial)| format!("{name}: {serial}")).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines_after(shown: &[(&str, &str)]) -> Vec<String> {
        let known = GpuSerials::default().with_shown(&[("GPU0", "A"), ("GPU1", "B"), ("GPU2", "C")]);
        known.with_shown(shown).into_lines()
    }

    #[test]
    fn a_lost_gpu_keeps_its_serial_even_if_the_others_are_renumbered() {
        assert_eq!(lines_after(&[("GPU1", "B"), ("GPU2", "C")]), ["GPU0: A", "GPU1: B", "GPU2: C"]);
        assert_eq!(lines_after(&[("GPU0", "B"), ("GPU1", "C")]), ["GPU0: B", "GPU1: C", "GPU2: A"]);
    }

    #[test]
    fn a_replaced_gpu_is_forgotten_and_a_renamed_one_is_listed_once() {
        assert_eq!(lines_after(&[("GPU0", "D"), ("GPU1", "B"), ("GPU2", "C")]), ["GPU0: D", "GPU1: B", "GPU2: C"]);
        assert_eq!(lines_after(&[("SXM1", "A"), ("SXM2", "B"), ("SXM3", "C")]), ["SXM1: A", "SXM2: B", "SXM3: C"]);
    }
}
