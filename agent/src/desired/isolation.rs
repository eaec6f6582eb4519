//! Renders isolations. An isolation has no trial, so it keeps the underlay and the templates that have already run.

use proto::forge::ManagedHostNetworkConfigResponse;

use super::{Desired, Source, Target};
use crate::{
    render::Underlay,
    state::{Intent, IntentFile, Marker},
};

impl Desired {
    /// Returns an isolation to apply first, if the target is a quarantine that brings another change with it. That change
    /// can then have its trial, since a rollback leaves the host cut off.
    pub(crate) fn isolation_before_trial(&mut self, marker: &Marker) -> Option<Target> {
        let rendered = self.target.as_ref()?;
        if !rendered.target.duties.quarantine || rendered.target.nvue == marker.nvue {
            return None;
        }
        let mut without_quarantine = self.last()?.clone();
        without_quarantine.managed_host_config.as_mut()?.quarantine_state = None;
        let rest = self.target_of(&Intent::Config(Box::new(without_quarantine)), &rendered.source);
        if rest.is_ok_and(|rest| rest.nvue == marker.nvue) {
            return None;
        }
        let isolation = self.tried_isolation()?;
        let source = self.source_for(&isolation);
        self.target_of(&isolation, &source).ok().or_else(|| self.built_in_isolation(&isolation))
    }

    /// Returns the intent to isolate the host on the underlay that has run last, if that is on record.
    pub(super) fn tried_isolation(&self) -> Option<Intent> {
        IntentFile::of_underlay(&self.state_dir).read().ok()?.map(Intent::isolated)
    }

    /// Returns the built-in isolation. Its underlay is the one that has run last, or else that of an intent or of the one
    /// before it.
    pub(super) fn built_in_isolation(&self, intent: &Intent) -> Option<Target> {
        let tried = self.tried_isolation();
        let candidates = [tried.as_ref().and_then(Intent::last), intent.last(), self.last()];
        let last = candidates.into_iter().flatten().find(|last| Underlay::try_from(*last).is_ok());
        self.target_of(&Intent::Isolated { last: last.cloned().map(Box::new) }, &Source::built_in()).ok()
    }

    /// Records that the intent's underlay and templates run. A record that is outdated must not stay.
    pub(super) fn note_tried_underlay(&self) {
        let Some(intent @ Intent::Config(runs)) = &self.intent else { return };
        let tried = self.tried_isolation();
        if tried.as_ref().and_then(Intent::last).is_some_and(|tried| has_same_underlay(tried, runs)) {
            return;
        }
        let file = IntentFile::of_underlay(&self.state_dir);
        file.write(intent).unwrap_or_else(|_| file.discard());
    }
}

/// Returns true if both responses give the same isolation.
fn has_same_underlay(one: &ManagedHostNetworkConfigResponse, other: &ManagedHostNetworkConfigResponse) -> bool {
    let [one_digest, other_digest] = [one, other].map(|it| it.software.as_ref().map(|sent| &sent.templates_sha256));
    one_digest == other_digest && Underlay::try_from(one).ok() == Underlay::try_from(other).ok()
}
