//! Maps the names in a certificate to a [`Role`], by the patterns of `[access]`. For the gatekeeper and the issuer.

use std::{borrow::Cow, fmt};

use app::ops::{Role, WorkScope};
use fleet::Access;
use proto::MachineId;

use crate::listen::certificate::Names;

/// What is wrong with one pattern of [`Access`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("access.{list}: `{pattern}` {fault}")]
pub struct AccessFault {
    list: &'static str,
    pattern: String,
    fault: Cow<'static, str>,
}

const MACHINE_ID: &str = "{machine_id}";
const TENANT: &str = "{tenant}";

/// Patterns that map certificates to roles.
#[derive(Debug, Clone)]
pub(crate) struct Clients {
    machines: Vec<Template>,
    bound_tenants: Vec<Template>,
    others: Vec<(Role, Pattern)>,
}

/// The parts of a URI before and after a machine's id or a tenant's name.
#[derive(Debug, Clone)]
struct Template(String, String);

impl Template {
    fn read_all(list: &'static str, patterns: &[String], variable: &str) -> Result<Vec<Self>, AccessFault> {
        let read = |pattern: &String| {
            let fault = |fault: String| AccessFault::new(list, pattern, fault);
            let (before, after) =
                pattern.split_once(variable).ok_or_else(|| fault(format!("does not say where {variable} stands")))?;
            if !before.contains("://") || after.contains(['{', '*']) {
                return Err(fault(format!("is not a URI with one {variable}")));
            }
            Ok(Self(before.to_owned(), after.to_owned()))
        };
        patterns.iter().map(read).collect()
    }

    /// What stands for the variable in each URI of a certificate that fits one of these.
    fn values<'a>(all: &[Self], names: &'a Names) -> Vec<&'a str> {
        let value =
            |uri: &'a String| all.iter().find_map(|Self(before, after)| uri.strip_prefix(before)?.strip_suffix(after));
        names.uris.iter().filter_map(value).collect()
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Pattern {
    Unit(String),
    Uri(String),
    UriPrefix(String),
}

impl Clients {
    /// Reads the patterns.
    ///
    /// # Errors
    /// The first invalid pattern.
    pub(crate) fn new(access: &Access) -> Result<Self, AccessFault> {
        let machines = Template::read_all("machines", &access.machines, MACHINE_ID)?;
        let bound_tenants = Template::read_all("bound_tenants", &access.bound_tenants, TENANT)?;
        let mut others = Vec::new();
        for (list, patterns, caller) in [
            ("operators", &access.operators, Role::Operator),
            ("tenants", &access.tenants, Role::Tenant),
            ("observers", &access.observers, Role::Observer),
            ("fabric_agents", &access.fabric_agents, Role::FabricAgent),
        ] {
            for pattern in patterns {
                let fault = |fault| AccessFault::new(list, pattern, fault);
                others.push((caller.clone(), Pattern::read(pattern).map_err(fault)?));
            }
        }
        for (pattern, work) in &access.services {
            let owner = Pattern::read(pattern).map_err(|fault| AccessFault::new("services", pattern, fault))?;
            others.push((Role::Service(scope(work)?), owner));
        }
        // Last, so that a name which also has another role keeps that.
        for pattern in &access.viewers {
            let owner = Pattern::read(pattern).map_err(|fault| AccessFault::new("viewers", pattern, fault))?;
            others.push((Role::Viewer, owner));
        }
        Ok(Self { machines, bound_tenants, others })
    }

    /// The URI that identifies a machine in its certificate; `None` without a pattern for machines.
    pub(super) fn uri(&self, machine: &MachineId) -> Option<String> {
        self.machines.first().map(|Template(before, after)| format!("{before}{machine}{after}"))
    }

    /// The owner of a certificate with these names. A machine's or a tenant's certificate gives no other role, whatever
    /// other names it has.
    pub(super) fn role(&self, names: &Names) -> Result<Role, UnknownClient> {
        let unknown = || UnknownClient(names.shown());
        if names.unreadable {
            return Err(unknown());
        }
        // A certificate that names two machines, or two tenants, identifies neither.
        match (&Template::values(&self.machines, names)[..], &Template::values(&self.bound_tenants, names)[..]) {
            ([], []) => {}
            ([id], _) => return id.parse().map(Role::Machine).map_err(|_| unknown()),
            ([], [tenant]) if !tenant.is_empty() => return Ok(Role::OfTenant((*tenant).into())),
            _ => return Err(unknown()),
        }
        let mut roles = self.others.iter().filter(|(_, pattern)| pattern.fits(names)).map(|(caller, _)| caller);
        let first = roles.next().ok_or_else(unknown)?.clone();
        Ok(roles.fold(first, Role::and))
    }

    pub(super) fn has_service_for(&self, action: &str) -> bool {
        self.others.iter().any(|(role, _)| matches!(role, Role::Service(scope) if scope.actions.contains(action)))
    }
}

impl AccessFault {
    fn new(list: &'static str, pattern: &str, fault: impl Into<Cow<'static, str>>) -> Self {
        Self { list, pattern: pattern.to_owned(), fault: fault.into() }
    }
}

fn scope(work: &[String]) -> Result<WorkScope, AccessFault> {
    for name in work {
        WorkScope::check_pattern(name).map_err(|fault| AccessFault::new("services", name, fault))?;
    }
    Ok(WorkScope::matching(work))
}

impl Pattern {
    fn read(text: &str) -> Result<Self, &'static str> {
        match (text.strip_prefix("OU="), text.strip_suffix('*').unwrap_or(text)) {
            (Some(""), _) => Err("names no organisational unit"),
            (Some(unit), _) => Ok(Self::Unit(unit.to_owned())),
            (None, uri) if !uri.contains("://") || uri.ends_with("://") => Err("is neither OU=NAME nor a URI"),
            (None, uri) if uri.contains(['*', '{']) => Err("may have `*` only at its end"),
            (None, uri) if uri == text => Ok(Self::Uri(uri.to_owned())),
            (None, uri) => Ok(Self::UriPrefix(uri.to_owned())),
        }
    }

    fn fits(&self, names: &Names) -> bool {
        match self {
            Self::Unit(unit) => names.units.contains(unit),
            Self::Uri(uri) => names.uris.contains(uri),
            Self::UriPrefix(prefix) => names.uris.iter().any(|uri| uri.starts_with(prefix.as_str())),
        }
    }
}

/// A client whose certificate gives it no role, with the names in it.
#[derive(Debug)]
pub(super) struct UnknownClient(String);

impl fmt::Display for UnknownClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the client's certificate names {}: the controller's [access] gives that no role", self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(uris: &[&str], units: &[&str]) -> Names {
        let texts = |texts: &[&str]| texts.iter().map(|&text| text.to_owned()).collect();
        Names { uris: texts(uris), units: texts(units), ..Names::default() }
    }

    #[test]
    fn certificates_make_their_owners_what_the_configuration_says() {
        let access = Access {
            tenants: vec!["spiffe://forge.local/tenants/*".into()],
            bound_tenants: vec!["spiffe://forge.local/tenant/{tenant}".into()],
            services: [("OU=dpf".to_owned(), vec!["dpf.*".to_owned(), "script.start".to_owned()])].into(),
            ..Access::default()
        };
        let work = [
            "dpf.acknowledge_reboot",
            "dpf.delete",
            "dpf.register",
            "dpf.release_hold",
            "dpf.reprovision",
            "script.start",
        ];
        let service = |observes| Some(Role::Service(WorkScope { actions: work.into(), observes }));
        let clients = Clients::new(&access).unwrap();
        let id = format!("fm100ds{:0>52}", 7);
        let uri = format!("spiffe://forge.local/forge-system/machine/{id}");
        let machine = Role::Machine(id.parse().unwrap());
        for (names, caller) in [
            (names(&[&uri], &[]), Some(machine.clone())),
            (names(&["https://elsewhere", &uri], &["operators"]), Some(machine)),
            (names(&[&format!("{uri}x")], &["operators"]), None),
            (names(&[&uri, &uri.replace(&id, &format!("fm100ds{:0>52}", 8))], &[]), None),
            (names(&[&uri, &uri], &[]), None),
            (Names { unreadable: true, ..names(&[&uri], &["operators"]) }, None),
            (names(&["spiffe://forge.local/forge-system/machine/"], &[]), None),
            (names(&[&uri.replace("forge.local", "other.local")], &[]), None),
            (names(&[], &["staff", "operators"]), Some(Role::Operator)),
            (names(&[], &["Operators"]), None),
            (names(&["spiffe://forge.local/tenants/acme"], &[]), Some(Role::Tenant)),
            (names(&["spiffe://forge.local/tenantsx"], &["tenants"]), None),
            (names(&["spiffe://forge.local/tenant/acme"], &["operators"]), Some(Role::OfTenant("acme".into()))),
            (names(&["spiffe://forge.local/tenant/acme", "spiffe://forge.local/tenant/globex"], &[]), None),
            (names(&["spiffe://forge.local/tenant/"], &["operators"]), None),
            (names(&[], &["observers"]), Some(Role::Observer)),
            (names(&[], &["viewers"]), Some(Role::Viewer)),
            (names(&[], &["viewers", "operators"]), Some(Role::Operator)),
            (names(&[], &["viewers", "dpf"]), service(false)),
            (names(&[], &["dpf"]), service(false)),
            (names(&[], &["dpf", "observers"]), service(true)),
            (names(&[], &["dpf", "operators"]), Some(Role::Operator)),
            (names(&[], &[]), None),
        ] {
            assert_eq!(clients.role(&names).ok(), caller, "{names:?}");
        }
    }

    #[test]
    fn a_client_without_a_role_hears_what_its_certificate_says() {
        let clients = Clients::new(&Access::default()).unwrap();
        let message = |names: &Names| clients.role(names).unwrap_err().to_string();
        let role = "the controller's [access] gives that no role";
        assert_eq!(
            message(&names(&["spiffe://x/y"], &["guests"])),
            format!("the client's certificate names spiffe://x/y, OU=guests: {role}")
        );
        assert!(message(&names(&[], &[])).contains("names neither a URI nor an organisational unit: "));
    }

    #[test]
    fn patterns_that_make_no_sense_are_refused() {
        for (access, fault) in [
            (
                Access { machines: vec!["spiffe://x/machine/*".into()], ..Access::default() },
                "access.machines: `spiffe://x/machine/*` does not say where {machine_id} stands",
            ),
            (
                Access { machines: vec!["{machine_id}".into()], ..Access::default() },
                "access.machines: `{machine_id}` is not a URI with one {machine_id}",
            ),
            (
                Access { operators: vec!["operators".into()], ..Access::default() },
                "access.operators: `operators` is neither OU=NAME nor a URI",
            ),
            (
                Access { tenants: vec!["OU=".into()], ..Access::default() },
                "access.tenants: `OU=` names no organisational unit",
            ),
            (
                Access { observers: vec!["spiffe://*/x".into()], ..Access::default() },
                "access.observers: `spiffe://*/x` may have `*` only at its end",
            ),
            (
                Access { services: [("dpf".to_owned(), vec![])].into(), ..Access::default() },
                "access.services: `dpf` is neither OU=NAME nor a URI",
            ),
            (
                Access {
                    services: [("OU=dpf".to_owned(), vec!["dpf.registr".to_owned()])].into(),
                    ..Access::default()
                },
                "access.services: `dpf.registr` is not work of services, did you mean `dpf.register`?",
            ),
        ] {
            assert_eq!(Clients::new(&access).unwrap_err().to_string(), fault);
        }
    }
}
