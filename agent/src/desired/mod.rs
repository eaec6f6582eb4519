//! The desired configuration: the controller's last usable instruction, and the files rendered from it. `agent` updates
//! it, `apply` uses the [`Target`].

mod render_guard;
mod target;

use std::path::Path;

use proto::forge::ManagedHostNetworkConfigResponse;

use crate::{
    Settings,
    controller::Instruction,
    render::{self, Duties, Environment, HbnVersion, NetworkConfig, RenderedFiles, TemplateError, Templates, Underlay},
    state::{Digest, Intent, IntentFile},
};
use render_guard::RenderGuard;
pub(crate) use target::{Target, dhcp_digest};

/// The desired configuration, as the controller sent it and as files.
pub(crate) struct Desired {
    environment: Environment,
    /// The operator's templates, or why they cannot be used.
    templates: Result<Templates, TemplateError>,
    /// Their guard; none for the built-in ones.
    guard: Option<RenderGuard>,
    file: IntentFile,
    intent: Option<Intent>,
    /// The intent is stored in its file.
    stored: bool,
    /// The intent as files, with the digest of the intent it was rendered from.
    target: Option<(Digest, Target)>,
    /// An intent that cannot be rendered, and why. The previous one stays, unless this one isolates the host.
    unusable: Option<(Digest, String)>,
}

impl Desired {
    /// Restores the desired configuration from the state directory.
    pub(crate) fn open(settings: &Settings) -> Self {
        let (templates, guard) = match &settings.templates.dir {
            Some(dir) => operator_templates(dir, &settings.state_dir),
            None => (Templates::embedded(), None),
        };
        if let Err(fault) = &templates {
            tracing::error!("nothing can be rendered, so the running configuration stays: {fault}");
        }
        let file = IntentFile::new(&settings.state_dir);
        let intent = file.read().unwrap_or_else(|error| {
            tracing::warn!("the stored response of the controller is not usable ({error}); waiting for a new one");
            None
        });
        Self {
            environment: settings.environment(),
            templates,
            guard,
            file,
            intent,
            stored: true,
            target: None,
            unusable: None,
        }
    }

    /// Sets the detected release of HBN, for which files are rendered from now on.
    pub(crate) fn set_hbn_version(&mut self, version: HbnVersion) {
        self.environment.hbn_version = Some(version);
        (self.target, self.unusable) = (None, None);
    }

    /// The policy file for the DPU's own ports: from the built-in template if the operator's templates fail.
    pub(crate) fn policy(&self, settings: &Settings) -> Result<String, TemplateError> {
        let listen = &settings.metadata.listen;
        if let Ok(templates) = &self.templates {
            let _rendering = self.guard.as_ref().map(RenderGuard::begin);
            match render::policy(listen, templates) {
                Ok(text) => return Ok(text),
                Err(fault) => tracing::error!("the built-in policy file is used, since the operator's fails: {fault}"),
            }
        }
        render::policy(listen, &Templates::embedded()?)
    }

    /// The uplinks by HBN's names.
    pub(crate) fn uplinks(&self) -> Vec<String> {
        self.environment.uplinks()
    }

    /// Follows an instruction of the controller.
    pub(crate) fn follow(&mut self, instruction: Instruction) {
        match instruction {
            Instruction::Config(response) => self.adopt(Intent::config(response)),
            Instruction::Isolate => {
                let last = self.intent.clone();
                self.adopt(last.map_or(Intent::Isolated { last: None }, Intent::isolated));
            }
            // After a start without a controller, the stored intent still applies.
            Instruction::KeepLast if self.target.is_none() && self.unusable.is_none() => {
                if let Some(intent) = self.intent.clone() {
                    self.adopt(intent);
                }
            }
            Instruction::KeepLast => (),
        }
    }

    /// Makes an intent the target. If it cannot be rendered, the previous one stays.
    fn adopt(&mut self, intent: Intent) {
        let digest = intent.digest();
        let same = |(of, _): &mut (Digest, String)| *of == digest;
        if self.target.as_ref().is_some_and(|(from, _)| *from == digest) {
            self.unusable.take_if(|unusable| !same(unusable));
            self.store(intent);
            return;
        }
        if self.unusable.as_mut().is_some_and(same) {
            return;
        }
        let (files, fault) = self.files(&intent);
        if let Some(target) = files.map(|files| Target { duties: self.duties(&intent), ..files.into() }) {
            self.store(intent);
            self.target = Some((digest.clone(), target));
        }
        self.unusable = fault.map(|reason| (digest, reason));
    }

    fn duties(&self, intent: &Intent) -> Duties {
        let Intent::Config(response) = intent else { return Duties::default() };
        NetworkConfig::try_from(&**response).map(|config| Duties::of(&config, &self.environment)).unwrap_or_default()
    }

    /// Stores an intent for a restart, and tries again at every pass if that fails. Meanwhile the file must not hold an
    /// older one, which after a restart could reconnect an isolated host.
    fn store(&mut self, intent: Intent) {
        self.stored &= self.intent.as_ref() == Some(&intent);
        if !self.stored {
            match self.file.write(&intent) {
                Ok(()) => self.stored = true,
                Err(error) => {
                    tracing::error!("the response cannot be stored for a restart: {error}");
                    self.file.discard();
                }
            }
        }
        self.intent = Some(intent);
    }

    /// The files for an intent, or its error. Both, if the operator's templates cannot cut off the host and the
    /// built-in ones were used.
    fn files(&self, intent: &Intent) -> (Option<RenderedFiles>, Option<String>) {
        let rendered = match &self.templates {
            Ok(templates) => {
                let _rendering = self.guard.as_ref().map(RenderGuard::begin);
                self.render(intent, templates)
            }
            Err(fault) => Err(fault.to_string()),
        };
        match rendered {
            Ok(files) => (Some(files), None),
            Err(reason) if cuts_off_host(intent) => {
                tracing::error!("the host is cut off with the built-in templates, since the operator's fail: {reason}");
                let embedded = Templates::embedded().map_err(|fault| fault.to_string());
                let files = embedded.and_then(|templates| self.render(intent, &templates));
                (files.ok(), Some(reason))
            }
            Err(reason) => {
                tracing::error!("the controller's configuration is not usable, so the running one stays: {reason}");
                (None, Some(reason))
            }
        }
    }

    fn render(&self, intent: &Intent, templates: &Templates) -> Result<RenderedFiles, String> {
        let files = match intent {
            Intent::Isolated { last } => {
                let underlay = last.as_deref().and_then(|last| Underlay::try_from(last).ok());
                render::isolated(&self.environment, underlay.as_ref(), templates)
            }
            Intent::Config(response) => {
                let config = NetworkConfig::try_from(&**response).map_err(|error| error.to_string())?;
                let files = render::files(&config, &self.environment, templates);
                // More links than the DPU has is a fault of the site's configuration, and health checks show it.
                let asked = response.min_dpu_functioning_links.and_then(|links| usize::try_from(links).ok());
                files.map(|mut files| {
                    files.expected.min_links = asked.unwrap_or(files.expected.min_links);
                    files
                })
            }
        };
        files.map_err(|error| error.to_string())
    }

    /// The target, if the controller ever sent one.
    pub(crate) fn target(&self) -> Option<&Target> {
        self.target.as_ref().map(|(_, target)| target)
    }

    /// The last usable configuration.
    pub(crate) fn last(&self) -> Option<&ManagedHostNetworkConfigResponse> {
        self.intent.as_ref().and_then(Intent::last)
    }

    /// Why the controller's last response is not usable, or why no response would be.
    pub(crate) fn fault(&self) -> Option<String> {
        let unusable = self.unusable.as_ref().map(|(_, reason)| reason.clone());
        unusable.or_else(|| self.templates.as_ref().err().map(ToString::to_string))
    }

    /// `text` without the password of the configuration, which NVUE may quote.
    pub(crate) fn redacted(&self, text: &str) -> String {
        match self.last().and_then(|last| last.bgp_leaf_session_password.as_deref()) {
            Some(secret) if !secret.is_empty() => text.replace(secret, "***"),
            _ => text.to_owned(),
        }
    }
}

/// Whether the host is to be isolated or quarantined.
fn cuts_off_host(intent: &Intent) -> bool {
    let managed = intent.last().and_then(|response| response.managed_host_config.as_ref());
    intent.is_isolated() || managed.is_some_and(|managed| managed.quarantine_state.is_some())
}

/// The operator's templates, or why they cannot be used, and their guard.
fn operator_templates(dir: &Path, state_dir: &Path) -> (Result<Templates, TemplateError>, Option<RenderGuard>) {
    let files = match Templates::files_of(dir) {
        Ok(files) => files,
        Err(fault) => return (Err(fault), None),
    };
    let guard = RenderGuard::new(state_dir, &files);
    if guard.crashed_an_agent() {
        let fault = "the agent ended while it rendered these: they are tried again once one of them has changed".into();
        return (Err(TemplateError { file: dir.display().to_string(), line: 0, fault }), None);
    }
    let templates = {
        let _rendering = guard.begin();
        Templates::from_files(files)
    };
    (templates, Some(guard))
}
