//! The tenant's instance on the host.

use types::ConfigVersion;

use crate::ir::snapshot::{
    area::area,
    host::Answer,
    reported::Reported,
    values::{Micros, age},
};

area! {
    /// The tenant's instance and its requests.
    Instance as "instance" at |s, d| s.instance;
    facts {
        [Record]
            /// An instance owns the host.
            present: bool,
            /// Its tenant, or the one who asks for the host. Empty without an instance, and in lists of free hosts.
            tenant: String,
            /// The boot service has yet to finish installing its image, or to hand out its iPXE script.
            installing: bool,
            /// The installation of its image has failed, and the tenant has not asked for another.
            install_failed: bool,
            /// The tenant has asked for a restart.
            reboot_requested: bool,
            /// Its deletion was requested.
            deletion_requested: bool,
            /// A step of the site has refused the instance before its hand-over, which has requested its deletion.
            refused: bool,
            /// A one-shot boot into custom iPXE was requested.
            custom_ipxe_requested: bool,
            /// The tenant's iPXE script or disk image has yet to be installed.
            install_pending: bool,
            /// A changed network configuration waits to be applied.
            network_update_pending: bool,
            /// The instance has called home since it was created; true if nobody waits for that.
            phone_home_seen: bool,
        [Record]
            /// Desired version of the instance network config.
            network_version: Option<ConfigVersion>,
            /// Segments generated for interfaces on prefixes of routed VPCs, as far as they are about to come or go.
            generated_segments: i64,
            /// All of them are ready.
            segments_ready: bool,
        [Service("fabric monitoring")]
            /// InfiniBand is as configured.
            infiniband_synced: Reported<bool>,
            /// InfiniBand is detached.
            infiniband_detached: Reported<Answer>,
            /// NVLink is as configured.
            nvlink_synced: Reported<bool>,
        [Agent]
            /// The primary DPU's agent relays between the host and the boot service.
            boot_relay: bool,
            /// Configured services.
            extension_services: i64,
            /// All run at the desired version on every DPU.
            extension_services_ready: Reported<bool>,
            /// All removed services are confirmed gone.
            extension_services_terminated: Reported<bool>,
    }
    raw {
        /// When an unfinished installation began, or its installer last reported.
        installer_heard_at: Option<Micros>,
        /// When the oldest open request for its release, restart or reinstallation was made.
        requested_at: Option<Micros>,
    }
    derived {
        [Record]
            /// Time since an unfinished installation began, or its installer last reported.
            installer_age: Age(optional) = age(s.now, s.instance.installer_heard_at) => Age of installer_heard_at,
            /// Time since the oldest open request for its release, restart or reinstallation was made.
            request_age: Age(optional) = age(s.now, s.instance.requested_at) => Age of requested_at,
    }
}
