//! Features that a site says it has, and for which none of its services may work. For the warnings at the start.

use rules::{RuleSet, Site};

/// Where hosts wait for a service that is missing; `is_served` says whether one may do an action.
pub(super) fn warnings(rules: &RuleSet, site: &Site, is_served: impl Fn(&str) -> bool) -> Vec<String> {
    let features = [
        ("attestation", &site.attestation, "attestation.measure"),
        ("spdm", &site.spdm, "attestation.start_spdm"),
        ("bom_validation", &site.bom_validation, "sku.find_match"),
        ("infiniband", &site.infiniband, "infiniband.attach"),
        ("nvlink", &site.nvlink, "nvlink.attach"),
        ("supernics", &site.supernics, "nics.use_tenant"),
        ("dpf", &site.dpf, "dpf.register"),
    ];
    let is_own = |action: &str| {
        (action == "sku.find_match" && !site.skus.is_empty())
            || (action == "infiniband.attach" && site.fabric_agent)
            || (action == "attestation.measure" && site.measured_boot)
    };
    let is_served = |action: &str| is_served(action) || is_own(action);
    // Of a site that sets nothing, these are all that the rules read.
    let read = rules.unset_switches(&Site::default());
    let missing = features.into_iter().filter(|(_, has, action)| has.known() == Some(&true) && !is_served(action));
    let warning = |(name, _, action)| {
        let at = &read.iter().find(|switch| switch.name == name)?.at;
        Some(format!(
            "{at}: [site] sets `{name}`, but [access.services] has nobody for `{action}`: hosts wait until \
             an operator or observer reports it"
        ))
    };
    missing.filter_map(warning).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_feature_without_its_service_is_named_with_its_place() {
        let pack = "initial(\"A\"); state(\"A\").terminal().no_sla()\n\
                    .wait(\"a\").when(|h| h.site.dpf || h.site.nvlink || h.site.spdm).wait(\"b\");";
        let rules = rules::load_files([("a.rhai".to_owned(), pack.to_owned())], &Default::default()).unwrap();
        let site = toml::from_str("dpf = true\nnvlink = true\nspdm = false\ninfiniband = true").unwrap();
        let [warning] = warnings(&rules, &site, |action| action == "nvlink.attach").try_into().unwrap();
        assert!(warning.starts_with("a.rhai:2:") && warning.contains("has nobody for `dpf.register`"), "{warning}");
    }
}
