//! A public SSH key, which servers name.

use async_trait::async_trait;

use crate::{
    api::Api,
    check::{Run, Step},
    error::Result,
    object::Object,
    plan::{Change, Plan, Warning},
    resource::{ID, NAME, Resource, with_name_as_id},
    schema::{Attribute, Mode::Required, Type::Text, same_trimmed},
};

const PATH: &str = "ssh-keys";
const SCHEMA: &[Attribute] = &[
    ID,
    NAME.replacing(),
    Attribute::new("public_key", Text, Required, "A line of `authorized_keys`.")
        .compared_by(same_trimmed)
        .shown_differently(),
];

pub(super) struct SshKey;

#[async_trait]
impl Resource for SshKey {
    fn type_name(&self) -> &'static str {
        "rackgate_ssh_key"
    }

    fn schema(&self) -> &'static [Attribute] {
        SCHEMA
    }

    fn review_update(&self, plan: &mut Plan) -> Result<()> {
        if plan.change.changes("public_key") {
            plan.warnings.push(Warning {
                summary: format!("Installed servers keep the former key `{}`", plan.change.id()),
                detail: "A server gets its keys when it is installed. Edit `authorized_keys` on those that run.".into(),
            });
        }
        Ok(())
    }

    async fn check(&self, api: &Api, _run: &Run, step: Step<'_>, config: &Object) -> Result<Option<String>> {
        if config.is_unknown("public_key") {
            return Ok(None);
        }
        api.check_put("ssh_key", config.body(&["name", "public_key"]), !step.holds(config.text("name"))).await
    }

    async fn read(&self, api: &Api, id: &str) -> Result<Option<Object>> {
        Ok(api.get(&[PATH, id]).await?.map(with_name_as_id))
    }

    async fn create(&self, api: &Api, planned: &Object) -> Result<Object> {
        api.put_new(&[PATH, planned.text("name")], planned.body(&["public_key"])).await.map(with_name_as_id)
    }

    async fn update(&self, api: &Api, change: &Change) -> Result<Object> {
        api.put(&[PATH, change.id()], change.planned.body(&["public_key"])).await.map(with_name_as_id)
    }

    async fn delete(&self, api: &Api, id: &str, _fault: Option<&str>) -> Result<()> {
        api.delete(&[PATH, id]).await
    }
}
