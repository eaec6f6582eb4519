//! The system that an instance runs, while its config describes another one for the next installation.

use proto::tenants::InstalledSystem;

use super::{
    declaration::{End, Repair, Stored, Times},
    typed_finding::TypedFinding,
};

/// An update of the system stores this, and the next installation removes it. Without it, the config is what is installed.
pub const INSTALLED_SYSTEM: TypedFinding<InstalledSystem> = TypedFinding::declare(
    Stored::named("boot.installed_system"),
    Repair::Discard("the instance shows its stored system as the installed one"),
    Times::None,
    End::Instance,
);
