//! What the declaration of a finding has to say, besides its type. See `TypedFinding::declare`.

use super::finding::FindingId;

/// The name of a finding, and how its value stands in the database. A released finding changes neither.
#[derive(Debug, Clone, Copy)]
pub struct Stored {
    pub(super) id: FindingId,
    pub(super) form: StoredForm,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum StoredForm {
    /// The value is a string that contains JSON, which takes the least memory in the cache.
    Text,
    /// The value is the JSON itself.
    Plain,
}

impl Stored {
    /// A new finding takes this form, with a name that nothing else has. Its value is stored as JSON text.
    #[must_use]
    pub const fn named(name: &'static str) -> Self {
        Self::text(FindingId::named(name))
    }

    /// The value is a string that contains JSON.
    #[must_use]
    pub const fn text(id: FindingId) -> Self {
        Self { id, form: StoredForm::Text }
    }

    /// The value is plain JSON.
    #[must_use]
    pub const fn plain(id: FindingId) -> Self {
        Self { id, form: StoredForm::Plain }
    }
}

/// What takes the place of an unreadable finding when an operator asks for that.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Repair {
    /// Nothing takes its place. The text tells the operator what follows from that.
    Discard(&'static str),
    /// The finding is a flag that is safe when it is true.
    SetFlag,
    /// The finding is safe when it exists and is false. The text tells the operator what that means.
    StoreFalse(&'static str),
    /// The host's instance counts as in use.
    AssumeTenant,
    /// The host is in doubt, as after a restore.
    Doubt,
    /// The instance counts as having a system, and nothing is being installed.
    EndInstallation,
    /// The summary is made again from the stored inventory.
    SummariseHardware,
    /// The ports are listed again from the GUIDs that the host has claimed.
    RelistPorts,
    /// No rollout counts as having reached the host, and its DPUs get a new version.
    LeaveRollout,
}

impl Repair {
    /// This suits what the controller reads from a BMC again by itself.
    pub const READ_AGAIN: Self = Self::Discard("it is unknown until the BMC is read again");
    /// This suits the stages of a measured boot.
    pub const BOOT_AGAIN: Self = Self::Discard("the host has to boot again to be measured");
    /// This applies to a finding without a declaration.
    pub const FIND_AGAIN: Self = Self::Discard("it is unknown until it is found again");

    /// Completes the sentence "The command sets the value aside, and ...".
    #[must_use]
    pub fn consequence(self) -> &'static str {
        match self {
            Self::Discard(consequence) | Self::StoreFalse(consequence) => consequence,
            Self::SetFlag => "the record then counts as true",
            Self::AssumeTenant => "an instance that may have had the host then counts as in use",
            Self::Doubt => "the host then waits for a report of its primary DPU",
            Self::EndInstallation => "nothing is installed until the tenant asks again",
            Self::SummariseHardware => "the stored inventory is summarised again",
            Self::RelistPorts => {
                "the ports leave all partitions, so an instance with InfiniBand must be released first"
            }
            Self::LeaveRollout => "the DPUs get the active configuration until a rollout reaches them",
        }
    }
}

/// The times within a finding's value, in microseconds. They are corrected when the clock has been set back.
#[derive(Debug)]
#[non_exhaustive]
pub enum Times<T> {
    /// The value has no time that is compared with another.
    None,
    /// The function lists the times of things that have happened. They move with the host's other times.
    Past(fn(&mut T) -> Vec<&mut u64>),
    /// The function returns the time until which the finding holds. It keeps its distance from the finding's own time.
    Deadline(fn(&mut T) -> &mut u64),
}

/// What removes a finding at the latest. The code of its topic may replace or remove it earlier.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum End {
    /// The finding ends when the host's instance is removed, so the next tenant does not inherit it.
    Instance,
    /// The finding ends when the host's disks are wiped, or an operator waives that.
    Wipe,
    /// The finding ends when its [`Times::Deadline`] has passed.
    Deadline,
    /// The finding can last until the site forgets the machine.
    Machine,
}
