//! The controller's last request, kept on disk. `desired` reads and writes it.

use std::{
    io,
    path::{Path, PathBuf},
};

use prost::Message as _;
use proto::forge::ManagedHostNetworkConfigResponse;

use super::{
    digest::Digest,
    private_file::{remove, write_private},
};

/// What the controller wants the DPU to do. It survives restarts, so that an agent that starts while the controller is
/// unreachable continues with it.
#[derive(Clone, PartialEq)]
pub(crate) enum Intent {
    /// Run the configuration of this response.
    Config(Box<ManagedHostNetworkConfigResponse>),
    /// Isolate the host. The last configuration is kept for its underlay, over which the DPU stays reachable.
    Isolated { last: Option<Box<ManagedHostNetworkConfigResponse>> },
}

#[derive(Clone, PartialEq, prost::Message)]
struct StoredIntent {
    #[prost(bool, tag = "1")]
    isolated: bool,
    #[prost(message, optional, tag = "2")]
    config: Option<ManagedHostNetworkConfigResponse>,
    /// The network version since which no instance or quarantine has begun or ended. An older agent drops this field when
    /// it writes the file, so the field never covers a time that such an agent has run.
    #[prost(string, tag = "10")]
    unchanged_since: String,
}

impl Intent {
    /// The intent to run a response, without the field that may differ in every response and configures nothing.
    pub(crate) fn config(mut response: Box<ManagedHostNetworkConfigResponse>) -> Self {
        if let Some(instance) = &mut response.instance {
            instance.status = None;
        }
        Self::Config(response)
    }

    /// The configuration to run, or the one that ran before the DPU was isolated.
    pub(crate) fn last(&self) -> Option<&ManagedHostNetworkConfigResponse> {
        match self {
            Self::Config(response) => Some(response),
            Self::Isolated { last } => last.as_deref(),
        }
    }

    /// The intent once the site no longer knows this DPU.
    pub(crate) fn isolated(self) -> Self {
        match self {
            Self::Config(response) => Self::Isolated { last: Some(response) },
            isolated => isolated,
        }
    }

    pub(crate) fn is_isolated(&self) -> bool {
        matches!(self, Self::Isolated { .. })
    }

    /// Whether the host is to be isolated or quarantined.
    pub(crate) fn cuts_off_host(&self) -> bool {
        self.is_isolated() || self.last().is_some_and(is_quarantine)
    }

    pub(crate) fn digest(&self) -> Digest {
        Digest::of(&[&self.encode(String::new())])
    }

    fn encode(&self, unchanged_since: String) -> Vec<u8> {
        let stored = StoredIntent { isolated: self.is_isolated(), config: self.last().cloned(), unchanged_since };
        stored.encode_to_vec()
    }
}

/// Whether a response blocks all traffic of the host.
pub(crate) fn is_quarantine(response: &ManagedHostNetworkConfigResponse) -> bool {
    response.managed_host_config.as_ref().is_some_and(|managed| managed.quarantine_state.is_some())
}

/// True if no instance or quarantine begins or ends between two configurations.
fn has_same_use(last: &ManagedHostNetworkConfigResponse, next: &ManagedHostNetworkConfigResponse) -> bool {
    last.instance_id == next.instance_id && is_quarantine(last) == is_quarantine(next)
}

/// A stored configuration, with the network version since which no instance or quarantine has begun or ended.
pub(super) struct LastConfig {
    pub(super) config: ManagedHostNetworkConfigResponse,
    pub(super) unchanged_since: String,
}

/// The file that holds the last [`Intent`]; it may hold a password, so only its owner reads it.
pub(crate) struct IntentFile(PathBuf);

impl IntentFile {
    pub(crate) fn new(state_dir: &Path) -> Self {
        Self(state_dir.join("intent.pb"))
    }

    /// The file for the last intent that has run, which a refused one may have replaced in the other file.
    pub(crate) fn of_running(state_dir: &Path) -> Self {
        Self(state_dir.join("applied/intent.pb"))
    }

    /// The file for the intent that a fenced DPU had before its quarantine.
    pub(super) fn before_quarantine(state_dir: &Path) -> Self {
        Self(state_dir.join("before-quarantine.pb"))
    }

    /// The file for an intent with the underlay and the templates that have run last.
    pub(crate) fn of_underlay(state_dir: &Path) -> Self {
        Self(state_dir.join("applied/underlay.pb"))
    }

    pub(crate) fn exists(&self) -> bool {
        self.0.exists()
    }

    pub(crate) fn read(&self) -> io::Result<Option<Intent>> {
        let bytes = match types::read_file(&self.0, crate::MAX_FILE_BYTES) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(error),
        };
        match StoredIntent::decode(bytes.as_slice()) {
            Ok(StoredIntent { isolated: true, config, .. }) => {
                Ok(Some(Intent::Isolated { last: config.map(Box::new) }))
            }
            Ok(StoredIntent { config, .. }) => Ok(config.map(|response| Intent::Config(Box::new(response)))),
            Err(error) => Err(io::Error::new(io::ErrorKind::InvalidData, error)),
        }
    }

    pub(crate) fn write(&self, intent: &Intent) -> io::Result<()> {
        let mut unchanged_since = String::new();
        if let Intent::Config(next) = intent {
            unchanged_since = match self.last_config() {
                Some(last) if has_same_use(&last.config, next) => last.unchanged_since,
                _ => next.managed_host_config_version.clone(),
            };
        }
        write_private(&self.0, &intent.encode(unchanged_since))
    }

    /// Returns the stored configuration, or `None` if there is none that can be read.
    pub(super) fn last_config(&self) -> Option<LastConfig> {
        let bytes = types::read_file(&self.0, crate::MAX_FILE_BYTES).ok()?;
        let stored = StoredIntent::decode(bytes.as_slice()).ok()?;
        let config = stored.config?;
        let mut unchanged_since = stored.unchanged_since;
        if unchanged_since.is_empty() {
            unchanged_since = config.managed_host_config_version.clone();
        }
        Some(LastConfig { config, unchanged_since })
    }

    /// Removes the file. An agent that starts without it leaves the DPU as it is.
    pub(crate) fn discard(&self) {
        if let Err(error) = remove(&self.0) {
            tracing::error!("the previous response cannot be removed from the state directory: {error}");
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    fn response(asn: u32) -> Box<ManagedHostNetworkConfigResponse> {
        Box::new(ManagedHostNetworkConfigResponse { asn, ..Default::default() })
    }

    #[test]
    fn an_intent_outlives_the_process_and_only_its_owner_reads_it() {
        let directory = tempfile::tempdir().unwrap();
        let file = IntentFile::new(&directory.path().join("state"));
        assert!(file.read().unwrap().is_none());
        for intent in
            [Intent::Config(response(7)), Intent::Config(response(7)).isolated(), Intent::Isolated { last: None }]
        {
            file.write(&intent).unwrap();
            assert!(file.read().unwrap() == Some(intent));
        }
        let mode = std::fs::metadata(directory.path().join("state/intent.pb")).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
    }

    #[test]
    fn what_configures_nothing_does_not_count() {
        let mut with_status = response(7);
        with_status.instance = Some(proto::forge::Instance { status: Some(Default::default()), ..Default::default() });
        let mut without = response(7);
        without.instance = Some(proto::forge::Instance::default());
        assert_eq!(Intent::config(with_status).digest(), Intent::config(without).digest());
        assert_ne!(Intent::config(response(7)).digest(), Intent::config(response(8)).digest());
        assert_ne!(Intent::Config(response(7)).digest(), Intent::Config(response(7)).isolated().digest());
    }
}
