//! Credentials of the host's devices, which are changed when they are too old, or somebody says that this is due.

use crate::ir::snapshot::{
    area::{area, words},
    reported::Reported,
    values::{Micros, age},
};

area! {
    /// Credentials of the host's devices.
    Credentials as "credentials" at |s, d| s.credentials;
    facts {
        [Service("credentials")]
            /// Credentials of the BMCs.
            bmc: Reported<Rotation>,
            /// UEFI password of the host.
            host_uefi: Reported<Rotation>,
            /// UEFI passwords of the DPUs.
            dpu_uefi: Reported<Rotation>,
            /// Keys of the NICs' lockdown, which a service of the site changes.
            nic_lockdown: Reported<Rotation>,
    }
    raw {
        /// When `bmc` was last set.
        bmc_at: Option<Micros>,
        /// When `host_uefi` was.
        host_uefi_at: Option<Micros>,
        /// When `dpu_uefi` was.
        dpu_uefi_at: Option<Micros>,
    }
    derived {
        [Record]
            /// Time since `credentials.bmc` was last set, as by a rotation.
            bmc_age: Age(optional) = age(s.now, s.credentials.bmc_at) => Age of bmc_at,
            /// Time since `credentials.host_uefi` was.
            host_uefi_age: Age(optional) = age(s.now, s.credentials.host_uefi_at) => Age of host_uefi_at,
            /// Time since `credentials.dpu_uefi` was.
            dpu_uefi_age: Age(optional) = age(s.now, s.credentials.dpu_uefi_at) => Age of dpu_uefi_at,
    }
}

words! {
    /// Rotation of a credential.
    Rotation {
        /// Nothing to do.
        None = "none",
        /// To be rotated.
        Due = "due",
        /// Rotated.
        Converged = "converged",
        /// Failed, to be tried again later.
        BackedOff = "backed_off",
        /// Given up for this host.
        Quarantined = "quarantined",
    }
}
