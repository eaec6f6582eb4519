//! Deletions that were accepted, and that finish by themselves.

use crate::ids::VpcId;

/// A VPC or a security group that keeps its numbers and its rules only until no DPU can use it.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Deletion {
    /// The VPC with this id.
    Vpc(VpcId),
    /// The security group with this stored name.
    Group(String),
}

impl Deletion {
    /// Returns the id of the VPC, or the name of the group.
    #[must_use]
    pub fn name(&self) -> String {
        match self {
            Self::Vpc(id) => id.to_string(),
            Self::Group(name) => name.clone(),
        }
    }

    /// Returns the word that is stored for its kind.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Vpc(_) => "vpc",
            Self::Group(_) => "security_group",
        }
    }
}
