//! Gives the refusal of an instance the field names of a server.
//!
//! A client that has sent `image` cannot act on a refusal of `instance_requests[0]: config.os.image.url`. So the position
//! in the batch is dropped, and then the field is renamed. The kind of the error and its explanation stay.

use crate::ops::error::OpError;

/// Each entry has the beginning of an instance's field, and the server's field for it. The first match counts.
const SERVER_FIELDS: [(&str, &str); 8] = [
    ("config.os.image", "image"),
    ("config.os.ssh_keys", "ssh_keys"),
    ("config.os.user_data", "user_data"),
    ("config.infiniband", "partition"),
    ("config.network_security_group_id", "security_group"),
    ("config.network", "vpc"),
    ("metadata.labels", "labels"),
    // A config is refused as a whole for its size, most of which is user data.
    ("config", "user_data"),
];

/// Returns the refusal of an instance with the server's field in place of the instance's.
pub(super) fn with_server_field(error: OpError) -> OpError {
    match error {
        OpError::InBatch { error, .. } => with_server_field(*error),
        OpError::InvalidArgument(message) => OpError::InvalidArgument(rename_field(message)),
        OpError::FailedPrecondition(message) => OpError::FailedPrecondition(rename_field(message)),
        error => error,
    }
}

fn rename_field(message: String) -> String {
    let Some((field, why)) = message.split_once(": ") else { return message };
    for (instance_field, server_field) in SERVER_FIELDS {
        if field.starts_with(instance_field) {
            return format!("{server_field}: {why}");
        }
    }
    message
}
