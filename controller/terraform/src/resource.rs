//! What the provider has to know about one kind of resource.

use std::time::Duration;

use async_trait::async_trait;
use serde_json::Value as Json;

use crate::{
    api::Api,
    check::{Run, Step},
    error::{Error, Result},
    object::Object,
    plan::{Change, Plan, Warning},
    schema::{Attribute, Mode, Type},
};

/// So long an apply waits for a resource that is [`Readiness::Lagging`].
pub(crate) const LAG_PATIENCE: Duration = Duration::from_secs(30);

/// Whether a resource works. The texts are the site's explanation.
pub(crate) enum Readiness {
    Ready,
    Pending(String),
    /// It works, but waits for something that may take until an operator acts.
    Lagging(String),
    Failed(String),
}

/// Each resource has the attributes `id` and `name`. The methods that ask the site return what it shows, by the names of
/// the schema.
#[async_trait]
pub(crate) trait Resource: Send + Sync {
    fn type_name(&self) -> &'static str;

    fn schema(&self) -> &'static [Attribute];

    /// Refuses a configuration. OpenTofu asks again once the unknown values are known.
    fn validate(&self, _config: &Object) -> Result<()> {
        Ok(())
    }

    /// Adds to a plan what the schema cannot say, or refuses the plan.
    fn review_update(&self, _plan: &mut Plan) -> Result<()> {
        Ok(())
    }

    fn review_creation(&self, _config: &Object) -> Result<()> {
        Ok(())
    }

    /// Returns the site's refusal of a configuration, or its warning. What is not known yet is not checked.
    async fn check(&self, _api: &Api, _run: &Run, _step: Step<'_>, _config: &Object) -> Result<Option<String>> {
        Ok(None)
    }

    /// Returns what a user has to check before a resource is replaced. OpenTofu drops the warnings of a successor's check.
    async fn warn_of_replacement(&self, _api: &Api, _prior: &Object) -> Result<Option<Warning>> {
        Ok(None)
    }

    /// Refuses to keep a resource that would stand in the way of another step of the plan.
    fn review_keeping(&self, _run: &Run, _prior: &Object) -> Result<()> {
        Ok(())
    }

    fn review_deletion(&self, _prior: &Object) -> Result<()> {
        Ok(())
    }

    /// Learns that the plan deletes a resource without a successor.
    fn note_deletion(&self, _prior: &Object) {}

    /// Returns what [`Self::admit_successor`] needs of a successor's configuration, or null.
    fn describe_successor(&self, _config: &Object) -> Json {
        Json::Null
    }

    /// Learns during the apply which successor follows the resource that is about to be deleted. An error keeps that
    /// resource.
    async fn admit_successor(&self, _api: &Api, _id: &str, _successor: Object) -> Result<()> {
        Ok(())
    }

    fn readiness(&self, _shown: &Object) -> Readiness {
        Readiness::Ready
    }

    /// Returns `None` if the resource is gone or is being deleted. An import may give a name for the id.
    async fn read(&self, api: &Api, id: &str) -> Result<Option<Object>>;

    /// Makes one change at the site, so that an error leaves nothing behind. A name that is taken is an error.
    async fn create(&self, api: &Api, planned: &Object) -> Result<Object>;

    /// Makes the further changes that a new resource needs.
    async fn finish_creation(&self, _api: &Api, _created: &Object) -> Result<()> {
        Ok(())
    }

    /// Makes the changes that have to wait until a new resource works.
    async fn finish_ready(&self, _api: &Api, _created: &Object) -> Result<()> {
        Ok(())
    }

    async fn update(&self, api: &Api, change: &Change) -> Result<Object>;

    /// Returns once the site has accepted the deletion. `fault` is that of the plan.
    async fn delete(&self, api: &Api, id: &str, fault: Option<&str>) -> Result<()>;

    /// Leaves a deletion to the site that it has refused because the resource is in use, or returns that `refusal`.
    async fn delete_when_unused(&self, _api: &Api, _id: &str, refusal: Error) -> Result<Warning> {
        Err(refusal)
    }
}

pub(crate) const ID: Attribute = Attribute::new("id", Type::Text, Mode::Output, "The site's id, or else the name.");
pub(crate) const NAME: Attribute = Attribute::new("name", Type::Text, Mode::Required, "Unique within the tenant.");

/// Gives an id to a resource that the site knows only by its name.
pub(crate) fn with_name_as_id(mut shown: Object) -> Object {
    shown.set("id", shown.get("name").clone());
    shown
}

/// Returns false for a VPC or a group whose deletion the site has accepted.
pub(crate) fn is_active(shown: &Object) -> bool {
    shown.text("state") != "deleting"
}

/// Explains the `state` and the `details` of a server or an address.
pub(crate) fn describe_state(shown: &Object) -> String {
    match shown.text("details") {
        "" => format!("its state is `{}`", shown.text("state")),
        details => format!("its state is `{}`: {details}", shown.text("state")),
    }
}
