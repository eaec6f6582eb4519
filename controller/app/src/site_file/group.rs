//! Reads the file of a security group.

use std::path::Path;

use proto::site::SecurityGroup;

use super::{
    document::{SiteFileError, read_document, read_file},
    traffic_rules,
};

/// The group that a file describes, without its name and tenant.
///
/// # Errors
/// All errors, or the ambiguous values.
pub fn read_security_group(path: &Path) -> Result<SecurityGroup, SiteFileError> {
    let shape = "a security group is a mapping of `stateful_egress` and `rules`";
    let document = read_file(path, |file, text| {
        read_document(file, from_response(text).as_deref().unwrap_or(text), shape, |root, _| {
            root.only(&["stateful_egress", "rules"]);
            if root.keys().all(|key| key != "rules") {
                root.fault("rules", "is missing: write `rules: []` for a group without rules");
            }
            root.not_empty("stateful_egress", "write true or false");
            SecurityGroup {
                stateful_egress: root.value("stateful_egress").unwrap_or_default(),
                rules: traffic_rules::read(root, "rules").0,
                ..SecurityGroup::default()
            }
        })
    })?;
    document.ambiguities.map_or(Ok(document.content), Err)
}

/// Turns a response of the API, in JSON or YAML, into a group's file. A response is known by its version. The file lacks
/// the fields that name the group, and those that are unset.
fn from_response(text: &str) -> Option<String> {
    // Other files are not parsed here, where the limits of `read_document` do not apply.
    if !text.contains("tenant_organization_id") && !text.trim_start().starts_with('{') {
        return None;
    }
    let mut group: serde_json::Map<_, _> =
        serde_json::from_str(text).ok().or_else(|| serde_yaml::from_str(text).ok())?;
    group.remove("version")?;
    group.retain(|key, _| !["name", "tenant_organization_id", "state"].contains(&key.as_str()));
    for rule in group.get_mut("rules")?.as_array_mut()? {
        rule.as_object_mut()?.retain(|_, value| *value != "");
    }
    serde_json::to_string_pretty(&group).ok()
}
