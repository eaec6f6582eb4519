//! The probes of this agent. The site's rules declare the same names.

/// Declares each probe once: its name here is its id in reports.
macro_rules! probes {
    ($($(#[$doc:meta])* $name:ident,)+) => {
        /// What a finding is about.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Probe { $($(#[$doc])* $name,)+ }

        impl Probe {
            /// Every probe.
            pub const ALL: &[Self] = &[$(Self::$name,)+];

            /// Its id in reports.
            #[must_use]
            pub const fn id(self) -> &'static str {
                match self { $(Self::$name => stringify!($name),)+ }
            }
        }
    };
}

probes! {
    /// FRR is configured to run its BGP daemon.
    BgpDaemonEnabled,
    /// A session to a route server.
    BgpPeeringRouteServer,
    /// A session to a top-of-rack switch.
    BgpPeeringTor,
    /// Sessions can be read, and findings that concern no single session.
    BgpStats,
    /// This DPU's certificate is valid for some time.
    ClientCertificate,
    /// Nobody else has changed NVUE's configuration.
    ConfigDrift,
    /// The container of HBN runs.
    ContainerExists,
    /// Hosts are kept away from the DPU's own ports.
    ControlPlanePolicy,
    /// The DHCP server runs, and listens on a port.
    DhcpServer,
    /// The usage of the root file system is known and below the limit.
    DpuDiskUtilizationCheck,
    /// The root file system is nearly full.
    DpuDiskUtilizationCritical,
    /// A file exists.
    FileExists,
    /// A file is not empty.
    FileIsValid,
    /// Probes are configured.
    HealthProbes,
    /// The representor of a function of the host could be set up.
    HostPort,
    /// The configuration of the interfaces is valid.
    Ifreload,
    /// The metadata service listens.
    MetadataService,
    /// The configuration that the site wants could be applied.
    NetworkConfig,
    /// NVUE answers on its REST interface.
    NvueApiRunning,
    /// The configuration has not changed within the last few seconds.
    PostConfigCheckWait,
    /// The host has no privileges on the DPU.
    RestrictedMode,
    /// A service in HBN runs.
    ServiceRunning,
    /// HBN's supervisor answers.
    SupervisorctlStatus,
    /// A session that is not expected.
    UnexpectedBgpPeer,
    /// The link of an uplink is up.
    UplinkState,
}
