//! The MTU and the rate of tenants' partitions, as people, OpenSM and UFM write them.

use serde::Deserialize;

/// The settings of `[partitions]`.
#[derive(Debug, Clone, Copy, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Limits {
    #[serde(rename = "mtu_kib")]
    pub(super) mtu: Mtu,
    #[serde(rename = "rate_gbps")]
    pub(super) rate: Rate,
}

#[derive(Debug, Clone, Copy, PartialEq, Deserialize)]
#[serde(try_from = "i64")]
pub(super) struct Mtu {
    pub(super) kib: u16,
    /// InfiniBand's packets and OpenSM's file have this number for it.
    code: u8,
}

#[derive(Debug, Clone, Copy, PartialEq, Deserialize)]
#[serde(try_from = "f64")]
pub(super) struct Rate {
    pub(super) gbps: f64,
    /// InfiniBand's packets and OpenSM's file have this number for it.
    code: u8,
}

const SMALL_MTU: Mtu = Mtu { kib: 2, code: 4 };
const LARGE_MTU: Mtu = Mtu { kib: 4, code: 5 };
const LOWEST_RATE: Rate = Rate { gbps: 2.5, code: 2 };
const HDR: Rate = Rate { gbps: 200.0, code: 17 };
const RATES: [Rate; 9] = [
    LOWEST_RATE,
    Rate { gbps: 10.0, code: 3 },
    Rate { gbps: 20.0, code: 6 },
    Rate { gbps: 40.0, code: 7 },
    Rate { gbps: 56.0, code: 12 },
    Rate { gbps: 100.0, code: 16 },
    HDR,
    Rate { gbps: 300.0, code: 18 },
    Rate { gbps: 400.0, code: 21 },
];

impl Limits {
    /// UFM gives these to a partition unless it is told others.
    pub(super) const OF_UFM: Self = Self { mtu: SMALL_MTU, rate: LOWEST_RATE };

    /// Returns the flags of a partition in OpenSM's file.
    pub(super) fn opensm_flags(self) -> String {
        format!(", mtu={}, rate={}", self.mtu.code, self.rate.code)
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self { mtu: LARGE_MTU, rate: HDR }
    }
}

impl Rate {
    pub(super) fn is(self, gbps: f64) -> bool {
        self.gbps.total_cmp(&gbps).is_eq()
    }
}

impl TryFrom<i64> for Mtu {
    type Error = &'static str;

    fn try_from(kib: i64) -> Result<Self, Self::Error> {
        [SMALL_MTU, LARGE_MTU].into_iter().find(|mtu| i64::from(mtu.kib) == kib).ok_or("expected 2 or 4")
    }
}

impl TryFrom<f64> for Rate {
    type Error = &'static str;

    fn try_from(gbps: f64) -> Result<Self, Self::Error> {
        RATES.into_iter().find(|rate| rate.is(gbps)).ok_or("expected 2.5, 10, 20, 40, 56, 100, 200, 300 or 400")
    }
}
