//! The comments of the .proto files, which are the descriptions of the document.

use std::collections::HashMap;

use prost_reflect::{DescriptorPool, FileDescriptor};
use serde_json::Value;

/// By file name, and by the path of a declaration in that file's descriptor.
pub(super) struct Comments(HashMap<(String, Vec<i32>), String>);

impl Comments {
    pub(super) fn of(pool: &DescriptorPool) -> Self {
        let mut comments = HashMap::new();
        for file in pool.files() {
            for location in file.file_descriptor_proto().source_code_info.iter().flat_map(|info| &info.location) {
                let text = location.leading_comments().split_whitespace().collect::<Vec<_>>().join(" ");
                // This marks additions to NICo's protocol, and tells a user of the HTTP API nothing.
                let text = text.trim_start_matches("Our own.").trim_start();
                if !text.is_empty() {
                    comments.insert((file.name().to_owned(), location.path.clone()), text.to_owned());
                }
            }
        }
        Self(comments)
    }

    /// The object, with the comment on a declaration as its description.
    pub(super) fn describe(&self, mut object: Value, file: &FileDescriptor, path: &[i32]) -> Value {
        if let Some(comment) = self.0.get(&(file.name().to_owned(), path.to_vec())) {
            object["description"] = comment.as_str().into();
        }
        object
    }
}
