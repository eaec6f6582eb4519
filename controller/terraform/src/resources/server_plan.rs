//! A server's attributes, and what a change of each means.
//!
//! # Invariant
//!
//! A disk is wiped or overwritten only by a plan that shows it: as a replacement, or as a change of `reinstallations`
//! with a warning. An update reinstalls only if that attribute changes.

use data_encoding::HEXLOWER;
use ring::digest::{SHA256, digest};
use serde_json::Value as Json;

use crate::{
    error::{Error, Result},
    object::{Object, Value, items, text},
    plan::{Change, Plan, Warning, forget_status},
    resource::{ID, NAME},
    schema::{
        Attribute,
        Mode::{EmptyByDefault, KeptByDefault, Output, SiteDefault, Status},
        Type::{Bool, Number, Text, TextList, TextMap, TextSet},
        same_in_any_order,
    },
};

/// The site never returns user data. After an import or a drift, the state has this prefix and the digest instead.
pub(super) const DIGEST_PREFIX: &str = "sha256:";
/// Only an installation changes these.
const INSTALLED: &[&str] = &["image", "user_data"];

pub(super) const SCHEMA: &[Attribute] = &[
    ID,
    NAME.replacing(),
    Attribute::new("type", Text, SiteDefault, "May be left out if the site has one type.").replacing(),
    Attribute::new("vpc", Text, SiteDefault, "May be left out if the tenant has one VPC.").replacing(),
    Attribute::new("placement_group", Text, KeptByDefault, "The servers with one value share a rack.").replacing(),
    // The site goes by the smallest size in a group, so only a smaller one changes a server.
    Attribute::new("placement_group_size", Number, EmptyByDefault, "The group begins in a rack with room for so many.")
        .compared_by(is_no_smaller_size)
        .never_refreshed(),
    Attribute::new("same", Text, KeptByDefault, "What the group shares instead: a label's key, or `rack=NAME`.")
        .compared_by(same_placement)
        .replacing(),
    Attribute::new("image", Text, KeptByDefault, "The name of an image. A change replaces or reinstalls the server."),
    Attribute::new("user_data", Text, EmptyByDefault, "For cloud-init. A change replaces or reinstalls the server.")
        .compared_by(same_user_data)
        .shown_differently()
        .sensitive(),
    Attribute::new("ssh_keys", TextSet, EmptyByDefault, "Names of keys, or public keys, for the next installation.")
        .compared_by(same_in_any_order)
        .shown_differently(),
    Attribute::new("security_group", Text, EmptyByDefault, "The name of a group.").awaited(),
    Attribute::new("partition", Text, EmptyByDefault, "The name of an InfiniBand partition.").awaited(),
    Attribute::new("labels", TextMap, EmptyByDefault, "All its labels."),
    Attribute::new("protected", Bool, EmptyByDefault, "The site refuses to delete or reinstall it."),
    Attribute::new(
        "reinstall_in_place",
        Bool,
        EmptyByDefault,
        "A new image or user data overwrites the system's disk.",
    ),
    Attribute::new(
        "replace_as_broken",
        Text,
        EmptyByDefault,
        "A new text replaces the server, and reports this fault.",
    ),
    Attribute::new("rack", Text, Output, "The rack of its host."),
    Attribute::new("addresses", TextList, Output, "Its private addresses."),
    Attribute::new("installed_ssh_keys", TextSet, Output, "The keys of the provider's last installation.")
        .never_refreshed(),
    Attribute::new("reinstallations", Number, Output, "How often the provider has overwritten its system.").awaited(),
    Attribute::new("state", Text, Status, "Such as `ready`."),
    Attribute::new("details", Text, Status, "What it waits for, or what is wrong with it."),
    Attribute::new("conditions", TextList, Status, "What is in its way, such as `degraded`."),
];

pub(super) fn review(plan: &mut Plan) -> Result<()> {
    review_fault(plan)?;
    let mut to_install = plan.change.changed(INSTALLED);
    // Without an image, there is nothing to install in place.
    if !plan.change.planned.is_true("reinstall_in_place") || plan.change.planned.get("image") == "" {
        plan.replaced_for.append(&mut to_install);
    }
    if !plan.replaced_for.is_empty() {
        return check_unprotected(&plan.change.prior);
    }
    if let Err(refusal) = check_placement(&plan.change.planned) {
        let summary = format!("The `same` of `{}` has no effect", plan.change.prior.text("name"));
        plan.warnings.push(Warning { summary, detail: format!("{refusal}.") });
    }
    if needs_another_installation(&plan.change) {
        plan_reinstallation(plan, true, "its last installation has failed");
    } else if !to_install.is_empty() {
        check_unprotected(&plan.change.prior)?;
        // OpenTofu plans again once all is known. If the values then turn out unchanged, nothing is reinstalled.
        let is_certain = !to_install.iter().all(|cause| plan.change.planned.is_unknown(cause));
        plan_reinstallation(plan, is_certain, &format!("a change of `{}`", to_install.join("` and `")));
    } else if plan.change.changes("ssh_keys") {
        plan.warnings.push(Warning {
            summary: format!("The server `{}` keeps its former keys", plan.change.prior.text("name")),
            detail: "It gets `ssh_keys` with its next installation. Until then, edit its `authorized_keys`.".into(),
        });
    }
    Ok(())
}

/// The site would refuse too, but by then an apply has deleted what depends on the server, such as its address.
pub(super) fn check_unprotected(prior: &Object) -> Result<()> {
    if prior.is_true("protected") {
        return Err(Error::Protected(prior.text("name").to_owned()));
    }
    Ok(())
}

/// Each server is created by a request of its own, so without a group there is none that it could share a rack with.
pub(super) fn check_placement(config: &Object) -> Result<()> {
    let has_group = !config.text("placement_group").is_empty() || config.is_unknown("placement_group");
    let same = config.text("same");
    if !has_group && !same.is_empty() && !same.starts_with("rack=") {
        return Err(Error::invalid("same", "needs `placement_group`, unless it names a rack as `rack=NAME`"));
    }
    Ok(())
}

fn needs_another_installation(Change { prior, planned }: &Change) -> bool {
    let has_failed = items(prior.get("conditions")).contains(&Json::from("installation_failed"));
    has_failed && planned.is_true("reinstall_in_place") && planned.get("image") != "" && !prior.is_true("protected")
}

fn review_fault(plan: &mut Plan) -> Result<()> {
    let attribute = "replace_as_broken";
    if plan.change.planned.is_unknown(attribute) {
        return Err(Error::invalid(attribute, "must be known when the plan is made"));
    }
    let fault = plan.change.planned.text(attribute);
    if plan.change.changes(attribute) && !fault.trim().is_empty() {
        plan.fault = Some(fault.to_owned());
        plan.replaced_for.push(attribute);
    }
    Ok(())
}

fn plan_reinstallation(plan: &mut Plan, is_certain: bool, cause: &str) {
    let planned = &mut plan.change.planned;
    if is_certain {
        let so_far = planned.get("reinstallations").as_u64().unwrap_or_default();
        planned.set("reinstallations", so_far + 1);
    } else {
        planned.set_value("reinstallations", Value::unknown());
    }
    forget_status(SCHEMA, planned);
    planned.set_value("installed_ssh_keys", Value::unknown());
    plan.warnings.push(Warning {
        summary: format!("The system's disk of `{}` will be overwritten", planned.text("name")),
        detail: format!("The server has `reinstall_in_place`, and {cause}."),
    });
}

fn is_no_smaller_size(prior: &Json, wanted: &Json) -> bool {
    wanted.as_u64().is_none_or(|wanted| wanted == 0 || wanted >= prior.as_u64().unwrap_or_default())
}

fn same_placement(one: &Json, other: &Json) -> bool {
    let is_default = |same| matches!(text(same), "" | "rack");
    one == other || (is_default(one) && is_default(other))
}

fn same_user_data(one: &Json, other: &Json) -> bool {
    stored_digest(text(one)) == stored_digest(text(other))
}

/// Returns the digest of user data as the site stores it, which is without what editors add.
fn stored_digest(user_data: &str) -> String {
    if let Some(digest) = user_data.strip_prefix(DIGEST_PREFIX) {
        return digest.to_owned();
    }
    let mut stored = user_data.trim_start_matches(['\u{feff}', '\r', '\n']).to_owned();
    if stored.starts_with('#') {
        stored = stored.replace("\r\n", "\n");
    }
    HEXLOWER.encode(digest(&SHA256, stored.as_bytes()).as_ref())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{plan::plan_update, state::conform, validate::validate};

    fn plan(prior: Json, config: impl Into<Object>) -> Result<Plan> {
        let mut config = config.into();
        config.set("name", "web");
        let mut prior = conform(SCHEMA, &prior.into());
        prior.set("name", "web");
        let mut plan = plan_update(SCHEMA, prior, &config);
        review(&mut plan)?;
        Ok(plan)
    }

    #[test]
    fn only_what_needs_another_host_or_system_replaces_a_server() {
        for name in ["type", "vpc", "placement_group", "same", "image", "user_data", "replace_as_broken"] {
            assert_eq!(plan(json!({}), json!({name: "new"})).unwrap().replaced_for, [name]);
            assert!(matches!(plan(json!({"protected": true}), json!({name: "new"})), Err(Error::Protected(_))));
        }
        let config = json!({"ssh_keys": ["bob"], "security_group": "a", "partition": "b", "reinstall_in_place": true});
        let plan = plan(json!({"image": "debian", "replace_as_broken": "GPU 3 is gone"}), config).unwrap();
        assert!(plan.replaced_for.is_empty() && plan.fault.is_none() && !plan.change.changes("reinstallations"));
    }

    #[test]
    fn a_reinstallation_shows_even_if_its_cause_is_not_known_yet() {
        for user_data in [Value::Known(json!("#!/bin/sh")), Value::unknown()] {
            let mut config = Object::from(json!({"reinstall_in_place": true}));
            config.set_value("user_data", user_data);
            assert!(plan(json!({"image": "debian", "protected": true}), config.clone()).is_err());
            let plan = plan(json!({"image": "debian"}), config).unwrap();
            assert!(plan.replaced_for.is_empty() && plan.change.changes("reinstallations"));
            assert_eq!(plan.warnings[0].summary, "The system's disk of `web` will be overwritten");
        }
    }

    #[test]
    fn a_failed_installation_is_repeated_only_in_place_and_unprotected() {
        for (in_place, protected, is_repeated) in [(true, false, true), (false, false, false), (true, true, false)] {
            let config = json!({"image": "debian", "reinstall_in_place": in_place, "protected": protected});
            let mut prior = config.clone();
            prior["conditions"] = json!(["installation_failed"]);
            assert_eq!(plan(prior, config).unwrap().change.changes("reinstallations"), is_repeated);
        }
    }

    #[test]
    fn a_generated_configuration_may_have_what_the_site_shows_as_empty() {
        let config = json!({"same": "", "placement_group": "", "image": "", "reinstall_in_place": true});
        assert!(validate(SCHEMA, &config.clone().into()).is_ok());
        assert!(validate(SCHEMA, &json!({"vpc": ""}).into()).is_err());
        assert_eq!(plan(json!({"image": "debian"}), config).unwrap().replaced_for, ["image"]);
    }

    #[test]
    fn neither_an_import_nor_an_editor_changes_user_data() {
        let digest_of_abc = "sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        for (prior, config) in [(digest_of_abc, "abc"), ("#cloud-config\n", "\u{feff}#cloud-config\r\n")] {
            let change = plan(json!({"user_data": prior}), json!({"user_data": config})).unwrap().change;
            assert_eq!(change.planned, change.prior);
        }
    }
}
