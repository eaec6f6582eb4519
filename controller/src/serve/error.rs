//! Why the daemon cannot start, or has ended. `main` prints it.

use std::net::SocketAddr;

use app::{RulePackError, SiteFileError, network::AdoptError};
use bmc::RedfishSetupError;
use fleet::ConfigError;
use store::StoreError;

use super::new_site::NewSiteError;
use crate::{
    access::{AccessFault, IssuerFault},
    listen::TlsFault,
};

/// Why the daemon cannot run.
#[derive(Debug, thiserror::Error)]
pub enum ServeError {
    /// The site file has faults.
    #[error("the site file is refused:\n{0}")]
    SiteFile(SiteFileError),
    /// The catalogue of firmware has faults.
    #[error("the catalogue of firmware is refused:\n{0}")]
    Firmware(SiteFileError),
    /// Hosts of the site file do not fit the rules.
    #[error("the site file's hosts are refused:\n{0}")]
    Hosts(String),
    /// The site file's network settings conflict with what is in use.
    #[error(transparent)]
    Networks(#[from] AdoptError),
    /// The site file has no pool of InfiniBand keys that holds this partition's.
    #[error("the site file is refused: `infiniband.pkey_pool` must contain {pkey}, the key of the partition `{name}`")]
    Partition {
        /// Its name.
        name: String,
        /// Its key.
        pkey: String,
    },
    /// `--new-site` is missing for a new site, or was given for an existing one.
    #[error(transparent)]
    NewSite(#[from] NewSiteError),
    /// The site file asks for what only the boot service can give.
    #[error("the site file is refused: {0}")]
    BootFiles(String),
    /// The database cannot be used.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// Only a database server can be used by several controllers.
    #[error("`standby` needs a database on a PostgreSQL server, and this one is {0}")]
    Standby(String),
    /// It is not returned, because a controller that has lost its lock waits for it as a standby.
    #[error("this controller has stopped, because another works on the database now ({0})")]
    LockLost(StoreError),
    /// The configuration's roles are invalid.
    #[error(transparent)]
    Access(#[from] AccessFault),
    /// Anyone in the network would have full access.
    #[error(
        "{0} is not an address of this machine alone, and without tls.client_ca whoever reaches it may do everything: set \
         tls.client_ca, or `open = true` if that is meant"
    )]
    Open(SocketAddr),
    /// Anyone in the network could read the web page.
    #[error(
        "ui_listen: {0} is not an address of this machine alone, and without tls.client_ca whoever reaches it may read the \
         page: set tls.client_ca, or `open = true` if that is meant"
    )]
    OpenPage(SocketAddr),
    /// There are roles, but clients need no certificates.
    #[error("[access] needs tls.client_ca: without certificates nobody is known")]
    NoCertificates,
    /// The server's TLS files cannot be used.
    #[error(transparent)]
    Tls(#[from] TlsFault),
    /// Certificates of machines cannot be renewed.
    #[error(transparent)]
    Issuer(#[from] IssuerFault),
    /// There is an issuer, but clients need no certificates.
    #[error("[issuer] needs tls.client_ca: without certificates there is nothing to renew")]
    NothingToRenew,
    /// There are no usable rules.
    #[error(transparent)]
    Rules(#[from] RulePackError),
    /// The Redfish client cannot be set up.
    #[error(transparent)]
    Bmc(#[from] RedfishSetupError),
    /// A file that the configuration names cannot be used.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The boot service cannot be set up.
    #[error("[boot]: {0}")]
    Boot(String),
    /// The settings of DHCP for BMCs and DPUs cannot be used.
    #[error("{0}")]
    ManagementDhcp(String),
    /// The server cannot listen on an address.
    #[error("cannot listen on {address}: {fault}")]
    Listen {
        /// Where the controller was to listen.
        address: SocketAddr,
        /// Why.
        fault: String,
    },
    /// A file cannot be read or written.
    #[error("cannot use {path}: {fault}")]
    File {
        /// Path of the file, as it was configured.
        path: String,
        /// Why.
        fault: String,
    },
    /// The server failed while it ran.
    #[error("gRPC server failed: {0}")]
    Server(String),
}
