//! Reads from the descriptors of the .proto files which HTTP method and path each call has.

use std::{collections::BTreeMap, sync::LazyLock};

use hyper::{Method, StatusCode};
use prost_reflect::{DescriptorPool, DynamicMessage, FieldDescriptor, MessageDescriptor, MethodDescriptor, Value};

use super::{failure::Failure, fields::FieldPath};

/// These fields of a request choose a page.
const PAGE_FIELDS: [&str; 2] = ["page_size", "page_token"];

/// One HTTP method and path of a call.
#[derive(Debug, Clone)]
pub(super) struct Binding {
    pub(super) rpc: MethodDescriptor,
    pub(super) method: Method,
    /// Each variable is named after the collection before it, so that all calls spell a resource alike:
    /// `/api/v1/hosts/{host}`.
    pub(super) path: String,
    /// The variables of the path by name, in their order.
    pub(super) variables: Vec<(String, FieldPath)>,
    pub(super) has_body: bool,
    pub(super) query: Vec<FieldPath>,
    /// The repeated field of the response whose only element is the response body.
    pub(super) item: Option<FieldDescriptor>,
}

impl Binding {
    fn new(rpc: &MethodDescriptor, rule: &DynamicMessage) -> Result<Self, String> {
        let text = |name: &str| Some(rule.get_field_by_name(name)?.as_str()?.to_owned()).filter(|it| !it.is_empty());
        let pattern = |method: Method| text(&method.as_str().to_lowercase()).map(|template| (method, template));
        let methods = [Method::GET, Method::PUT, Method::POST, Method::DELETE, Method::PATCH];
        let (method, template) = methods.into_iter().find_map(pattern).ok_or("it has no path")?;
        let (path, variables) = parse_template(&rpc.input(), &template)?;
        let has_body = match text("body").as_deref() {
            None => false,
            Some("*") => true,
            Some(_) => return Err("its body has to be `*`".to_owned()),
        };
        let mut query = if has_body { Vec::new() } else { FieldPath::all_of(&rpc.input()) };
        query.retain(|field| variables.iter().all(|(_, variable)| variable.name != field.name));
        // A list can share its request's message with calls that have no pages. Released streams accept these fields.
        if rpc.output().get_field_by_name("next_page_token").is_none() && !rpc.is_server_streaming() {
            query.retain(|field| !PAGE_FIELDS.contains(&field.name.as_str()));
        }
        let item = text("response_body").map(|name| {
            let field = rpc.output().get_field_by_name(&name);
            field.filter(|it| it.is_list() && it.kind().as_message().is_some()).ok_or("its response_body is no list")
        });
        Ok(Self { rpc: rpc.clone(), method, path, variables, has_body, query, item: item.transpose()? })
    }

    /// The path of the gRPC method.
    pub(super) fn grpc_path(&self) -> String {
        format!("/{}/{}", self.rpc.parent_service().full_name(), self.rpc.name())
    }

    /// The message in the response body, or in each event.
    pub(super) fn output(&self) -> MessageDescriptor {
        let item = self.item.as_ref().and_then(|field| field.kind().as_message().cloned());
        item.unwrap_or_else(|| self.rpc.output())
    }

    /// The status of a successful response.
    pub(super) fn success(&self) -> StatusCode {
        if self.rpc.output().full_name() == "google.protobuf.Empty" {
            StatusCode::NO_CONTENT
        } else if ["Create", "Allocate"].iter().any(|verb| self.rpc.name().starts_with(verb)) {
            StatusCode::CREATED
        } else {
            StatusCode::OK
        }
    }

    /// The field that `If-Match` sets.
    pub(super) fn version_field(&self) -> Option<FieldPath> {
        ["if_version_match", "version"].iter().find_map(|name| FieldPath::named(&self.rpc.input(), name))
    }

    /// A PUT replaces a resource, so a forgotten body must not count as `{}`.
    pub(super) fn needs_body(&self) -> bool {
        self.has_body && self.method == Method::PUT
    }
}

/// The path and the variables of a [`Binding`].
fn parse_template(input: &MessageDescriptor, template: &str) -> Result<(String, Vec<(String, FieldPath)>), String> {
    let (mut segments, mut variables) = (Vec::<String>::new(), Vec::new());
    for segment in template.split('/') {
        let Some(field) = segment.strip_prefix('{').and_then(|rest| rest.strip_suffix('}')) else {
            segments.push(segment.to_owned());
            continue;
        };
        let field = FieldPath::named(input, field).ok_or_else(|| format!("its request has no field {segment}"))?;
        let collection = segments.last().filter(|last| !last.starts_with('{'));
        let name = singular(collection.ok_or_else(|| format!("{segment} follows no collection"))?);
        segments.push(format!("{{{name}}}"));
        variables.push((name, field));
    }
    Ok((segments.join("/"), variables))
}

fn singular(collection: &str) -> String {
    let ending = if collection.ends_with("sses") { "es" } else { "s" };
    collection.strip_suffix(ending).unwrap_or(collection).replace('-', "_")
}

/// All bindings.
pub(super) struct Bindings {
    pub(super) pool: DescriptorPool,
    pub(super) all: Vec<Binding>,
    pub(super) by_path: matchit::Router<Vec<Binding>>,
}

impl Bindings {
    /// They are read at the first request, which keeps them out of the controller's start.
    pub(super) fn get() -> Result<&'static Self, Failure> {
        static BINDINGS: LazyLock<Result<Bindings, String>> = LazyLock::new(Bindings::read);
        BINDINGS.as_ref().map_err(Failure::internal)
    }

    fn read() -> Result<Self, String> {
        let pool = DescriptorPool::decode(proto::DESCRIPTORS).map_err(|error| error.to_string())?;
        let option = pool.get_extension_by_name("google.api.http").ok_or("google.api.http is not defined")?;
        let mut all = Vec::new();
        for rpc in pool.services().flat_map(|service| service.methods().collect::<Vec<_>>()) {
            let options = rpc.options();
            let rule = options.get_extension(&option);
            let Some(rule) = rule.as_message().filter(|_| options.has_extension(&option)) else { continue };
            let more = rule.get_field_by_name("additional_bindings");
            let more = more.as_deref().and_then(Value::as_list).unwrap_or_default();
            for rule in [rule].into_iter().chain(more.iter().filter_map(Value::as_message)) {
                all.push(Binding::new(&rpc, rule).map_err(|why| format!("the binding of {}: {why}", rpc.name()))?);
            }
        }
        let mut paths = BTreeMap::<String, Vec<Binding>>::new();
        for binding in &all {
            paths.entry(binding.path.clone()).or_default().push(binding.clone());
        }
        let mut by_path = matchit::Router::new();
        for (path, bindings) in paths {
            by_path.insert(path, bindings).map_err(|error| error.to_string())?;
        }
        Ok(Self { pool, all, by_path })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use app::ops::Permission;

    use super::*;
    use crate::access::permission_for;

    #[test]
    fn each_call_for_people_has_a_binding_and_no_call_of_machines() {
        let bindings = Bindings::get().unwrap();
        for service in bindings.pool.services() {
            for rpc in service.methods() {
                let is_for_machines = matches!(
                    permission_for(&format!("/{}/{}", service.full_name(), rpc.name())),
                    Permission::GetCertificate
                        | Permission::DescribeMachine
                        | Permission::RunDpuAgent
                        | Permission::RunDiscovery
                        | Permission::ReportHostResults
                        | Permission::RunFabricAgent
                );
                let is_bound = bindings.all.iter().any(|binding| binding.rpc == rpc);
                assert_eq!(is_bound, !is_for_machines, "whether {} has `option (google.api.http)`", rpc.full_name());
            }
        }
    }

    #[test]
    fn each_binding_has_a_route_of_its_own_and_can_set_all_fields() {
        let mut routes = BTreeSet::new();
        for binding in &Bindings::get().unwrap().all {
            let name = binding.rpc.name();
            assert!(binding.path.starts_with("/api/v1/"), "{name}");
            assert!(routes.insert((binding.method.as_str(), &binding.path)), "the route of {name} is taken");
            assert!(!binding.rpc.is_client_streaming(), "{name}");
            assert!(!(binding.has_body && [Method::GET, Method::DELETE].contains(&binding.method)), "{name}");
            for field in binding.rpc.input().fields().filter(|_| !binding.has_body) {
                let mut settable = binding.query.iter().chain(binding.variables.iter().map(|(_, field)| field));
                let is_settable = settable.any(|path| *path.parents.first().unwrap_or(&path.leaf) == field);
                let has_pages = binding.rpc.output().get_field_by_name("next_page_token").is_some();
                let is_unused = PAGE_FIELDS.contains(&field.name()) && !has_pages;
                assert!(is_settable || is_unused, "{name} needs a body for {}", field.name());
            }
        }
    }
}
