//! Typed ids of instances, VPCs, prefixes, partitions, extension services and work orders.

use std::{fmt, str::FromStr};

use serde::{Deserialize, Serialize};
use types::Timestamp;
use uuid::{Builder, Uuid};

/// A text that is not an id of this kind.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("`{text}` is not a valid {kind} id: expected a UUID")]
pub struct IdError {
    text: String,
    kind: &'static str,
}

macro_rules! id {
    ($name:ident, $kind:literal, $doc:literal) => {
        #[doc = $doc]
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub struct $name(Uuid);

        impl $name {
            /// A new random id.
            #[must_use]
            pub fn random() -> Self {
                Self(Uuid::new_v4())
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }

        impl FromStr for $name {
            type Err = IdError;

            fn from_str(text: &str) -> Result<Self, Self::Err> {
                Uuid::try_parse(text).map(Self).map_err(|_| IdError { text: types::excerpt(text), kind: $kind })
            }
        }
    };
}

macro_rules! on_the_wire {
    ($($name:ident),*) => {
        $(impl From<$name> for proto::common::$name {
            fn from(id: $name) -> Self {
                Self { value: id.to_string() }
            }
        })*
    };
}

id!(InstanceId, "instance", "Id of an instance: a tenant's use of one host.");

id!(VpcId, "VPC", "Id of a VPC.");

id!(VpcPrefixId, "VPC prefix", "Id of a prefix of a VPC.");

id!(ExtensionServiceId, "extension service", "Id of an extension service, the same for all its versions.");

id!(IbPartitionId, "partition", "Id of an InfiniBand partition.");

id!(WorkOrderId, "work order", "Id of a work order: work that a service of the site has to do.");

impl InstanceId {
    /// A new id that begins with the time (RFC 9562, version 7). Such ids are neighbours in the database's indexes, so
    /// that a commit of many instances writes few pages.
    pub fn at(now: Timestamp) -> Self {
        let [a, b, c, d, e, f, _, g, _, h, i, j, ..] = Uuid::new_v4().into_bytes();
        Self(Builder::from_unix_timestamp_millis(now.micros() / 1000, &[a, b, c, d, e, f, g, h, i, j]).into_uuid())
    }
}

on_the_wire!(IbPartitionId, InstanceId, VpcId, VpcPrefixId);
