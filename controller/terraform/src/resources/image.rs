//! A tenant's own disk image, which servers name.

use async_trait::async_trait;

use crate::{
    api::Api,
    check::{Run, Step},
    error::Result,
    object::Object,
    plan::Change,
    resource::{ID, NAME, Resource, with_name_as_id},
    schema::{
        Attribute,
        Mode::{EmptyByDefault, Required},
        Type::Text,
        same_in_any_case, same_trimmed,
    },
};

const PATH: &str = "images";
const FIELDS: &[&str] = &["url", "sha256", "sha512", "ca_pem", "disk"];
const SCHEMA: &[Attribute] = &[
    ID,
    NAME.replacing(),
    // The site shows `***` for the credentials and the query of a URL.
    Attribute::new("url", Text, Required, "Where hosts download it.").sensitive().shown_differently(),
    checksum("sha256"),
    checksum("sha512"),
    Attribute::new("ca_pem", Text, EmptyByDefault, "The private CA of the image's server.")
        .compared_by(same_trimmed)
        .shown_differently(),
    Attribute::new("disk", Text, EmptyByDefault, "The disk for the system, such as `size=480GB`.").shown_differently(),
];

const fn checksum(name: &'static str) -> Attribute {
    Attribute::new(name, Text, EmptyByDefault, "The file's checksum. Give one of the two.")
        .compared_by(same_in_any_case)
        .shown_differently()
}

pub(super) struct Image;

#[async_trait]
impl Resource for Image {
    fn type_name(&self) -> &'static str {
        "rackgate_image"
    }

    fn schema(&self) -> &'static [Attribute] {
        SCHEMA
    }

    async fn check(&self, api: &Api, _run: &Run, step: Step<'_>, config: &Object) -> Result<Option<String>> {
        if config.has_unknown(FIELDS) {
            return Ok(None);
        }
        api.check_put("image", config.body(&[FIELDS, &["name"]].concat()), !step.holds(config.text("name"))).await
    }

    async fn read(&self, api: &Api, id: &str) -> Result<Option<Object>> {
        match api.get(&[PATH, id]).await? {
            // Once the tenant's image is gone, its name can stand for an image of the site.
            Some(image) if image.text("tenant").is_empty() => Ok(None),
            found => Ok(found.map(with_name_as_id)),
        }
    }

    async fn create(&self, api: &Api, planned: &Object) -> Result<Object> {
        api.put_new(&[PATH, planned.text("name")], planned.body(FIELDS)).await.map(with_name_as_id)
    }

    async fn update(&self, api: &Api, change: &Change) -> Result<Object> {
        api.put(&[PATH, change.id()], change.planned.body(FIELDS)).await.map(with_name_as_id)
    }

    async fn delete(&self, api: &Api, id: &str, _fault: Option<&str>) -> Result<()> {
        api.delete(&[PATH, id]).await
    }
}
