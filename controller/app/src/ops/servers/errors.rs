//! Gives the refusal of an instance the field names of a server.
//!
//! A client that has sent `image` cannot act on a refusal of `instance_requests[0]: config.os.image.url`. So the position
//! in the batch is dropped, and then the field is renamed. The kind of the error and its explanation stay.

use crate::ops::{
    detailed_error::{DetailedError, field_error},
    error::OpError,
    reason::Reason,
};

/// Each entry has the beginning of an instance's field, and the server's field for it. The first match counts.
const SERVER_FIELDS: &[(&str, &str)] = &[
    ("config.os.image", "image"),
    ("config.os.ssh_keys", "ssh_keys"),
    ("config.os.user_data", "user_data"),
    ("config.os", "install"),
    ("config.dpu_extension_services", "services"),
    ("config.tenant.hostname", "hostname"),
    ("config.tenant", "tenant"),
    ("machine_id", "host"),
    ("instance_type_id", "type"),
    ("metadata.name", "name"),
    ("config.infiniband", "partition"),
    ("config.network_security_group_id", "security_group"),
    ("config.network", "vpc"),
    ("metadata.labels", "labels"),
    // A config is refused as a whole for its size, most of which is user data.
    ("config", "user_data"),
];

/// Returns the refusal of an instance with the server's field in place of the instance's.
pub(super) fn with_server_field(refusal: DetailedError) -> DetailedError {
    let refusal = refusal.without_batch();
    let Some(fault) = refusal.fault() else { return refusal };
    let Some((_, server_field)) = SERVER_FIELDS.iter().find(|(start, _)| fault.field.starts_with(start)) else {
        return refusal;
    };
    renamed(refusal, server_field)
}

/// Works like [`with_server_field`] for a request that has `network` in place of `vpc`.
pub(super) fn with_network_field(refusal: DetailedError) -> DetailedError {
    let refusal = refusal.without_batch();
    let field = refusal.field().and_then(|field| field.strip_prefix("config.")).unwrap_or_default().to_owned();
    if field == "network" || field.starts_with("network.") {
        renamed(refusal, &field)
    } else {
        with_server_field(refusal)
    }
}

/// Returns the refusal of a system with the path that its field has in an update.
pub(super) fn within_next_system(refusal: DetailedError) -> DetailedError {
    let Some(field) = refusal.field().map(|field| format!("next_system.{field}")) else { return refusal };
    renamed(refusal, &field)
}

fn renamed(refusal: DetailedError, server_field: &str) -> DetailedError {
    let Some(fault) = refusal.fault() else { return refusal };
    match refusal.error() {
        OpError::PermissionDenied(_) => field_error(OpError::PermissionDenied, server_field, &fault.why),
        OpError::InvalidArgument(_) => field_error(OpError::InvalidArgument, server_field, &fault.why),
        OpError::FailedPrecondition(_) => field_error(OpError::FailedPrecondition, server_field, &fault.why),
        error if error.is_because(Reason::InUse) => {
            field_error(OpError::FailedPrecondition, server_field, &fault.why).because(Reason::InUse)
        }
        error if error.is_because(Reason::UnknownName) => {
            field_error(OpError::InvalidArgument, server_field, &fault.why).because(Reason::UnknownName)
        }
        error if error.is_because(Reason::NameTaken) => {
            field_error(OpError::AlreadyExists, server_field, &fault.why).because(Reason::NameTaken)
        }
        _ => DetailedError::from(OpError::from(refusal)).about(server_field),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_field_is_renamed_in_the_data_and_in_the_message() {
        for (instance_field, server_field) in [
            ("config.os.image.disk", "image"),
            ("config.network_security_group_id", "security_group"),
            ("config.network.interfaces[0]", "vpc"),
            ("name", "name"),
        ] {
            let refusal = field_error(OpError::FailedPrecondition, instance_field, "is wrong: mend it").in_batch(3);
            let renamed = with_server_field(refusal);
            assert_eq!(renamed.field(), Some(server_field));
            assert_eq!(renamed.to_string(), format!("{server_field}: is wrong: mend it"));
            assert!(matches!(renamed.error(), OpError::FailedPrecondition(_)));
        }
    }

    #[test]
    fn a_message_that_only_looks_like_a_field_is_not_rewritten() {
        let message = "configuring the host failed: try again";
        let refusal = with_server_field(OpError::FailedPrecondition(message.to_owned()).into());
        assert_eq!(refusal.to_string(), message);
        assert_eq!(refusal.field(), None);
    }
}
