//! `--interface`: everything that the API takes for one interface of an instance.

use std::str::FromStr;

use proto::{
    common,
    forge::{self, instance_interface_config::NetworkDetails},
    site,
};

use crate::{arguments::pair, failure::Failure};

const KEYS: [&str; 9] = ["prefix", "segment", "dpu", "device", "vf", "ip", "ipv6", "ipv6-prefix", "anycast"];

/// The API chooses a DPU by number only together with a device's name, which can be any.
const DEVICE: &str = "BlueField";

/// An interface whose networks still have the names that the operator gave.
#[derive(Debug, Clone, Default)]
pub(super) struct InterfaceSpec {
    config: forge::InstanceInterfaceConfig,
    prefix: Option<String>,
    /// VPC and segment.
    segment: Option<(String, String)>,
    ipv6_prefix: Option<String>,
}

impl FromStr for InterfaceSpec {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut spec = Self::default();
        let config = &mut spec.config;
        config.set_function_type(forge::InterfaceFunctionType::Physical);
        for part in text.split(',') {
            let (key, value) = pair(part)?;
            let number = || value.parse::<u32>().map_err(|_| format!("`{key}` is a number"));
            match key.as_str() {
                "prefix" => spec.prefix = Some(value),
                "segment" => {
                    let (vpc, segment) = value.split_once('/').ok_or("`segment` is VPC/SEGMENT")?;
                    spec.segment = Some((vpc.to_owned(), segment.to_owned()));
                }
                "dpu" => config.device_instance = number()?,
                "device" => config.device = Some(value),
                "vf" => {
                    config.virtual_function_id = Some(number()?);
                    config.set_function_type(forge::InterfaceFunctionType::Virtual);
                }
                "ip" => config.ip_address = Some(value),
                "ipv6" => config.ipv6_interface_config.get_or_insert_default().ip_address = Some(value),
                "ipv6-prefix" => spec.ipv6_prefix = Some(value),
                "anycast" => {
                    let allowed = &mut config.routing_profile.get_or_insert_default().allowed_anycast_prefixes;
                    allowed.push(forge::PrefixFilterPolicyEntry { prefix: value });
                }
                _ => return Err(format!("there is no key `{key}`{}", types::did_you_mean(&key, &KEYS))),
            }
        }
        // With several physical interfaces, each has to name its device.
        config.device.get_or_insert_with(|| DEVICE.to_owned());
        if spec.prefix.is_some() == spec.segment.is_some() {
            return Err("needs either `prefix` or `segment`".to_owned());
        }
        Ok(spec)
    }
}

impl InterfaceSpec {
    /// The interface with ids, and the organization that owns its VPC.
    pub(super) fn resolve(&self, vpcs: &[site::Vpc]) -> Result<(forge::InstanceInterfaceConfig, String), Failure> {
        let (details, vpc) = if let Some((vpc, wanted)) = &self.segment {
            let vpc = find_vpc(vpcs, vpc)?;
            let value = find_segment(vpc, wanted)?.id.clone();
            (NetworkDetails::SegmentId(common::NetworkSegmentId { value }), vpc)
        } else {
            let (prefix, vpc) = find_prefix(vpcs, self.prefix.as_deref().unwrap_or_default())?;
            (NetworkDetails::VpcPrefixId(common::VpcPrefixId { value: prefix.id.clone() }), vpc)
        };
        let mut config = forge::InstanceInterfaceConfig { network_details: Some(details), ..self.config.clone() };
        if let Some(wanted) = &self.ipv6_prefix {
            let value = find_prefix(vpcs, wanted)?.0.id.clone();
            config.ipv6_interface_config.get_or_insert_default().vpc_prefix_id = Some(common::VpcPrefixId { value });
        }
        Ok((config, vpc.tenant_organization_id.clone()))
    }
}

/// By id, or otherwise by name, as the controller finds it: an older release allowed names that are ids.
pub(super) fn find_vpc<'a>(vpcs: &'a [site::Vpc], wanted: &str) -> Result<&'a site::Vpc, Failure> {
    let by_id = vpcs.iter().find(|vpc| vpc.id == wanted);
    by_id.or_else(|| vpcs.iter().find(|vpc| vpc.name == wanted)).ok_or_else(|| missing("VPC", wanted))
}

pub(super) fn find_segment<'a>(vpc: &'a site::Vpc, wanted: &str) -> Result<&'a site::Segment, Failure> {
    let by_id = vpc.segments.iter().find(|segment| segment.id == wanted);
    by_id.or_else(|| vpc.segments.iter().find(|one| one.name == wanted)).ok_or_else(|| missing("segment", wanted))
}

pub(super) fn find_prefix<'a>(
    vpcs: &'a [site::Vpc],
    wanted: &str,
) -> Result<(&'a site::VpcPrefix, &'a site::Vpc), Failure> {
    let mut all = vpcs.iter().flat_map(|vpc| vpc.prefixes.iter().map(move |prefix| (prefix, vpc)));
    let net = wanted.parse::<types::Prefix>().map_or_else(|_| wanted.to_owned(), |prefix| prefix.to_string());
    let found = all.find(|(one, _)| one.id == wanted || one.prefix == net || one.ipv6_prefix == net);
    found.filter(|_| !wanted.is_empty()).ok_or_else(|| missing("VPC prefix", wanted))
}

fn missing(what: &str, name: &str) -> Failure {
    Failure::NotFound(format!("no {what} `{name}`"))
}
