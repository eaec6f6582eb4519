//! The site's wire protocol.
//!
//! [`forge`], [`common`] and [`health`] are the deployed protocol between DPU agents, tenants and a site controller, a
//! subset with the same names, numbers and types. [`site`] is this product's own operator interface. Ids, versions and
//! health reports are parsed into the types of the crate `types`; some are re-exported here.

#[cfg(feature = "messages")]
mod convert;
#[cfg(feature = "messages")]
mod hashing;
#[cfg(feature = "messages")]
mod unknown_fields;

pub use types::{ConfigVersion, ConfigVersionError, MachineId, MachineIdError, MachineKind};
#[cfg(feature = "messages")]
pub use unknown_fields::{NetworkConfigCodec, UNSUPPORTED_FIELDS};

/// Ids shared by all messages.
#[cfg(feature = "messages")]
#[allow(missing_docs, clippy::all, unreachable_pub)]
pub mod common {
    include!(concat!(env!("OUT_DIR"), "/common.rs"));
}

/// A host's components, and the wiping of its disks.
#[cfg(feature = "messages")]
#[allow(missing_docs, clippy::all, unreachable_pub)]
pub mod hardware {
    include!(concat!(env!("OUT_DIR"), "/hardware.rs"));
}

/// The controller and the agent of an InfiniBand fabric.
#[cfg(feature = "messages")]
#[allow(missing_docs, clippy::all, unreachable_pub)]
pub mod fabric {
    include!(concat!(env!("OUT_DIR"), "/fabric.rs"));
}

/// Tenants, and what they rent by name.
#[cfg(feature = "messages")]
#[allow(missing_docs, clippy::all, unreachable_pub)]
pub mod tenants {
    include!(concat!(env!("OUT_DIR"), "/tenants.rs"));
}

/// Health reports.
#[cfg(feature = "messages")]
#[allow(missing_docs, clippy::all, unreachable_pub)]
pub mod health {
    include!(concat!(env!("OUT_DIR"), "/health.rs"));
}

/// What machines find out about their own hardware.
#[cfg(feature = "messages")]
#[allow(missing_docs, clippy::all, unreachable_pub)]
pub mod machine_discovery {
    include!(concat!(env!("OUT_DIR"), "/machine_discovery.rs"));
}

/// Agents and tenants to controller.
#[cfg(feature = "messages")]
#[allow(missing_docs, clippy::all, unreachable_pub)]
pub mod forge {
    include!(concat!(env!("OUT_DIR"), "/forge.rs"));
}

/// Operators to controller.
#[cfg(feature = "messages")]
#[allow(missing_docs, clippy::all, unreachable_pub)]
pub mod site {
    include!(concat!(env!("OUT_DIR"), "/site.rs"));
}

#[cfg(feature = "server")]
include!(concat!(env!("OUT_DIR"), "/permissions.rs"));
#[cfg(feature = "server")]
include!(concat!(env!("OUT_DIR"), "/calls.rs"));

/// Metadata of [`forge::MachineCertificateRenewRequest`] on a connection without a client certificate: the caller's
/// expired certificate, DER. The deployed protocol has no such key, and a server that does not know it refuses the
/// call.
#[cfg(feature = "messages")]
pub const FORMER_CERTIFICATE: &str = "former-certificate-bin";

/// Metadata of [`forge::MachineCertificateRenewRequest`] from a DPU without a certificate: a token of
/// `sitectl dpu token`, and the DPU's machine id. The deployed protocol has no such keys.
#[cfg(feature = "messages")]
pub const ENROLMENT_TOKEN: &str = "enrolment-token-bin";
/// See [`ENROLMENT_TOKEN`].
#[cfg(feature = "messages")]
pub const ENROLLING_MACHINE: &str = "enrolling-machine-bin";

/// Metadata of any call that changes something: the caller's name, which only counts where clients need no certificate,
/// and the reason. UTF-8.
#[cfg(feature = "messages")]
pub const AUTHOR: &str = "author-bin";
/// See [`AUTHOR`].
#[cfg(feature = "messages")]
pub const REASON: &str = "reason-bin";

/// Metadata of a response: what its caller should know, although the call has succeeded. UTF-8.
pub const WARNING: &str = "warning-bin";

/// Metadata of a refusal: a word for its cause that stays the same, e.g. `quota_exceeded`.
pub const ERROR_REASON: &str = "error-reason";
/// Metadata of a refusal: the field of the request that has caused it.
pub const ERROR_FIELD: &str = "error-field";
/// Metadata of a refusal: after how many seconds the call should be repeated.
pub const RETRY_AFTER: &str = "retry-after";

/// Metadata of `AllocateInstance`: a request with the same text and tenant returns the instance that this one has created.
pub const IDEMPOTENCY_KEY: &str = "idempotency-key";

/// In place of a machine id in `AllocateInstance`: the controller chooses a free host. The deployed protocol has no such
/// value.
pub const ANY_HOST: &str = "any";

/// The `action` of a `HeldHost` for which the rules do not run at all, because one of its findings cannot be read.
pub const ALL_DECISIONS: &str = "decisions";

/// Metadata of responses to operators and tenants: the id of the call in the controller's log and in the record of changes.
/// A request can have it, too, with up to 64 letters, digits and `-`.
#[cfg(feature = "messages")]
pub const REQUEST_ID: &str = "x-request-id";

/// Metadata of [`forge::ManagedHostNetworkConfigRequest`]: the version of the managed-host network that the DPU runs, the
/// instance whose network it runs, and the version of that. The deployed protocol has no such keys, and a server that does
/// not know them ignores them.
#[cfg(feature = "messages")]
pub const RUNNING_VERSION: &str = "running-network-version";
/// See [`RUNNING_VERSION`].
#[cfg(feature = "messages")]
pub const RUNNING_INSTANCE: &str = "running-instance";
/// See [`RUNNING_VERSION`].
#[cfg(feature = "messages")]
pub const RUNNING_INSTANCE_VERSION: &str = "running-instance-network-version";

/// Metadata of [`forge::ManagedHostNetworkConfigResponse`], which is another one whenever the DPU's configuration is. An
/// agent may send it with its next requests: a response with the same tag is empty, and stands for the configuration that
/// came with it. The deployed protocol has no such key; without it, every response is complete.
#[cfg(feature = "messages")]
pub const CONFIG_TAG: &str = "config-tag";

/// Metadata of [`forge::ManagedHostNetworkConfigRequest`], with any value: the agent carries out [`forge::SiteWalls`].
/// Other agents get the walls as overrides.
#[cfg(feature = "messages")]
pub const READS_WALLS: &str = "reads-walls";
/// Metadata of a poll's response, with any value: the DPU is fenced, and gets only a quarantine. Its agent keeps the
/// configuration from before that, and adds it to its reports, because the site's database may lack that instance.
#[cfg(feature = "messages")]
pub const FENCED: &str = "fenced";

/// Metadata of a complete [`forge::ManagedHostNetworkConfigResponse`], with any value: the controller serves
/// `WatchNetworkConfig`. Agents do not call it without this, as older controllers would log each call as refused.
#[cfg(feature = "messages")]
pub const NOTIFIES: &str = "notifies";

/// Begin of the `dpu_agent_version` of this product's agent. It isolates the host of a DPU that the site does not know;
/// NICo's agent does not.
#[cfg(feature = "messages")]
pub const AGENT: &str = "dpu-agent/";

/// Omits the private key, which must not be logged.
#[cfg(feature = "messages")]
impl std::fmt::Debug for forge::MachineCertificate {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let text = |pem: &[u8]| String::from_utf8_lossy(pem).into_owned();
        f.debug_struct("MachineCertificate")
            .field("public_key", &text(&self.public_key))
            .field("issuing_ca", &text(&self.issuing_ca))
            .finish_non_exhaustive()
    }
}

/// Omits the URL, which can hold credentials.
#[cfg(feature = "messages")]
impl std::fmt::Debug for forge::DiskImage {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("DiskImage").field("sha256", &self.sha256).finish_non_exhaustive()
    }
}

/// Omits the URL and the script, which can hold credentials.
#[cfg(feature = "messages")]
impl std::fmt::Debug for tenants::InstallOptions {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("InstallOptions").field("sha256", &self.sha256).finish_non_exhaustive()
    }
}

/// Omits the token, which must not be logged.
#[cfg(feature = "messages")]
impl std::fmt::Debug for site::CreatedToken {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CreatedToken").field("dpus", &self.dpus).finish_non_exhaustive()
    }
}

/// Omits the secret, which must not be logged.
#[cfg(feature = "messages")]
impl std::fmt::Debug for site::CreatedApiToken {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CreatedApiToken").field("token", &self.token).finish_non_exhaustive()
    }
}

/// Omits the password.
#[cfg(feature = "messages")]
impl std::fmt::Debug for site::BmcLogin {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("BmcLogin").field("url", &self.url).finish_non_exhaustive()
    }
}

/// Omits the keys.
#[cfg(feature = "messages")]
impl std::fmt::Debug for hardware::SuperNicKeys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SuperNicKeys").field("address", &self.address).finish_non_exhaustive()
    }
}

/// Omits the command line, which has a token.
#[cfg(feature = "messages")]
impl std::fmt::Debug for hardware::TpmQuote {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TpmQuote").field("pcrs", &self.pcrs).finish_non_exhaustive()
    }
}

/// The size of each part of an agent's build but the last.
pub const BUILD_PART_BYTES: usize = 256 << 10;
/// Most parts of a build.
pub const MAX_BUILD_PARTS: u32 = 512;

/// Encoded `FileDescriptorSet` of all these packages, for gRPC reflection, the HTTP API and tests of the wire format.
#[cfg(feature = "messages")]
pub const DESCRIPTORS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/descriptors.bin"));
