//! How a host's firmware compares with the site's catalogue.

use crate::ir::snapshot::area::area;

area! {
    /// What is behind the catalogue, on a site with `[firmware_updates]`.
    Updates as "updates" at |s, d| s.updates;
    facts {
        [Record]
            /// The host's components that are outdated, such as `uefi`.
            host_outdated: Vec<String>,
            /// The same for its DPUs; `image` is their operating system.
            dpus_outdated: Vec<String>,
            /// Its BMCs have not been read since it entered its state.
            unread: bool,
            /// It may begin an update of its own firmware: no failure stops that version, the first host of its model has
            /// proven it or this one is to be the first, and enough hosts of its type stay free.
            host_may_begin: bool,
            /// The same for its DPUs.
            dpus_may_begin: bool,
            /// The pending request `host_reprovision` is the rules' own.
            host_requested: bool,
            /// So is the pending request `dpu_reprovision`.
            dpus_requested: bool,
            /// It is free, and has not booted since its restart for new firmware, or is the first with a file and has not
            /// proven that yet. No tenant gets it, whatever the rules say.
            unproven: bool,
            /// It is unproven for lack of a boot with its new firmware. Where measured boot is enforced, a boot counts only
            /// with its measurements.
            awaits_boot: bool,
            /// It is the first with a file, such as a BMC's, and nothing has restarted it since the installation.
            restart_due: bool,
    }
    raw {}
    derived {}
}
