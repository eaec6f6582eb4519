//! Renders isolations. An isolation has no trial, so it keeps the underlay and the templates that have already run.

use proto::forge::{ManagedHostNetworkConfig, ManagedHostNetworkConfigResponse};

use super::{Desired, Source, Target};
use crate::{
    render::Underlay,
    state::{Digest, Intent, IntentFile, Marker},
};

impl Desired {
    /// Returns true if the target is a quarantine that may bring another change with it, compared with what the marker has.
    pub(crate) fn quarantine_brings_change(&self, marker: Option<&Marker>) -> bool {
        let Some(rendered) = self.target.as_ref().filter(|rendered| rendered.target.duties.quarantine) else {
            return false;
        };
        let Some((marker, wanted)) = marker.zip(self.last()) else { return true };
        if rendered.target.nvue == marker.nvue {
            return false;
        }
        let rest =
            rendered.nvue_without_quarantine.get_or_init(|| self.nvue_without_quarantine(wanted, &rendered.source));
        rest.as_ref() != Some(&marker.nvue)
    }

    /// Returns the digest of the NVUE text that a response would have without its quarantine, if that can be rendered.
    fn nvue_without_quarantine(&self, response: &ManagedHostNetworkConfigResponse, source: &Source) -> Option<Digest> {
        let mut open = Box::new(response.clone());
        if let Some(managed) = &mut open.managed_host_config {
            managed.quarantine_state = None;
        }
        self.target_of(&Intent::Config(open), source).ok().map(|target| target.nvue)
    }

    /// Returns the isolation on the underlay that has run last, if that is on record.
    pub(crate) fn isolation_as_tried(&mut self) -> Option<Target> {
        let isolation = self.tried_isolation()?;
        let source = self.source_for(&isolation);
        self.target_of(&isolation, &source).ok().or_else(|| self.built_in_isolation(&isolation))
    }

    /// Returns true if the controller wants another underlay, or other templates, than those that are known to have run.
    pub(crate) fn has_untried_underlay(&self) -> bool {
        let tried = self.tried_isolation();
        let both = tried.as_ref().and_then(Intent::last).zip(self.last());
        both.is_some_and(|(tried, wanted)| !has_same_underlay(tried, wanted))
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
        let Some(Intent::Config(runs)) = &self.intent else { return };
        let tried = self.tried_isolation();
        if tried.as_ref().and_then(Intent::last).is_some_and(|tried| has_same_underlay(tried, runs)) {
            return;
        }
        let file = IntentFile::of_underlay(&self.state_dir);
        file.write(&Intent::Config(Box::new(only_underlay(runs)))).unwrap_or_else(|_| file.discard());
    }
}

/// Returns the part of a response that an isolation is rendered from. Its record outlasts the tenant, so it must have nothing
/// of the tenant's.
fn only_underlay(response: &ManagedHostNetworkConfigResponse) -> ManagedHostNetworkConfigResponse {
    let loopback = response.managed_host_config.as_ref().map(|managed| managed.loopback_ip.clone());
    ManagedHostNetworkConfigResponse {
        asn: response.asn,
        route_servers: response.route_servers.clone(),
        bgp_leaf_session_password: response.bgp_leaf_session_password.clone(),
        network_virtualization_type: response.network_virtualization_type,
        managed_host_config: loopback.map(|loopback_ip| ManagedHostNetworkConfig { loopback_ip, ..Default::default() }),
        safeguards: response.safeguards,
        software: response.software.clone(),
        ..Default::default()
    }
}

/// Returns true if both responses give the same isolation.
fn has_same_underlay(one: &ManagedHostNetworkConfigResponse, other: &ManagedHostNetworkConfigResponse) -> bool {
    let [one_digest, other_digest] = [one, other].map(|it| it.software.as_ref().map(|sent| &sent.templates_sha256));
    one_digest == other_digest && Underlay::try_from(one).ok() == Underlay::try_from(other).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_record_of_an_underlay_has_all_of_that_and_nothing_of_the_tenant() {
        let text = include_str!("../../../tests/fixtures/nvue/docs_example_etv.input.json");
        let mut response: ManagedHostNetworkConfigResponse = serde_json::from_str(text).unwrap();
        response.bgp_leaf_session_password = Some("secret".to_owned());
        response.safeguards.get_or_insert_default().password_on_all_dpus = true;
        response.instance = Some(Default::default());
        assert!(!response.tenant_interfaces.is_empty());

        let record = only_underlay(&response);
        assert_eq!(Underlay::try_from(&record).unwrap(), Underlay::try_from(&response).unwrap());
        assert!(record.instance.is_none() && record.instance_id.is_none() && record.tenant_interfaces.is_empty());
    }
}
