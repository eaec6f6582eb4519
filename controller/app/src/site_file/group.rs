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
        read_document(file, text, shape, |root, _| {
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
