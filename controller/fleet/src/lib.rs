//! What a site is: its records, networks and settings.

pub mod config;
pub mod ids;

pub use config::{
    Access, BmcAccess, Config, ConfigError, DATABASE_VARIABLE, Firmware, Instances, IssuerFiles, Log, LogFormat,
    NicoAgent, OthersFulfil, ReplayLimits, Timing, Tls, has_password,
};
pub use ids::{ExtensionServiceId, InstanceId, VpcId, VpcPrefixId};
