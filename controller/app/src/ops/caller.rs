//! Who calls an operation, and what each role may do.

use std::{collections::BTreeSet, fmt, sync::Arc};

use fleet::{ApiToken, TokenRole};
use proto::{MachineId, MachineKind};
use store::Author;

use super::error::OpError;
use crate::act::{is_site_order, lasting, service_action_names};

/// The authenticated caller of an operation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Caller {
    role: Role,
    author: Option<Box<Author>>,
    token: Option<Arc<ApiToken>>,
    request_key: Option<Box<str>>,
    only_creates: bool,
    is_trial: bool,
}

/// What kind of client a caller is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Role {
    /// Anybody, if clients need no certificates.
    Anybody,
    /// A client without a certificate, although clients need one.
    Nobody,
    /// A DPU's agent, or software on a host.
    Machine(MachineId),
    /// An operator of the site.
    Operator,
    /// Reads what operators read, except tenants' secrets, and changes nothing.
    Viewer,
    /// A service that acts for tenants.
    Tenant,
    /// A service that reports events and health of hosts.
    Observer,
    /// A service that does work orders.
    Service(WorkScope),
    /// The agent of the InfiniBand fabric.
    FabricAgent,
    /// Acts for the tenant with this name, and sees nothing of others.
    OfTenant(Arc<str>),
}

/// What a service may do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WorkScope {
    /// Names of the actions whose work it may do. A site's own are here as patterns, because its rules can change.
    pub actions: BTreeSet<&'static str>,
    /// Whether it is also an observer.
    pub observes: bool,
}

impl WorkScope {
    /// The actions that these patterns name. A `*` at the end of one stands for any text.
    #[must_use]
    pub fn matching(patterns: &[String]) -> Self {
        let is_named = |action: &&str| patterns.iter().any(|pattern| names_action(pattern, action));
        let of_site = patterns.iter().filter_map(|pattern| of_site_orders(pattern)).map(lasting);
        Self { actions: service_action_names().filter(is_named).chain(of_site).collect(), observes: false }
    }

    fn includes(&self, action: &str) -> bool {
        self.actions.iter().any(|pattern| names_action(pattern, action))
    }

    /// Refuses a pattern that names no work of services.
    pub fn check_pattern(pattern: &str) -> Result<(), String> {
        let known: Vec<&'static str> = service_action_names().collect();
        if of_site_orders(pattern).is_some() || known.iter().any(|action| names_action(pattern, action)) {
            return Ok(());
        }
        Err(format!("is not work of services{}", types::did_you_mean(pattern, &known)))
    }
}

/// Returns a pattern for those of a site's own work orders that a pattern names, if it can name any.
fn of_site_orders(pattern: &str) -> Option<&str> {
    if is_site_order(pattern) {
        return Some(pattern).filter(|pattern| *pattern != rules::SITE_ORDERS);
    }
    pattern.strip_suffix('*').filter(|start| rules::SITE_ORDERS.starts_with(start)).map(|_| "site.*")
}

fn names_action(pattern: &str, action: &str) -> bool {
    pattern.strip_suffix('*').map_or(action == pattern, |start| action.starts_with(start))
}

/// A group of operations that the same roles may call. Operators have every permission.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Permission {
    /// Read the controller's version.
    ReadVersion,
    /// Get a machine's certificate. The operation checks the proof that a client without a certificate brings.
    GetCertificate,
    /// Describe a machine's hardware: a DPU to get a certificate, a host to report its inventory.
    DescribeMachine,
    /// Fetch a DPU's configuration, and report what it runs.
    RunDpuAgent,
    /// Act as the discovery image of a host or a DPU.
    RunDiscovery,
    /// Report the results of cleaning and validating a host.
    ReportHostResults,
    /// Report events and facts of hosts.
    ReportEvents,
    /// List health reports.
    ReadHealth,
    /// Insert and remove health reports.
    ReportHealth,
    /// List work orders.
    ReadWork,
    /// Take and report work orders.
    DoWork,
    /// Stream work orders.
    FollowWork,
    /// Find instances.
    ReadInstances,
    /// Allocate, change and release instances.
    ManageInstances,
    /// Read the rest of the site. These operations change nothing, and return no tenant's secrets.
    Read,
    /// Everything else.
    Operate,
    /// Fetch what the InfiniBand fabric should have, and report what it has.
    RunFabricAgent,
    /// Read what else tenants have: VPCs, groups, partitions, images, keys, quotas, and the types of hosts.
    ReadBelongings,
    /// Create, change and delete VPCs, groups, partitions, images, keys and API tokens.
    ManageBelongings,
    /// Read audit events, wipe records and the list of API tokens.
    ReadRecords,
}

impl Role {
    /// The role that an API token gives. A viewer of one tenant has that tenant's role, which [`Caller::may`] narrows.
    #[must_use]
    pub fn of_token(token: &ApiToken) -> Self {
        match token.role {
            TokenRole::Viewer => token.tenant.as_deref().map_or(Self::Viewer, |name| Self::OfTenant(name.into())),
            TokenRole::Operator => Self::Operator,
            TokenRole::Tenant => token.tenant.as_deref().map_or(Self::Tenant, |name| Self::OfTenant(name.into())),
            TokenRole::Observer => Self::Observer,
            TokenRole::Service => Self::Service(WorkScope::matching(&token.actions)),
        }
    }

    /// Whether the role has a permission.
    #[must_use]
    pub fn has(&self, permission: Permission) -> bool {
        use Permission::*;
        match self {
            Self::Anybody | Self::Operator => true,
            Self::Nobody | Self::Machine(_) if permission == DescribeMachine => true,
            Self::Nobody => permission == GetCertificate,
            Self::Machine(id) if id.kind() == MachineKind::Dpu => {
                matches!(permission, ReadVersion | GetCertificate | RunDpuAgent | RunDiscovery)
            }
            Self::Machine(_) => {
                matches!(permission, ReadVersion | RunDiscovery | ReportHostResults | ReportEvents | ReadWork | DoWork)
            }
            Self::Viewer => {
                matches!(permission, ReadVersion | ReadHealth | ReadWork | FollowWork | ReadInstances | Read)
                    || matches!(permission, ReadBelongings | ReadRecords)
            }
            Self::Tenant => matches!(permission, ReadVersion | ReadInstances | ManageInstances | ReadBelongings),
            // No credential gives this role. The store would read its empty name as all tenants, or as the site.
            Self::OfTenant(name) if name.is_empty() => false,
            Self::OfTenant(_) => Self::Tenant.has(permission) || matches!(permission, ManageBelongings | ReadRecords),
            Self::FabricAgent => matches!(permission, ReadVersion | RunFabricAgent),
            Self::Observer => matches!(permission, ReadVersion | ReportEvents | ReadHealth | ReportHealth),
            Self::Service(scope) => {
                matches!(permission, ReadVersion | ReadWork | DoWork | FollowWork)
                    || (scope.observes && Self::Observer.has(permission))
                    || (permission == ReportEvents && scope.actions.contains("dpf.register"))
            }
        }
    }

    /// Whether its calls with this permission need an author, for the log and for their audit events. Machines and
    /// services report too often, and for themselves.
    #[must_use]
    pub fn is_audited(&self, permission: Permission) -> bool {
        use Permission::*;
        let is_of_site = matches!(permission, ReportEvents | ReadHealth | ReportHealth | Read | Operate | ReadRecords);
        (self.is_for_tenants() || matches!(self, Self::Anybody | Self::Operator | Self::Viewer))
            && (is_of_site || matches!(permission, ReadInstances | ManageInstances | ReadBelongings | ManageBelongings))
    }

    /// Whether it acts for one tenant or for all, and so is told nothing about hosts.
    #[must_use]
    pub fn is_for_tenants(&self) -> bool {
        matches!(self, Self::Tenant | Self::OfTenant(_))
    }

    /// Combines two roles of a client. Services can also be observers, and several services add up; otherwise the first
    /// role counts.
    #[must_use]
    pub fn and(self, other: &Self) -> Self {
        match (self, other) {
            (Self::Service(mut own), Self::Service(more)) => {
                own.actions.extend(&more.actions);
                Self::Service(own)
            }
            (Self::Observer, Self::Service(scope)) => Self::Service(WorkScope { observes: true, ..scope.clone() }),
            (first, _) => first,
        }
    }
}

impl Caller {
    /// A caller whose changes are recorded as audit events if it has an author: see [`Role::is_audited`].
    #[must_use]
    pub fn new(role: Role, author: Option<Author>) -> Self {
        Self {
            role,
            author: author.map(Box::new),
            token: None,
            request_key: None,
            only_creates: false,
            is_trial: false,
        }
    }

    /// The same caller, who has its role from this API token.
    #[must_use]
    pub fn with_token(self, token: Option<Arc<ApiToken>>) -> Self {
        Self { token, ..self }
    }

    /// Returns the same caller, whose request has this `Idempotency-Key`.
    #[must_use]
    pub fn with_request_key(self, key: Option<&str>) -> Self {
        Self { request_key: key.map(Box::from), ..self }
    }

    /// Returns the text by which a repeat of the caller's request is recognised.
    #[must_use]
    pub fn request_key(&self) -> Option<&str> {
        self.request_key.as_deref()
    }

    /// Returns the same caller, whose request must not replace anything if `only_creates` is true.
    #[must_use]
    pub fn creating_only(self, only_creates: bool) -> Self {
        Self { only_creates, ..self }
    }

    /// Returns the same caller, whose changes are made in full and then rolled back.
    pub(super) fn on_trial(&self) -> Self {
        Self { is_trial: true, request_key: None, ..self.clone() }
    }

    pub(super) fn is_on_trial(&self) -> bool {
        self.is_trial
    }

    pub(super) fn only_creates(&self) -> bool {
        self.only_creates
    }

    pub(super) fn token(&self) -> Option<&ApiToken> {
        self.token.as_deref()
    }

    /// The role that its credentials give it.
    #[must_use]
    pub fn role(&self) -> &Role {
        &self.role
    }

    /// Who its changes are recorded for.
    #[must_use]
    pub fn author(&self) -> Option<&Author> {
        self.author.as_deref()
    }

    /// The author's name; empty if there is none.
    pub(super) fn name(&self) -> String {
        self.author().map(|author| author.name.clone()).unwrap_or_default()
    }

    /// Returns true for a viewer, of the site or of one tenant. It changes nothing, and reads no secrets.
    #[must_use]
    pub fn only_reads(&self) -> bool {
        self.role == Role::Viewer || self.token().is_some_and(|token| token.role == TokenRole::Viewer)
    }

    /// Returns true if the caller has a permission.
    #[must_use]
    pub fn may(&self, permission: Permission) -> bool {
        self.role.has(permission) && (!self.only_reads() || Role::Viewer.has(permission))
    }

    /// Refuses a caller that lacks a permission. Each operation begins with this.
    pub fn require(&self, permission: Permission) -> Result<(), OpError> {
        if self.may(permission) {
            Ok(())
        } else {
            Err(OpError::PermissionDenied(format!("{self} lacks the permission {permission:?}")))
        }
    }

    /// Whether the caller may see the work of an action for a host and, with [`Permission::DoWork`], do it. A host has
    /// only that of its discovery image.
    pub(super) fn may_work_on(&self, action: &str, host: &MachineId) -> bool {
        match &self.role {
            Role::Anybody | Role::Operator | Role::Viewer => true,
            Role::Service(scope) => scope.includes(action),
            Role::Machine(own) => own == host && action.starts_with("scout."),
            Role::Nobody | Role::Tenant | Role::OfTenant(_) | Role::Observer | Role::FabricAgent => false,
        }
    }

    /// Refuses a machine that calls on behalf of another one.
    pub fn authorize_for(&self, machine: &MachineId) -> Result<(), OpError> {
        match &self.role {
            Role::Machine(own) if own != machine => {
                Err(OpError::PermissionDenied(format!("{self} may not speak of {machine}")))
            }
            _ => Ok(()),
        }
    }
}

impl fmt::Display for Caller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.role.fmt(f)
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Anybody => f.write_str("anybody"),
            Self::Nobody => f.write_str("a client without a certificate"),
            Self::Machine(id) if id.kind() == MachineKind::Dpu => write!(f, "DPU {id}"),
            Self::Machine(id) => write!(f, "host {id}"),
            Self::Operator => f.write_str("an operator"),
            Self::Viewer => f.write_str("a viewer"),
            Self::Tenant => f.write_str("a tenants' service"),
            Self::OfTenant(name) => write!(f, "tenant `{name}`"),
            Self::FabricAgent => f.write_str("the fabric's agent"),
            Self::Observer => f.write_str("an observer"),
            Self::Service(scope) => {
                write!(f, "the service for {}", scope.actions.iter().copied().collect::<Vec<_>>().join(", "))
            }
        }
    }
}
