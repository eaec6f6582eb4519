//! Who calls an operation, and what each role may do.

use std::{collections::BTreeSet, fmt};

use proto::{MachineId, MachineKind};
use store::Author;

use super::error::OpError;

/// The authenticated caller of an operation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Caller {
    role: Role,
    author: Option<Box<Author>>,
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
    /// A service that acts for tenants.
    Tenant,
    /// A service that reports events and health of hosts.
    Observer,
    /// A service that does work orders.
    Service(WorkScope),
}

/// What a service may do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WorkScope {
    /// Names of the actions whose work it may do.
    pub actions: BTreeSet<&'static str>,
    /// Whether it is also an observer.
    pub observes: bool,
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
    /// List, insert and remove health reports.
    ReportHealth,
    /// List, take and report work orders.
    DoWork,
    /// Stream work orders.
    FollowWork,
    /// Allocate, change, find and release instances.
    ManageInstances,
    /// Everything else.
    Operate,
}

impl Role {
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
                matches!(permission, ReadVersion | RunDiscovery | ReportHostResults | ReportEvents | DoWork)
            }
            Self::Tenant => matches!(permission, ReadVersion | ManageInstances),
            Self::Observer => matches!(permission, ReadVersion | ReportEvents | ReportHealth),
            Self::Service(scope) => {
                matches!(permission, ReadVersion | DoWork | FollowWork)
                    || (scope.observes && Self::Observer.has(permission))
            }
        }
    }

    /// Whether its calls with this permission need an author, for their audit events. Machines and services report too
    /// often, and for themselves.
    #[must_use]
    pub fn is_audited(&self, permission: Permission) -> bool {
        use Permission::*;
        matches!(self, Self::Anybody | Self::Operator | Self::Tenant)
            && matches!(permission, ReportEvents | ReportHealth | ManageInstances | Operate)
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
        Self { role, author: author.map(Box::new) }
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

    /// Refuses a caller whose role lacks a permission. Each operation begins with this.
    pub(super) fn require(&self, permission: Permission) -> Result<(), OpError> {
        if self.role.has(permission) {
            Ok(())
        } else {
            Err(OpError::PermissionDenied(format!("{self} lacks the permission {permission:?}")))
        }
    }

    /// Whether the caller may see and do the work of an action for a host. A host has only that of its discovery image.
    pub(super) fn may_work_on(&self, action: &str, host: &MachineId) -> bool {
        match &self.role {
            Role::Anybody | Role::Operator => true,
            Role::Service(scope) => scope.actions.contains(action),
            Role::Machine(own) => own == host && action.starts_with("scout."),
            Role::Nobody | Role::Tenant | Role::Observer => false,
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
            Self::Tenant => f.write_str("a tenants' service"),
            Self::Observer => f.write_str("an observer"),
            Self::Service(scope) => {
                write!(f, "the service for {}", scope.actions.iter().copied().collect::<Vec<_>>().join(", "))
            }
        }
    }
}
