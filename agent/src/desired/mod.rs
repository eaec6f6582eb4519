//! The desired configuration: the controller's last usable instruction, and the files rendered from it. `agent` updates
//! it, `apply` uses the [`Target`].

mod consent;
mod former_rules;
mod isolation;
mod render_guard;
mod source;
mod target;

use std::{
    net::SocketAddrV4,
    path::PathBuf,
    sync::{Arc, OnceLock},
};

use proto::forge::ManagedHostNetworkConfigResponse;

use crate::{
    Settings,
    controller::Instruction,
    render::{
        self, Duties, Environment, HbnVersion, HostInterfaces, NetworkConfig, ProvedFiles, PublicRouting, Templates,
        Underlay,
    },
    state::{AppliedDir, Digest, Intent, IntentFile, Versions, has_evidence},
};
use consent::{CONSENT_FILE, RunningTemplates, summary};
use former_rules::{drop_left_addresses, with_former_rules};
use render_guard::RenderGuard;
use source::Source;
pub(crate) use target::{Target, dhcp_digest};

/// The desired configuration, as the controller sent it and as files.
pub(crate) struct Desired {
    environment: Environment,
    state_dir: PathBuf,
    /// The templates for a response that has none.
    own: Arc<Source>,
    takes_templates: bool,
    /// The operator agrees to the ways that the DPU's own templates lose.
    own_may_lose: bool,
    running: RunningTemplates,
    metadata_listeners: Vec<SocketAddrV4>,
    /// The last templates that the controller sent.
    sent: Option<Arc<Source>>,
    last_crash: Option<String>,
    file: IntentFile,
    intent: Option<Intent>,
    /// The intent is stored in its file.
    stored: bool,
    target: Option<Rendered>,
    /// An intent that cannot be rendered, and why. The previous one stays, unless this one isolates the host.
    unusable: Option<(Digest, String)>,
    /// What the templates with this digest were found to do with public addresses.
    public_routing: Option<(String, PublicRouting)>,
}

/// An intent as files.
struct Rendered {
    /// The intent's digest.
    of: Digest,
    source: Arc<Source>,
    target: Target,
    /// Several steps of a pass ask what else a quarantine changes, so the answer's text is rendered only once.
    nvue_without_quarantine: OnceLock<Option<Digest>>,
}

impl Desired {
    /// Restores the desired configuration from the state directory.
    pub(crate) fn open(settings: &Settings) -> Self {
        let (state_dir, last_crash) = (settings.state_dir.clone(), RenderGuard::last_crash(&settings.state_dir));
        let own = match &settings.templates.dir {
            Some(dir) => Source::of_directory(dir, &state_dir, last_crash.as_deref()),
            None => Source::built_in(),
        };
        if let Some(fault) = own.fault() {
            tracing::error!("nothing can be rendered, so the running configuration stays: {fault}");
        }
        let file = IntentFile::new(&state_dir);
        let intent = file.read().unwrap_or_else(|error| {
            tracing::warn!("the stored response of the controller is not usable ({error}); waiting for a new one");
            None
        });
        let mut desired = Self {
            environment: settings.environment(),
            own_may_lose: settings.templates.dir.as_ref().is_some_and(|dir| dir.join(CONSENT_FILE).exists()),
            running: RunningTemplates::open(&state_dir),
            metadata_listeners: settings.metadata.listen.clone(),
            state_dir,
            own: Arc::new(own),
            takes_templates: settings.updates.templates && settings.templates.dir.is_none(),
            sent: None,
            last_crash,
            file,
            intent,
            stored: true,
            target: None,
            unusable: None,
            public_routing: None,
        };
        desired.infer_running_templates();
        desired
    }

    /// An agent up to 0.4.0 has not recorded which templates it ran. They are taken to be those of its last intent.
    fn infer_running_templates(&mut self) {
        if self.running.is_known() || AppliedDir::new(&self.state_dir).marker().is_none() {
            return;
        }
        let digest = match self.last().and_then(|last| last.software.as_ref()) {
            Some(sent) if self.takes_templates => sent.templates_sha256.clone(),
            _ => self.own.digest.clone(),
        };
        self.running.set(&digest);
    }

    /// Records that the target's templates run. A cut-off does not show which ways they lose, so it does not count.
    pub(crate) fn note_running_templates(&mut self) {
        if let Some(rendered) = self.target.as_ref().filter(|rendered| !rendered.target.cuts_off_host()) {
            self.running.set(&rendered.source.digest);
        }
        self.running.store();
    }

    /// Words the permitted ways that the target loses, if there are any.
    pub(crate) fn lost_ways(&self) -> Option<String> {
        self.target().filter(|target| !target.lost_ways.is_empty()).map(|target| summary(&target.lost_ways))
    }

    /// Refuses a target that loses ways, unless its templates run already or the operator has agreed.
    fn admit(&self, target: Target, intent: &Intent, source: &Source) -> Result<Target, String> {
        let sent = intent.last().and_then(|last| last.software.as_ref());
        let has_consent =
            if self.takes_templates { sent.is_some_and(|sent| sent.allow_losses) } else { self.own_may_lose };
        if target.lost_ways.is_empty() || has_consent || source.is_built_in() || self.running.are(&source.digest) {
            return Ok(target);
        }
        let how = match self.takes_templates {
            true => "roll them out with --allow-losses".to_owned(),
            false => format!("create the file `{CONSENT_FILE}` in `templates.dir`, and restart the agent"),
        };
        Err(format!("the new templates lose permitted paths (if that is meant, {how}): {}", summary(&target.lost_ways)))
    }

    /// Sets the detected release of HBN, for which files are rendered from now on.
    pub(crate) fn set_hbn_version(&mut self, version: HbnVersion) {
        self.environment.hbn_version = Some(version);
        (self.target, self.unusable) = (None, None);
    }

    /// The policy file for the DPU's own ports. If the operator's template fails, the built-in one is used, and the second
    /// text says why.
    pub(crate) fn policy(
        &self,
        interfaces: &HostInterfaces,
        listen: &[SocketAddrV4],
        wildcards: bool,
    ) -> Result<(String, Option<String>), String> {
        let render = |templates: &Templates| {
            render::policy_of(interfaces, listen, wildcards, templates).map_err(|fault| fault.to_string())
        };
        match self.source().render(render) {
            Ok(text) => Ok((text, None)),
            Err(fault) => Ok((Source::built_in().render(render)?, self.source().fault().is_none().then_some(fault))),
        }
    }

    fn source(&self) -> &Source {
        self.target.as_ref().map_or(&self.own, |rendered| &rendered.source)
    }

    /// The digest of the target's templates; empty for the built-in ones.
    pub(crate) fn templates(&self) -> &str {
        &self.source().digest
    }

    /// Returns where the target's templates route public addresses. An operator's are tried once the site has pools.
    pub(crate) fn public_routing(&mut self) -> PublicRouting {
        let source = self.source();
        if source.is_built_in() {
            return PublicRouting::BUILT_IN;
        }
        if self.last().and_then(|last| last.servers.as_ref()).is_none_or(|site| site.public_pools.is_empty()) {
            return PublicRouting::default();
        }
        if let Some((digest, known)) = &self.public_routing
            && *digest == source.digest
        {
            return *known;
        }
        let found = source.render(|templates| Ok(PublicRouting::of(&self.environment, templates))).unwrap_or_default();
        self.public_routing = Some((source.digest.clone(), found));
        found
    }

    /// Whether this DPU uses the controller's templates.
    pub(crate) fn takes_templates(&self) -> bool {
        self.takes_templates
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
            Instruction::KeepLast if !self.file.exists() => {
                if let Some(intent) = self.intent.clone() {
                    self.store(intent);
                }
            }
            Instruction::KeepLast => (),
        }
    }

    /// Makes an intent the target. If it cannot be rendered, the previous one stays.
    fn adopt(&mut self, intent: Intent) {
        let digest = intent.digest();
        let same = |(of, _): &mut (Digest, String)| *of == digest;
        if self.target.as_ref().is_some_and(|rendered| rendered.of == digest) {
            // A cut-off may run without a part of its intent, which stays at fault.
            self.unusable.take_if(|unusable| !same(unusable));
            self.store(intent);
            return;
        }
        if self.unusable.as_mut().is_some_and(same) {
            return;
        }
        let tried = if intent.is_isolated() { self.tried_isolation() } else { None };
        let to_render = tried.as_ref().unwrap_or(&intent);
        let source = self.source_for(to_render);
        let (target, fault) = self.usable_target(to_render, &source);
        if let Some(target) = target {
            self.store(intent);
            self.target =
                Some(Rendered { of: digest.clone(), source, target, nvue_without_quarantine: OnceLock::new() });
        }
        self.unusable = fault.map(|reason| (digest, reason));
    }

    /// The templates that came with an intent, or else the DPU's own.
    fn source_for(&mut self, intent: &Intent) -> Arc<Source> {
        let software = intent.last().and_then(|last| last.software.as_ref()).filter(|_| self.takes_templates);
        let Some((set, digest)) = software.and_then(|it| Some((it.templates.as_ref()?, &it.templates_sha256))) else {
            return Arc::clone(&self.own);
        };
        self.sent.take_if(|sent| sent.digest != *digest);
        let load = || Arc::new(Source::sent(set, digest, &self.state_dir, self.last_crash.as_deref()));
        Arc::clone(self.sent.get_or_insert_with(load))
    }

    /// Stores an intent for a restart, and tries again at every pass if that fails. Meanwhile the file must not hold an
    /// older one, which after a restart could reconnect an isolated host.
    fn store(&mut self, intent: Intent) {
        self.stored &= self.intent.as_ref() == Some(&intent) && self.file.exists();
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

    /// The target for an intent, or its error. Both, if the host has to be cut off in another way: with the built-in
    /// templates, or else by isolation.
    fn usable_target(&self, intent: &Intent, source: &Source) -> (Option<Target>, Option<String>) {
        match self.target_of(intent, source).and_then(|target| self.admit(target, intent, source)) {
            Ok(target) => (Some(target), None),
            Err(reason) if intent.cuts_off_host() => {
                tracing::error!("the host is cut off with the built-in templates: {reason}");
                let built_in = (!source.is_built_in()).then(|| self.target_of(intent, &Source::built_in()).ok());
                (built_in.flatten().or_else(|| self.built_in_isolation(intent)), Some(reason))
            }
            Err(reason) => {
                tracing::error!("the controller's configuration is not usable, so the running one stays: {reason}");
                (None, Some(reason))
            }
        }
    }

    fn target_of(&self, intent: &Intent, source: &Source) -> Result<Target, String> {
        let (ProvedFiles { files, lost_ways }, private_nvue) =
            source.render(|templates| Ok((self.render(intent, templates)?, self.private_nvue(intent, templates))))?;
        let Intent::Config(response) = intent else { return Ok(files.into()) };
        let config = NetworkConfig::try_from(&**response).map_err(|error| error.to_string())?;
        let Underlay { asn, route_servers, password, .. } = config.underlay();
        let sessions = format!("{asn} {route_servers:?} {:?}", password.as_ref().map(|password| password.reveal()));
        let underlay = Some(Digest::of(&[sessions.as_bytes(), source.digest.as_bytes()]));
        Ok(Target { duties: Duties::of(&config, &self.environment), underlay, private_nvue, lost_ways, ..files.into() })
    }

    fn private_nvue(&self, intent: &Intent, templates: &Templates) -> Option<Digest> {
        if intent.cuts_off_host() {
            return None;
        }
        let text = render::nvue_without_public_addresses(intent.last()?, &self.environment, templates)?;
        Some(Digest::of(&[text.as_bytes()]))
    }

    fn render(&self, intent: &Intent, templates: &Templates) -> Result<ProvedFiles, String> {
        let files = match intent {
            Intent::Isolated { last } => {
                let underlay = last.as_deref().and_then(|last| Underlay::try_from(last).ok());
                render::proved_isolation(&self.environment, underlay.as_ref(), templates)
            }
            Intent::Config(response) => {
                let config = NetworkConfig::try_from(&**response).map_err(|error| error.to_string())?;
                let files = render::proved_files(&config, &self.environment, &self.metadata_listeners, templates);
                // More links than the DPU has is a fault of the site's configuration, and health checks show it.
                let asked = response.min_dpu_functioning_links.and_then(|links| usize::try_from(links).ok());
                files.map(|mut proved| {
                    proved.files.expected.min_links = asked.unwrap_or(proved.files.expected.min_links);
                    proved
                })
            }
        };
        files.map_err(|error| error.to_string())
    }

    /// The target, if the controller ever sent one.
    pub(crate) fn target(&self) -> Option<&Target> {
        self.target.as_ref().map(|rendered| &rendered.target)
    }

    /// The target runs, perhaps in another form than it was rendered in.
    pub(crate) fn runs_as(&mut self, target: Target) {
        let Some(rendered) = &mut self.target else { return };
        rendered.target = target;
        self.note_tried_underlay();
        let file = IntentFile::of_running(&self.state_dir);
        match self.intent.as_ref().filter(|intent| intent.last().is_some_and(|last| !last.use_admin_network)) {
            Some(intent) if intent.cuts_off_host() => (),
            Some(intent) => file.write(intent).unwrap_or_else(|_| file.discard()),
            // The quarantine of a fenced DPU can be on the admin network, while its tenant's addresses are still in use.
            None if has_evidence(&self.state_dir) => (),
            None => file.discard(),
        }
    }

    /// What to try once NVUE has refused the target in every form: the built-in isolation for a quarantine, and for a
    /// tenant's change the site's new policy around what the tenant had. That has to be the version of the instance that
    /// the DPU has `acknowledged` last: the site may have given the addresses of an earlier one to others.
    pub(crate) fn last_resort(&self, acknowledged: Option<&Versions>) -> Option<Target> {
        let (intent, rendered) = (self.intent.as_ref()?, self.target.as_ref()?);
        let other = if intent.cuts_off_host() {
            self.built_in_isolation(intent)?
        } else {
            let Intent::Config(runs) = IntentFile::of_running(&self.state_dir).read().ok()?? else { return None };
            let response = with_former_rules(intent.last()?, *runs)?;
            let former = self.target_of(&Intent::Config(Box::new(response)), &rendered.source).ok()?;
            if !former.has_instance_of(acknowledged?) {
                return None;
            }
            former
        };
        (other.nvue != rendered.target.nvue).then_some(other)
    }

    /// Returns the configuration that the DPU has `acknowledged` last, without the public addresses that have left it
    /// since. Returns `None` if none has.
    pub(crate) fn without_left_addresses(&self, acknowledged: &Versions) -> Option<Target> {
        let wanted = self.last()?;
        let Intent::Config(mut former) = IntentFile::of_running(&self.state_dir).read().ok()?? else { return None };
        let mut has_lost_any = false;
        for interface in &mut former.tenant_interfaces {
            has_lost_any |= drop_left_addresses(interface, wanted);
        }
        if !has_lost_any {
            return None;
        }
        self.target_of(&Intent::Config(former), self.source())
            .ok()
            .filter(|former| former.has_instance_of(acknowledged))
    }

    /// Stands for a configuration of which only the names of the DHCP server's files matter.
    pub(crate) fn blank(&self) -> Option<Target> {
        self.target_of(&Intent::Isolated { last: None }, &Source::built_in()).ok()
    }

    /// Whether the host is to be isolated or quarantined.
    pub(crate) fn cuts_off_host(&self) -> bool {
        self.intent.as_ref().is_some_and(Intent::cuts_off_host)
    }

    /// Whether the site gives no tenant to a DPU whose policy file is not installed.
    pub(crate) fn requires_policy(&self) -> bool {
        self.last().and_then(|last| last.safeguards).is_some_and(|site| site.requires_policy)
    }

    /// The last usable configuration.
    pub(crate) fn last(&self) -> Option<&ManagedHostNetworkConfigResponse> {
        self.intent.as_ref().and_then(Intent::last)
    }

    /// Why the controller's last response is not usable, or why no response would be.
    pub(crate) fn fault(&self) -> Option<String> {
        let unusable = self.unusable.as_ref().map(|(_, reason)| reason.clone());
        unusable.or_else(|| self.own.fault())
    }

    /// `text` without the password of the configuration, which NVUE may quote.
    pub(crate) fn redacted(&self, text: &str) -> String {
        match self.last().and_then(|last| last.bgp_leaf_session_password.as_deref()) {
            Some(secret) if !secret.is_empty() => text.replace(secret, "***"),
            _ => text.to_owned(),
        }
    }
}
