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
            /// got it or this one is to be the first, and enough hosts of its type stay free.
            host_may_begin: bool,
            /// The same for its DPUs.
            dpus_may_begin: bool,
            /// The pending request `host_reprovision` is the rules' own.
            host_requested: bool,
            /// So is the pending request `dpu_reprovision`.
            dpus_requested: bool,
    }
    raw {}
    derived {}
}
