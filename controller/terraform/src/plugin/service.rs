//! Answers the calls of the plugin protocol. A failure is a diagnostic in the response, which OpenTofu shows at the
//! resource's place in the configuration.

use std::{env, sync::OnceLock};

use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status};

use super::wire::{
    self, decode, encode, failure,
    provider::{
        ApplyResponse, Capabilities, ChangeRequest, ConfigureRequest, Diagnostics, Empty, ImportRequest,
        ImportResponse, Path, PlanResponse, ReadRequest, ReadResponse, Schemas, StateResponse, TypedValue,
        UpgradeRequest, path::Step, provider_server::Provider,
    },
};
use crate::{
    api::{Api, SETTINGS, Settings},
    apply::Apply,
    check::{self, Run, judge},
    data_sources::DATA_SOURCES,
    error::{Error, Result},
    object::Object,
    plan::{Change, Warning, plan_creation, plan_update},
    resource::{Readiness, Resource},
    resources,
    state::{Predecessor, Private, conform, refresh},
    validate::validate,
};

type Answer<T> = Result<Response<T>, Status>;

pub(super) struct Service {
    resources: Vec<Box<dyn Resource>>,
    api: OnceLock<Api>,
    run: Run,
    interrupted: CancellationToken,
}

impl Service {
    pub(super) fn new(interrupted: CancellationToken) -> Self {
        Self { resources: resources::all(), api: OnceLock::new(), run: Run::default(), interrupted }
    }

    fn resource(&self, type_name: &str) -> Result<&dyn Resource> {
        let found = self.resources.iter().find(|resource| resource.type_name() == type_name);
        found.map(Box::as_ref).ok_or(Error::Protocol("an unknown type of resource"))
    }

    fn api(&self) -> Result<&Api> {
        self.api.get().ok_or(Error::Protocol("a call before its configuration"))
    }

    async fn configure(&self, request: ConfigureRequest) -> Result<()> {
        let config = decode(request.config)?.unwrap_or_default();
        let settings = Settings::read(&config, |variable| env::var(variable).ok())?;
        let api = Api::connect(settings, self.interrupted.clone()).await?;
        self.api.set(api).map_err(|_| Error::Protocol("a second configuration"))
    }

    fn validate(&self, request: TypedValue) -> Result<()> {
        let resource = self.resource(&request.type_name)?;
        let config = decode(request.value)?.unwrap_or_default();
        validate(resource.schema(), &config)?;
        resource.validate(&config)
    }

    fn upgrade(&self, request: UpgradeRequest) -> Result<Object> {
        let stored = serde_json::from_slice::<serde_json::Value>(&request.state.unwrap_or_default().json);
        let stored = stored.map_err(|_| Error::Protocol("a state that is not JSON"))?;
        Ok(conform(self.resource(&request.type_name)?.schema(), &stored.into()))
    }

    async fn read(&self, request: ReadRequest) -> Result<ReadResponse> {
        let resource = self.resource(&request.type_name)?;
        let mut state = decode(request.state)?.unwrap_or_default();
        let mut private = Private::decode(&request.private);
        private.claim_for(self.api()?.owner())?;
        let Some(shown) = resource.read(self.api()?, state.text("id")).await? else {
            return Ok(ReadResponse { state: encode(None), ..ReadResponse::default() });
        };
        refresh(resource.schema(), &mut state, &mut private, &shown);
        self.run.note_refreshed(resource.type_name(), as_predecessor(resource, &state));

        // An empty plan must not suggest that all is well.
        let mut diagnostics = Vec::new();
        if let Readiness::Pending(detail) | Readiness::Lagging(detail) | Readiness::Failed(detail) =
            resource.readiness(&shown)
        {
            let summary = format!("The {} `{}` is not ready", resource.type_name(), state.text("name"));
            diagnostics.push(wire::warning(Warning { summary, detail }));
        }
        Ok(ReadResponse { state: encode(Some(&state)), private: private.encode(), diagnostics })
    }

    async fn plan(&self, request: ChangeRequest) -> Result<PlanResponse> {
        let resource = self.resource(&request.type_name)?;
        let mut private = Private::decode(&request.private);
        private.claim_for(self.api()?.owner())?;
        let prior = decode(request.prior)?;
        let Some(config) = decode(request.config)? else {
            let prior = prior.unwrap_or_default();
            resource.review_deletion(&prior)?;
            resource.note_deletion(&prior);
            self.run.note_deletion(resource.type_name(), prior.text("name"))?;
            return Ok(PlanResponse { planned: encode(None), private: private.encode(), ..PlanResponse::default() });
        };
        let Some(prior) = prior else { return self.plan_creation(resource, &config, private).await };

        let mut plan = plan_update(resource.schema(), prior, &config);
        resource.review_update(&mut plan)?;
        let Change { prior, planned } = &plan.change;
        if plan.replaced_for.is_empty() {
            resource.review_keeping(&self.run, prior)?;
        } else {
            plan.warnings.extend(resource.warn_of_replacement(self.api()?, prior).await?);
        }
        if plan.replaced_for.is_empty() && planned != prior {
            plan.warnings.extend(self.check(resource, check::Step::Update { prior }, &config).await?);
        }
        private.fault = plan.fault;
        private.predecessor = Some(as_predecessor(resource, prior));
        let path = |name: &str| Path { steps: vec![Step { attribute: name.to_owned() }] };
        Ok(PlanResponse {
            planned: encode(Some(planned)),
            requires_replace: plan.replaced_for.into_iter().map(path).collect(),
            private: private.encode(),
            diagnostics: plan.warnings.into_iter().map(wire::warning).collect(),
        })
    }

    /// A replacement is planned as an update and then as a creation, whose private data the deletion gets.
    async fn plan_creation(
        &self,
        resource: &dyn Resource,
        config: &Object,
        mut private: Private,
    ) -> Result<PlanResponse> {
        let tainted = self.run.refreshed(resource.type_name(), config.text("name"));
        let step = match (&private.predecessor, &tainted) {
            (Some(replaced), _) if replaced.is_protected => return Err(Error::Protected(replaced.name.clone())),
            (None, Some(tainted)) if tainted.is_protected => {
                return Err(Error::TaintedAndProtected(tainted.name.clone()));
            }
            (Some(predecessor), _) | (None, Some(predecessor)) => {
                check::Step::Replacement { predecessor, fault: private.fault.as_deref() }
            }
            (None, None) => check::Step::Creation,
        };
        resource.review_creation(config)?;
        let warning = self.check(resource, step, config).await?;
        if private.predecessor.is_some() {
            private.successor = resource.describe_successor(config);
        }
        Ok(PlanResponse {
            planned: encode(Some(&plan_creation(resource.schema(), config))),
            private: private.encode(),
            diagnostics: warning.into_iter().map(wire::warning).collect(),
            ..PlanResponse::default()
        })
    }

    async fn check(&self, resource: &dyn Resource, step: check::Step<'_>, config: &Object) -> Result<Option<Warning>> {
        let name = config.text("name");
        if name.is_empty() {
            return Ok(None);
        }
        self.run.note_step(resource.type_name(), name, step)?;
        let answer = resource.check(self.api()?, &self.run, step, config).await;
        if let Err(refusal) = &answer
            && !step.holds(name)
        {
            self.run.note_doubt(resource.type_name(), name, refusal);
        }
        judge(&format!("the {} `{name}`", resource.type_name()), name, step, answer)
    }

    async fn apply(&self, request: ChangeRequest) -> Result<ApplyResponse> {
        self.run.note_applying();
        let prior = decode(request.prior)?;
        let planned = decode(request.planned)?;
        let attempt = match (&prior, &planned) {
            (None, Some(_)) => format!("create the {}", request.type_name),
            (Some(prior), Some(_)) => format!("update the {} `{}`", request.type_name, prior.text("name")),
            (Some(prior), None) => format!("delete the {} `{}`", request.type_name, prior.text("name")),
            (None, None) => return Err(Error::Protocol("a change of nothing")),
        };
        let mut apply = Apply {
            resource: self.resource(&request.type_name)?,
            api: self.api()?,
            state: prior,
            private: Private::decode(&request.private),
            warnings: Vec::new(),
        };
        let Diagnostics { mut diagnostics } = diagnose(&attempt, apply.run(planned).await);
        diagnostics.extend(apply.warnings.into_iter().map(wire::warning));
        Ok(ApplyResponse { state: encode(apply.state.as_ref()), private: apply.private.encode(), diagnostics })
    }

    async fn import(&self, request: ImportRequest) -> Result<TypedValue> {
        let resource = self.resource(&request.type_name)?;
        let shown = resource.read(self.api()?, &request.id).await?.ok_or(Error::Missing(request.id))?;
        Ok(TypedValue { type_name: request.type_name, value: encode(Some(&conform(resource.schema(), &shown))) })
    }

    async fn read_list(&self, type_name: &str) -> Result<Object> {
        let source = DATA_SOURCES.iter().find(|source| source.type_name == type_name);
        source.ok_or(Error::Protocol("an unknown data source"))?.read(self.api()?).await
    }
}

fn as_predecessor(resource: &dyn Resource, state: &Object) -> Predecessor {
    Predecessor {
        id: state.text("id").to_owned(),
        name: state.text("name").to_owned(),
        is_protected: resource.review_deletion(state).is_err(),
    }
}

fn diagnose(attempt: &str, outcome: Result<()>) -> Diagnostics {
    match outcome {
        Ok(()) => Diagnostics::default(),
        Err(error) => Diagnostics { diagnostics: failure(attempt, &error) },
    }
}

fn state_response(attempt: &str, outcome: Result<Object>) -> StateResponse {
    match outcome {
        Ok(state) => StateResponse { state: encode(Some(&state)), diagnostics: Vec::new() },
        Err(error) => StateResponse { state: None, diagnostics: failure(attempt, &error) },
    }
}

#[async_trait::async_trait]
impl Provider for Service {
    async fn get_provider_schema(&self, _: Request<Empty>) -> Answer<Schemas> {
        let mut schemas = Schemas {
            provider: Some(wire::schema(SETTINGS)),
            capabilities: Some(Capabilities { plan_destroy: true }),
            ..Schemas::default()
        };
        for resource in &self.resources {
            schemas.resources.insert(resource.type_name().to_owned(), wire::schema(resource.schema()));
        }
        for source in DATA_SOURCES {
            schemas.data_sources.insert(source.type_name.to_owned(), wire::schema(&[source.attribute()]));
        }
        Ok(Response::new(schemas))
    }

    /// The settings are checked when they are used, since `tofu validate` runs without the environment's.
    async fn validate_provider_config(&self, _: Request<Empty>) -> Answer<Empty> {
        Ok(Response::new(Empty {}))
    }

    async fn validate_resource_config(&self, request: Request<TypedValue>) -> Answer<Diagnostics> {
        Ok(Response::new(diagnose("use this configuration", self.validate(request.into_inner()))))
    }

    /// No data source takes arguments.
    async fn validate_data_resource_config(&self, _: Request<Empty>) -> Answer<Empty> {
        Ok(Response::new(Empty {}))
    }

    async fn configure_provider(&self, request: Request<ConfigureRequest>) -> Answer<Diagnostics> {
        Ok(Response::new(diagnose("connect to the site", self.configure(request.into_inner()).await)))
    }

    async fn upgrade_resource_state(&self, request: Request<UpgradeRequest>) -> Answer<StateResponse> {
        Ok(Response::new(state_response("read the state", self.upgrade(request.into_inner()))))
    }

    async fn read_resource(&self, request: Request<ReadRequest>) -> Answer<ReadResponse> {
        let failed = |error| ReadResponse { diagnostics: failure("read the resource", &error), ..Default::default() };
        Ok(Response::new(self.read(request.into_inner()).await.unwrap_or_else(failed)))
    }

    async fn plan_resource_change(&self, request: Request<ChangeRequest>) -> Answer<PlanResponse> {
        let failed = |error| PlanResponse { diagnostics: failure("plan the change", &error), ..Default::default() };
        Ok(Response::new(self.plan(request.into_inner()).await.unwrap_or_else(failed)))
    }

    async fn apply_resource_change(&self, request: Request<ChangeRequest>) -> Answer<ApplyResponse> {
        let request = request.into_inner();
        let state = request.prior.clone();
        let failed = |error| ApplyResponse { state, diagnostics: failure("apply", &error), ..Default::default() };
        Ok(Response::new(self.apply(request).await.unwrap_or_else(failed)))
    }

    async fn import_resource_state(&self, request: Request<ImportRequest>) -> Answer<ImportResponse> {
        Ok(Response::new(match self.import(request.into_inner()).await {
            Ok(resource) => ImportResponse { resources: vec![resource], diagnostics: Vec::new() },
            Err(error) => ImportResponse { resources: Vec::new(), diagnostics: failure("import", &error) },
        }))
    }

    async fn read_data_source(&self, request: Request<TypedValue>) -> Answer<StateResponse> {
        Ok(Response::new(state_response("read the list", self.read_list(&request.get_ref().type_name).await)))
    }

    async fn stop_provider(&self, _: Request<Empty>) -> Answer<Empty> {
        self.interrupted.cancel();
        Ok(Response::new(Empty {}))
    }
}
