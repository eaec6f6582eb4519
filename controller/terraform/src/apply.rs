//! Carries out a plan.
//!
//! # Invariant
//!
//! What the site has accepted is in the state before anything waits for it.
//!
//! # The failure that it prevents
//!
//! A server takes many minutes to become ready. If a failed or interrupted wait returned only its error, the tenant
//! would pay for a server that OpenTofu no longer knows.

use std::time::Instant;

use crate::{
    api::Api,
    error::{Error, Result},
    object::Object,
    plan::{Change, Warning},
    resource::{LAG_PATIENCE, Readiness, Resource},
    state::{Private, fill_unknown},
};

/// One resource during an apply. OpenTofu gets `state` and `private` back, also after an error.
pub(crate) struct Apply<'a> {
    pub(crate) resource: &'a dyn Resource,
    pub(crate) api: &'a Api,
    pub(crate) state: Option<Object>,
    pub(crate) private: Private,
    pub(crate) warnings: Vec<Warning>,
}

impl Apply<'_> {
    /// Creates or updates the resource, or deletes it if nothing is planned.
    pub(crate) async fn run(&mut self, planned: Option<Object>) -> Result<()> {
        // What the plan has passed on must not stay in the state.
        self.private.predecessor = None;
        let fault = self.private.fault.take();
        let successor = self.private.successor.take();
        self.private.claim_for(self.api.owner())?;
        match (self.state.clone(), planned) {
            (None, Some(planned)) => self.create(&planned).await,
            (Some(prior), Some(planned)) => self.update(&Change { prior, planned }).await,
            (Some(prior), None) => {
                let id = prior.text("id");
                if !successor.is_null() {
                    self.resource.admit_successor(self.api, id, successor.into()).await?;
                }
                match self.resource.delete(self.api, id, fault.as_deref()).await {
                    Err(refusal) if refusal.has_reason("in_use") => {
                        self.warnings.push(self.resource.delete_when_unused(self.api, id, refusal).await?);
                    }
                    decided => decided?,
                }
                self.state = None;
                Ok(())
            }
            (None, None) => Ok(()),
        }
    }

    async fn create(&mut self, planned: &Object) -> Result<()> {
        let schema = self.resource.schema();
        let shown = self.resource.create(self.api, planned).await?;
        if shown.text("id").is_empty() {
            return Err(Error::Incomplete("an id"));
        }
        for attribute in schema {
            self.private.remember(attribute, &shown);
        }
        let created = self.state.insert(fill_unknown(schema, planned, &shown));
        self.resource.finish_creation(self.api, created).await?;
        let created = created.clone();
        self.wait_until_ready(shown.text("id"), planned).await?;
        self.resource.finish_ready(self.api, &created).await
    }

    async fn update(&mut self, change: &Change) -> Result<()> {
        let schema = self.resource.schema();
        let shown = self.resource.update(self.api, change).await?;
        self.state = Some(fill_unknown(schema, &change.planned, &shown));
        let mut must_wait = false;
        for attribute in schema.iter().filter(|attribute| change.changes(attribute.name)) {
            self.private.remember(attribute, &shown);
            must_wait |= attribute.is_awaited;
        }
        if must_wait {
            self.wait_until_ready(change.id(), &change.planned).await?;
        }
        Ok(())
    }

    async fn wait_until_ready(&mut self, id: &str, planned: &Object) -> Result<()> {
        let mut wait = self.api.wait();
        let began = Instant::now();
        loop {
            let shown = self.resource.read(self.api, id).await?.ok_or_else(|| Error::Missing(id.to_owned()))?;
            self.state = Some(fill_unknown(self.resource.schema(), planned, &shown));
            match self.resource.readiness(&shown) {
                Readiness::Ready => return Ok(()),
                Readiness::Lagging(detail) if began.elapsed() > LAG_PATIENCE => {
                    self.warnings
                        .push(Warning { summary: format!("`{}` is not settled yet", shown.text("name")), detail });
                    return Ok(());
                }
                Readiness::Pending(why) | Readiness::Lagging(why) => wait.pause(why).await?,
                Readiness::Failed(why) => return Err(Error::Failed(why)),
            }
        }
    }
}
