//! A [`PortState`] sums up an InfiniBand port in one word.

/// The state of a port, as operators see it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum PortState {
    /// The fabric shows the port in its instance's partition.
    Member,
    /// The fabric shows the port in no tenant's partition.
    Free,
    /// The instance asks for a partition that the fabric does not show the port in.
    Joining,
    /// The port may have a key that it should not have.
    Leaving,
    /// The port should have a cable, but has no active link.
    Down,
    /// The host sees a link, but the fabric has never seen the port.
    Unseen,
    /// The port has never been read successfully.
    Unread,
    /// The port needs no cable.
    Unused,
    /// Another host reported the port's GUID first.
    Conflict,
    /// The port is on another host's cable.
    Misplaced,
    /// The port had a link, and the host's inventory lacks it.
    Missing,
}

impl PortState {
    /// This list has every state once.
    pub const ALL: &[Self] = &[
        Self::Member,
        Self::Free,
        Self::Joining,
        Self::Leaving,
        Self::Down,
        Self::Unseen,
        Self::Unread,
        Self::Unused,
        Self::Conflict,
        Self::Misplaced,
        Self::Missing,
    ];

    /// Returns the word that operators see for this state.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Member => "member",
            Self::Free => "free",
            Self::Joining => "joining",
            Self::Leaving => "leaving",
            Self::Down => "down",
            Self::Unseen => "unseen",
            Self::Unread => "unread",
            Self::Unused => "unused",
            Self::Conflict => "conflict",
            Self::Misplaced => "misplaced",
            Self::Missing => "missing",
        }
    }
}
