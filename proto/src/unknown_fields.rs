//! Finds the fields of a DPU's configuration that [`forge`](crate::forge) does not declare, which decoding would drop
//! in silence. An agent must not acknowledge a configuration of which it has not read a part.

use prost::{
    Message,
    bytes::Buf as _,
    encoding::{DecodeContext, WireType, decode_key, decode_varint, skip_field},
};
use tonic::{
    Status,
    codec::{Codec, DecodeBuf, Decoder},
};
use tonic_prost::ProstEncoder;

use crate::{
    common::RouteTarget,
    forge::{
        FlatInterfaceConfig, FlatInterfaceIpv6Config, FlatInterfaceNetworkSecurityGroupConfig,
        FlatInterfaceRoutingProfile, ManagedHostNetworkConfig, ManagedHostNetworkConfigRequest,
        ManagedHostNetworkConfigResponse, NetworkSecurityGroupRuleAttributes, ResolvedNetworkSecurityGroupRule,
        RoutingProfile, SiteWalls,
    },
};

/// Fields of our own from this number on do not bear on forwarding, so an agent that lacks one may ignore it.
const OPTIONAL_FROM: u32 = 20_000;
/// So many are named; one is enough for a refusal.
const MAX_NAMED: usize = 8;

/// Fields of newer releases of the deployed protocol that bear on forwarding, and that no agent of ours carries out.
pub const UNSUPPORTED_FIELDS: [&str; 5] = [
    "astra_config",
    "use_admin_network_changed",
    "service_interfaces",
    "loopback_ip_v6",
    "route_targets_on_exports_by_prefix",
];

/// A message that bears on forwarding.
struct Shape {
    /// Whether decoding keeps an encoded field.
    keeps: fn(&[u8]) -> bool,
    fields: &'static [(u32, &'static str, Field)],
}

enum Field {
    Message(&'static Shape),
    Unsupported,
    /// Not declared, and without effect on forwarding.
    Ignored,
}

const fn shape<M: Message + Default>(fields: &'static [(u32, &'static str, Field)]) -> Shape {
    Shape { keeps: |field| M::decode(field).is_ok_and(|message| message.encoded_len() > 0), fields }
}

const TARGET: Shape = shape::<RouteTarget>(&[]);
const PROFILE: Shape = shape::<RoutingProfile>(&[
    (1, "route_target_imports", Field::Message(&TARGET)),
    (2, "route_targets_on_exports", Field::Message(&TARGET)),
]);
const RULE: Shape = shape::<ResolvedNetworkSecurityGroupRule>(&[(
    1,
    "rule",
    Field::Message(&shape::<NetworkSecurityGroupRuleAttributes>(&[])),
)]);
const GROUP: Shape = shape::<FlatInterfaceNetworkSecurityGroupConfig>(&[(4, "rules", Field::Message(&RULE))]);
const INTERFACE: Shape = shape::<FlatInterfaceConfig>(&[
    (19, "ipv6_interface_config", Field::Message(&shape::<FlatInterfaceIpv6Config>(&[]))),
    (20, "vpc_routing_profile", Field::Message(&PROFILE)),
    (21, "interface_routing_profile", Field::Message(&shape::<FlatInterfaceRoutingProfile>(&[]))),
    // The older fields with the same addresses are still sent.
    (22, "addresses", Field::Ignored),
    (107, "network_security_group", Field::Message(&GROUP)),
]);
const HOST: Shape = shape::<ManagedHostNetworkConfig>(&[(3, "loopback_ip_v6", Field::Unsupported)]);
const RESPONSE: Shape = shape::<ManagedHostNetworkConfigResponse>(&[
    (1, "a retired field", Field::Ignored),
    (5, "managed_host_config", Field::Message(&HOST)),
    (8, "admin_interface", Field::Message(&INTERFACE)),
    (9, "tenant_interfaces", Field::Message(&INTERFACE)),
    (101, "a retired field", Field::Ignored),
    (105, "a retired field", Field::Ignored),
    (111, "network_security_policy_overrides", Field::Message(&RULE)),
    (114, "routing_profile", Field::Message(&PROFILE)),
    (119, "astra_config", Field::Unsupported),
    (120, "use_admin_network_changed", Field::Unsupported),
    (121, "service_interfaces", Field::Unsupported),
    (123, "an LLDP fingerprint", Field::Ignored),
    (10_000, "walls", Field::Message(&shape::<SiteWalls>(&[(2, "services", Field::Message(&RULE))]))),
]);

impl ManagedHostNetworkConfigResponse {
    /// Decodes a response, and names in its `unknown_fields` those that were dropped.
    ///
    /// # Errors
    /// If the bytes are not a response.
    pub fn decode_checked(bytes: &[u8]) -> Result<Self, prost::DecodeError> {
        let mut response = Self::decode(bytes)?;
        find(&RESPONSE, bytes, "", &mut response.unknown_fields)?;
        Ok(response)
    }
}

fn find(shape: &Shape, mut bytes: &[u8], path: &str, found: &mut Vec<String>) -> Result<(), prost::DecodeError> {
    while !bytes.is_empty() {
        let start = bytes;
        let (number, kind) = decode_key(&mut bytes)?;
        let mut value = bytes;
        skip_field(kind, number, &mut bytes, DecodeContext::default())?;
        if kind == WireType::LengthDelimited {
            decode_varint(&mut value)?;
        }
        let (field, value) = (&start[..start.len() - bytes.len()], &value[..value.len() - bytes.len()]);
        let name = match shape.fields.iter().find(|(listed, ..)| *listed == number) {
            Some((_, name, Field::Message(inner))) => {
                find(inner, value, &format!("{path}{name}."), found)?;
                continue;
            }
            // False, zero and empty ask for nothing.
            _ if value.iter().all(|byte| *byte == 0) => continue,
            Some((_, name, Field::Unsupported)) => format!("{path}{name} (field {number})"),
            None if number < OPTIONAL_FROM && !(shape.keeps)(field) => format!("{path}field {number}"),
            Some((_, _, Field::Ignored)) | None => continue,
        };
        if found.len() < MAX_NAMED && !found.contains(&name) {
            found.push(name);
        }
    }
    Ok(())
}

/// The codec of `GetManagedHostNetworkConfig` for agents, which decodes with
/// [`decode_checked`](ManagedHostNetworkConfigResponse::decode_checked).
#[derive(Debug)]
pub struct NetworkConfigCodec;

impl NetworkConfigCodec {
    /// The path of the call.
    pub const PATH: &str = "/forge.Forge/GetManagedHostNetworkConfig";
}

impl Codec for NetworkConfigCodec {
    type Encode = ManagedHostNetworkConfigRequest;
    type Decode = ManagedHostNetworkConfigResponse;
    type Encoder = ProstEncoder<Self::Encode>;
    type Decoder = Self;

    fn encoder(&mut self) -> Self::Encoder {
        ProstEncoder::new(Default::default())
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Decoder for NetworkConfigCodec {
    type Item = ManagedHostNetworkConfigResponse;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Self::Item>, Status> {
        let bytes = buffer.copy_to_bytes(buffer.remaining());
        Self::Item::decode_checked(&bytes).map(Some).map_err(|error| Status::internal(error.to_string()))
    }
}
