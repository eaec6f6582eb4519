//! The data sources. Each has one attribute, which is a list of the site as a map by names.

use serde_json::{Map, Value as Json};

use crate::{
    api::Api,
    error::Result,
    object::{Object, text},
    schema::{
        Attribute,
        Mode::Output,
        Type::{Number, ObjectMap, Text},
    },
};

pub(crate) struct DataSource {
    pub(crate) type_name: &'static str,
    path: &'static str,
    /// The name of the list in the response, and of the attribute.
    list: &'static str,
    fields: &'static [Attribute],
}

pub(crate) const DATA_SOURCES: &[DataSource] = &[
    DataSource {
        type_name: "rackgate_instance_types",
        path: "instance-types",
        list: "types",
        fields: &[
            Attribute::new("name", Text, Output, "The name of the type."),
            Attribute::new("gpus", Number, Output, "The GPUs of one host."),
            Attribute::new("free", Number, Output, "The hosts that are free now."),
            Attribute::new("largest_in_rack", Number, Output, "The most free hosts in one rack."),
            Attribute::new("quota_left", Number, Output, "How many more the tenant may have; null without a quota."),
        ],
    },
    DataSource {
        type_name: "rackgate_images",
        path: "images",
        list: "images",
        fields: &[
            Attribute::new("name", Text, Output, "The name of the image."),
            Attribute::new("tenant", Text, Output, "Its owner; empty for an image of the site."),
            Attribute::new("sha256", Text, Output, "The file's checksum, if it has this one."),
            Attribute::new("sha512", Text, Output, "The file's checksum, if it has this one."),
        ],
    },
];

impl DataSource {
    pub(crate) fn attribute(&self) -> Attribute {
        Attribute::new(self.list, ObjectMap(self.fields), Output, "All that the tenant can use, by name.")
    }

    pub(crate) async fn read(&self, api: &Api) -> Result<Object> {
        let mut by_name = Map::new();
        for entry in api.list(self.path, self.list).await? {
            let name = text(&entry["name"]);
            // A tenant's own image hides the site's image of that name.
            if by_name.contains_key(name) && text(&entry["tenant"]).is_empty() {
                continue;
            }
            let fields: Json = self.fields.iter().map(|field| (field.name, entry[field.name].clone())).collect();
            by_name.insert(name.to_owned(), fields);
        }
        let mut state = Object::default();
        state.set(self.list, by_name);
        Ok(state)
    }
}
