//! Types of the vendors' tables. Their texts belong to the program, or to a file of models.

/// What a machine needs: the tables of its vendor, with the changes of its models.
pub(crate) struct Tables<'a> {
    /// Of several entries for one attribute, the last one counts.
    pub(crate) bios: Vec<Attribute<'a>>,
    /// In the order in which they are locked; empty if there is no lockdown.
    pub(crate) lockdown: Vec<Part<'a>>,
}

/// One attribute of a BIOS.
#[derive(Clone, Copy)]
pub(crate) struct Attribute<'a> {
    /// Its name, or the beginning of its name and `*`: some BIOSes add a suffix.
    pub(crate) name: &'a str,
    /// The value to write; `None` if it is only checked.
    pub(crate) write: Option<&'a str>,
    pub(super) accepted: Values<'a>,
}

/// A list of values.
#[derive(Clone, Copy)]
pub(super) enum Values<'a> {
    BuiltIn(&'a [&'a str]),
    FromFile(&'a [String]),
}

/// Written, and checked afterwards.
pub(crate) const fn set<'a>(name: &'a str, value: &'a str, accepted: &'a [&'a str]) -> Attribute<'a> {
    Attribute { name, write: Some(value), accepted: Values::BuiltIn(accepted) }
}

/// Written, but not checked: its later value means nothing.
pub(crate) const fn once<'a>(name: &'a str, value: &'a str) -> Attribute<'a> {
    set(name, value, &[])
}

/// Only checked.
pub(crate) const fn look<'a>(name: &'a str, accepted: &'a [&'a str]) -> Attribute<'a> {
    Attribute { name, write: None, accepted: Values::BuiltIn(accepted) }
}

impl<'a> Attribute<'a> {
    /// The accepted values after the next boot; empty if it is not checked.
    pub(crate) fn accepted(&self) -> Vec<&'a str> {
        match self.accepted {
            Values::BuiltIn(values) => values.to_vec(),
            Values::FromFile(values) => values.iter().map(String::as_str).collect(),
        }
    }

    /// Whether a file of models wants it written or checked.
    pub(crate) fn is_wanted_by_file(&self) -> bool {
        matches!(self.accepted, Values::FromFile(values) if self.write.is_some() || !values.is_empty())
    }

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
pub(crate) enum Place<'a> {
    /// A BIOS attribute, which takes effect at the next boot.
    Bios,
    /// An attribute of an iDRAC.
    DellAttributes,
    /// A property of the manager, by its JSON pointer.
    Manager,
    /// A property of the system.
    System,
    /// A property of the resource that the manager links to under this name.
    OfManager(&'a str),
    /// A property of each of the manager's interfaces to the host.
    HostInterfaces,
    /// A property of the manager's Ethernet interface with this id.
    Ethernet(&'a str),
    /// A property of AMI's `ConfigBMC`, which takes all of them together.
    ConfigBmc,
}

/// What a part of a lockdown keeps a tenant's system from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Opening {
    Ipmi,
    Network,
    Chif,
    Racadm,
    FrontPort,
    Usb,
    Settings,
    Firmware,
}

impl Opening {
    /// Says what holds without that part.
    pub(crate) fn consequence(self) -> &'static str {
        match self {
            Self::Ipmi => "the host can send IPMI commands to its BMC without a login (KCS or SSIF)",
            Self::Network => "the BMC's host interface, a network link to the host, is not turned off",
            Self::Chif => "the host's tools can configure the iLO and its accounts without a login (CHIF)",
            Self::Racadm => "the host can configure the iDRAC with racadm",
            Self::FrontPort => "the USB port at the front can lead to the BMC",
            Self::Usb => "the host can boot from USB devices",
            Self::Settings => "the host can change its BIOS settings",
            Self::Firmware => "the host can install older firmware",
        }
    }
}

/// One part of a lockdown.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Part<'a> {
    pub(crate) place: Place<'a>,
    pub(crate) name: &'a str,
    pub(crate) locked: &'a str,
    pub(crate) unlocked: &'a str,
    /// Whether it counts when the lockdown is read.
    pub(crate) is_read: bool,
    /// Whether a machine without it cannot be locked.
    pub(crate) is_needed: bool,
    /// Whether the BMC refuses other changes while it is locked.
    pub(crate) blocks_changes: bool,
    /// Whether it is read back when it is locked, and may refuse to be unlocked.
    pub(crate) is_confirmed: bool,
    /// `None` if its purpose is not known.
    pub(crate) guards: Option<Opening>,
    /// Whether it leaves that opening there, and only limits what passes.
    pub(crate) only_restricts: bool,
}

impl<'a> Part<'a> {
    pub(crate) const fn new(place: Place<'a>, name: &'a str, locked: &'a str, unlocked: &'a str) -> Self {
        Self {
            place,
            name,
            locked,
            unlocked,
            is_read: true,
            is_needed: true,
            blocks_changes: false,
            is_confirmed: false,
            guards: None,
            only_restricts: false,
        }
    }

    pub(crate) const fn closing(self, opening: Opening) -> Self {
        Self { guards: Some(opening), ..self }
    }

    pub(crate) const fn restricting(self, opening: Opening) -> Self {
        Self { only_restricts: true, ..self.closing(opening) }
    }

    /// Has the part read back only when it is set. A host that was locked without it still counts as locked.
    pub(crate) const fn confirmed_when_set(self) -> Self {
        Self { is_confirmed: true, ..self.only_set() }
    }

    /// Set with the others, but not read: the BMC may show its former value for a while.
    pub(crate) const fn only_set(self) -> Self {
        Self { is_read: false, ..self.if_there() }
    }

    /// Only some models have it.
    pub(crate) const fn if_there(self) -> Self {
        Self { is_needed: false, ..self }
    }

    /// It blocks all other changes at once, so it is locked last and unlocked first.
    pub(crate) const fn blocking(self) -> Self {
        Self { blocks_changes: true, ..self }
    }

    /// Returns its name as messages have it.
    pub(crate) fn short_name(&self) -> &'a str {
        self.name.trim_start_matches('/')
    }

    /// Says that a BMC lacks it, and what that leaves open.
    pub(crate) fn absence(&self) -> String {
        let consequence = self.guards.map_or("the host is not fully locked", Opening::consequence);
        format!("does not show `{}`, without which {consequence}", self.short_name())
    }

    /// Whether both have the same place and name.
    pub(crate) fn is(&self, other: &Self) -> bool {
        self.place == other.place && self.name == other.name
    }

    /// The same, or both are the mode of Lenovo's front port, which models keep under different objects.
    pub(crate) fn is_like(&self, other: &Self) -> bool {
        self.is(other) || [self, other].iter().all(|part| part.name.ends_with("/FPMode"))
    }
}
