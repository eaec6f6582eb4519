//! Types of the vendors' tables.

/// One attribute of a BIOS.
pub(crate) struct Attribute {
    /// Its name, or the beginning of its name and `*`: some BIOSes add a suffix.
    pub(crate) name: &'static str,
    /// The value to write; `None` if it is only checked.
    pub(crate) write: Option<&'static str>,
    /// The accepted values after the next boot; empty if it is not checked.
    pub(crate) holds: &'static [&'static str],
}

/// Written, and checked afterwards.
pub(crate) const fn set(name: &'static str, value: &'static str, holds: &'static [&'static str]) -> Attribute {
    Attribute { name, write: Some(value), holds }
}

/// Written, but not checked: its later value means nothing.
pub(crate) const fn once(name: &'static str, value: &'static str) -> Attribute {
    Attribute { name, write: Some(value), holds: &[] }
}

/// Only checked.
pub(crate) const fn look(name: &'static str, holds: &'static [&'static str]) -> Attribute {
    Attribute { name, write: None, holds }
}

impl Attribute {
    pub(crate) fn fits(&self, name: &str) -> bool {
        match self.name.strip_suffix('*') {
            // What follows may only be the BIOS's own suffix.
            Some(beginning) => {
                name.strip_prefix(beginning).is_some_and(|rest| rest.is_empty() || rest.starts_with(['_', '#']))
            }
            None => name == self.name,
        }
    }
}

/// Where a part of a lockdown is set.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Place {
    /// A BIOS attribute, which takes effect at the next boot.
    Bios,
    /// An attribute of an iDRAC.
    DellAttributes,
    /// A property of the manager, by its JSON pointer.
    Manager,
    /// A property of the system.
    System,
    /// A property of the resource that the manager links to under this name.
    OfManager(&'static str),
    /// A property of each of the manager's interfaces to the host.
    HostInterfaces,
    /// A property of the manager's Ethernet interface with this id.
    Ethernet(&'static str),
    /// A property of AMI's `ConfigBMC`, which takes all of them together.
    ConfigBmc,
}

/// One part of a lockdown.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Part {
    pub(crate) place: Place,
    pub(crate) name: &'static str,
    pub(crate) locked: &'static str,
    pub(crate) unlocked: &'static str,
    /// Whether it counts when the lockdown is read.
    pub(crate) is_read: bool,
    /// Whether a machine without it cannot be locked.
    pub(crate) is_needed: bool,
}

impl Part {
    pub(crate) const fn new(place: Place, name: &'static str, locked: &'static str, unlocked: &'static str) -> Self {
        Self { place, name, locked, unlocked, is_read: true, is_needed: true }
    }

    /// Set with the others, but not read: the BMC may show its former value for a while.
    pub(crate) const fn only_set(self) -> Self {
        Self { is_read: false, ..self.if_there() }
    }

    /// Only some models have it.
    pub(crate) const fn if_there(self) -> Self {
        Self { is_needed: false, ..self }
    }

    /// Whether both are the same setting, which models may keep under different objects.
    pub(crate) fn is_like(&self, other: &Self) -> bool {
        self.place == other.place && self.name.rsplit('/').next() == other.name.rsplit('/').next()
    }
}
