//! Requests to the API server. Each reads the present state; a watch only says where to look.

use futures_util::{Stream, StreamExt as _, stream};
use kube::{
    Api, Client, ResourceExt as _,
    api::{ApiResource, DeleteParams, DynamicObject, GroupVersionKind, Patch, PatchParams, Preconditions},
    runtime::{WatchStreamExt as _, watcher},
};
use proto::site::ReportedFact;
use serde_json::{Value, json};

use crate::objects::{devices_of, facts, machine_of};

const GROUP: &str = "provisioning.dpu.nvidia.com";
const VERSION: &str = "v1alpha1";

/// Why an order is not done.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Fault {
    /// Another try would end alike.
    #[error("{0}")]
    Refused(String),
    #[error("{0}")]
    Pending(String),
}

impl From<kube::Error> for Fault {
    fn from(error: kube::Error) -> Self {
        match &error {
            kube::Error::Api(status) if matches!(status.code, 400 | 422) => Self::Refused(status.message.clone()),
            kube::Error::Api(status) => {
                Self::Pending(format!("the API server says {}: {}", status.code, status.message))
            }
            _ => Self::Pending(format!("the API server does not respond: {error}")),
        }
    }
}

/// The objects of one kind.
pub(crate) struct Objects {
    api: Api<DynamicObject>,
    resource: ApiResource,
    client: Client,
}

impl Objects {
    /// `None` only if the server knows the kind, and has no such object.
    pub(crate) async fn get(&self, name: &str) -> Result<Option<DynamicObject>, Fault> {
        match self.api.get(name).await {
            Err(kube::Error::Api(status))
                if status.details.as_ref().is_some_and(|it| it.name == name) && status.code == 404 =>
            {
                Ok(None)
            }
            read => Ok(Some(read?)),
        }
    }

    /// The same for one that has to be the worker's own for this machine.
    pub(crate) async fn own(&self, name: &str, machine: &str) -> Result<Option<DynamicObject>, Fault> {
        match self.get(name).await? {
            Some(object) if machine_of(&object) != Some(machine) => {
                Err(Fault::Refused(format!("{} {name} is somebody else's: remove it", self.resource.kind)))
            }
            own => Ok(own),
        }
    }

    /// The server would drop a misspelt field, unless it is told to be strict.
    pub(crate) async fn create(&self, metadata: Value, spec: Value) -> Result<(), Fault> {
        let object = json!({ "apiVersion": self.resource.api_version, "kind": self.resource.kind, "metadata": metadata, "spec": spec });
        let request =
            kube::core::Request::new(self.api.resource_url()).create(&Default::default(), object.to_string().into());
        let mut request = request.map_err(|error| Fault::Refused(error.to_string()))?;
        let strict = format!("{}?fieldValidation=Strict", self.api.resource_url());
        *request.uri_mut() = strict.parse().map_err(|_| Fault::Refused("the namespace is not a name".to_owned()))?;
        Ok(self.client.request_text(request).await.map(drop)?)
    }

    /// Fails if the object has changed since it was read.
    pub(crate) async fn patch(&self, object: &DynamicObject, mut patch: Value) -> Result<(), Fault> {
        patch["metadata"]["resourceVersion"] = json!(object.resource_version());
        let strict = PatchParams::default().validation_strict();
        Ok(self.api.patch(&object.name_any(), &strict, &Patch::Merge(patch)).await.map(drop)?)
    }

    /// Never deletes a successor of the same name.
    pub(crate) async fn delete(&self, object: &DynamicObject) -> Result<(), Fault> {
        let same = DeleteParams::default().preconditions(Preconditions { uid: object.uid(), resource_version: None });
        Ok(self.api.delete(&object.name_any(), &same).await.map(drop)?)
    }
}

pub(crate) struct Cluster {
    pub(crate) nodes: Objects,
    pub(crate) devices: Objects,
    pub(crate) dpus: Objects,
    pub(crate) holds: Objects,
}

impl Cluster {
    pub(crate) fn new(client: &Client, namespace: &str) -> Self {
        let of = |kind, plural| {
            let resource = ApiResource::from_gvk_with_plural(&GroupVersionKind::gvk(GROUP, VERSION, kind), plural);
            Objects {
                api: Api::namespaced_with(client.clone(), namespace, &resource),
                resource,
                client: client.clone(),
            }
        };
        Self {
            nodes: of("DPUNode", "dpunodes"),
            devices: of("DPUDevice", "dpudevices"),
            dpus: of("DPU", "dpus"),
            holds: of("DPUNodeMaintenance", "dpunodemaintenances"),
        }
    }

    /// The name of each node whose objects have changed, at first of all. After a broken watch they are listed again.
    pub(crate) fn changes(&self) -> impl Stream<Item = Result<String, watcher::Error>> + use<> {
        let watch = |objects: &Objects| {
            watcher(objects.api.clone(), watcher::Config::default()).default_backoff().touched_objects().boxed()
        };
        let node = |object: DynamicObject| {
            object.data["spec"]["dpuNodeName"].as_str().map_or_else(|| object.name_any(), str::to_owned)
        };
        stream::select_all([&self.nodes, &self.dpus, &self.holds].map(watch)).map(move |object| object.map(node))
    }

    pub(crate) async fn dpu(&self, node: &str, device: &str) -> Result<Option<DynamicObject>, Fault> {
        self.dpus.get(&format!("{node}-{device}")).await
    }

    pub(crate) async fn hold(&self, node: &str) -> Result<Option<DynamicObject>, Fault> {
        self.holds.get(&format!("{node}-hold")).await
    }

    /// The host of a node of the worker's, and the facts about its DPUs.
    pub(crate) async fn observe(&self, name: &str) -> Result<Option<(String, Vec<ReportedFact>)>, Fault> {
        let node = self.nodes.get(name).await?.filter(|node| node.metadata.deletion_timestamp.is_none());
        let Some((node, host)) = node.as_ref().and_then(|node| Some((node, machine_of(node)?))) else {
            return Ok(None);
        };
        let (hold, mut all) = (self.hold(name).await?, Vec::new());
        for device_name in devices_of(node) {
            if let Some(device) = self.devices.get(device_name).await?.filter(|device| machine_of(device).is_some()) {
                all.extend(facts(node, hold.as_ref(), &device, self.dpu(name, device_name).await?.as_ref()));
            }
        }
        Ok(Some((host.to_owned(), all)))
    }
}
