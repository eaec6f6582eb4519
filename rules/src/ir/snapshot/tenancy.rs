//! What the interlocks remember about a host's tenant, in whatever state the rules put the host.

use crate::ir::snapshot::{
    area::{area, words},
    dictionary::Value,
};

area! {
    /// What the interlocks remember about the host's tenant.
    Tenancy as "tenancy" at |s, d| s.tenancy;
    facts {
        [Record]
            /// The tenant has begun to use the host. That holds in every state, until the instance is gone.
            in_use: bool,
            /// The tenant's system could boot, and the rules have neither restarted the host nor turned it off since.
            system_may_run: bool,
            /// The rules have restarted the host for this instance, or turned it off.
            restarted: bool,
            /// What requests have agreed to, until the tenant has the host back. It is `nothing` after a release.
            consent: Consent,
            /// The tenant who has had the host and released it, until its disks are wiped. It is empty at all other times.
            former_tenant: String,
            /// The last tenant who has had the host and released it, also after the wipe. It is empty if there was none.
            last_tenant: String,
            /// The host has no instance, and may have booted its former tenant's disk because its DPU was down.
            former_system_may_run: bool,
    }
    raw {}
    derived {
        [Record]
            /// A disk may have data of a former tenant or, with the boot service, of a previous owner.
            unwiped: Bool = Value::Bool(s.host.cleaning_due || (s.host.is_new && s.site.boot_service)),
    }
}

words! {
    /// What requests have agreed to. Each level includes the levels before it.
    Consent {
        /// Nobody has asked for anything.
        Nothing = "nothing";
        /// The host may be restarted, unlocked and set up, and may boot the discovery image.
        Interruptions = "interruptions",
        /// The host's DPUs may be installed again.
        DpuInstallation = "dpu_installation",
    }
}

impl PartialOrd for Consent {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Consent {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (*self as u8).cmp(&(*other as u8))
    }
}
