//! Converts command-line options to an instance's network configuration.

use proto::{common, forge, site};

use super::interface::{InterfaceSpec, find_prefix, find_segment, find_vpc};
use crate::{connect::Controller, failure::Failure};

/// A [`site::Vpc`]'s virtualization if its DPUs bridge: then each interface of a DPU needs a prefix of its own.
const BRIDGED: &str = "etv";

#[derive(clap::Args, Default)]
#[group(id = "network", multiple = true, args = ["vpc", "vpc_prefix", "auto", "interfaces"])]
pub(crate) struct NetworkArgs {
    /// VPC by id or name; addresses come from its first prefix, and those of virtual functions in a bridged VPC from its
    /// next ones
    #[arg(long, conflicts_with = "vpc_prefix")]
    pub(super) vpc: Option<String>,
    /// VPC prefix by id or CIDR
    #[arg(long, value_name = "ID|CIDR")]
    vpc_prefix: Option<String>,
    /// Segment of the VPC for the physical function, by id or name; repeat it for virtual functions
    #[arg(long = "segment", value_name = "SEGMENT", requires = "vpc", conflicts_with_all = ["vpc_prefix", "auto"])]
    segments: Vec<String>,
    /// Adds a virtual function; may be repeated
    #[arg(long = "vf", value_name = "N", value_parser = clap::value_parser!(u32).range(0..16))]
    virtual_functions: Vec<u32>,
    /// Address of the physical function; the site picks one if left out
    #[arg(long, value_parser = crate::arguments::address)]
    ip: Option<std::net::IpAddr>,
    /// Its IPv6 address, in a VPC with IPv6; the site picks one if left out
    #[arg(long)]
    ipv6: Option<std::net::Ipv6Addr>,
    /// Prefix that its IPv6 address is from, in a routed VPC with several
    #[arg(long, value_name = "ID|CIDR", conflicts_with = "auto")]
    ipv6_prefix: Option<String>,
    /// Keeps the host on the site's own network; for hosts without DPUs
    #[arg(long, conflicts_with_all = ["vpc", "vpc_prefix", "virtual_functions", "ip", "ipv6"])]
    auto: bool,
    /// One interface in full, instead of the other options; may be repeated. KEY=VALUE with commas between them:
    /// `prefix=ID|CIDR` or `segment=VPC/SEGMENT`, and any of `dpu=N`, `device=NAME`, `vf=N`, `ip=ADDRESS`, `ipv6=ADDRESS`,
    /// `ipv6-prefix=ID|CIDR`, `anycast=CIDR`
    #[arg(long = "interface", value_name = "SPEC", conflicts_with_all = [
        "vpc", "vpc_prefix", "segments", "virtual_functions", "ip", "ipv6", "ipv6_prefix", "auto"
    ])]
    interfaces: Vec<InterfaceSpec>,
}

impl NetworkArgs {
    pub(super) fn of_vpc(vpc: Option<String>) -> Self {
        Self { vpc, ..Self::default() }
    }

    /// Whether the options describe a network; an error if they describe only a part of one.
    pub(crate) fn is_given(&self) -> Result<bool, Failure> {
        let is_whole = self.vpc.is_some() || self.vpc_prefix.is_some() || self.auto || !self.interfaces.is_empty();
        let has_address = self.ip.is_some() || self.ipv6.is_some() || self.ipv6_prefix.is_some();
        if !is_whole && (has_address || !self.virtual_functions.is_empty()) {
            return Err(Failure::Usage("--vf, --ip, --ipv6 and --ipv6-prefix need --vpc or --vpc-prefix".to_owned()));
        }
        Ok(is_whole)
    }

    /// Returns true if the options say more than the VPC.
    pub(super) fn is_detailed(&self) -> bool {
        self.vpc_prefix.is_some()
            || !self.segments.is_empty()
            || !self.virtual_functions.is_empty()
            || self.ip.is_some()
            || self.ipv6.is_some()
            || self.ipv6_prefix.is_some()
            || self.auto
            || !self.interfaces.is_empty()
    }

    /// The interfaces, and the organization that owns their VPC, if they have one.
    pub(crate) async fn resolve(
        &self,
        controller: &mut Controller,
    ) -> Result<(forge::InstanceNetworkConfig, Option<String>), Failure> {
        if self.auto {
            return Ok((forge::InstanceNetworkConfig { auto: true, ..Default::default() }, None));
        }
        let failure = controller.failure();
        let vpcs =
            controller.site.list_vpcs(site::ListVpcsRequest::default()).await.map_err(failure)?.into_inner().vpcs;
        if !self.interfaces.is_empty() {
            let resolved = self.interfaces.iter().map(|spec| spec.resolve(&vpcs));
            let (interfaces, owners): (Vec<_>, Vec<_>) = resolved.collect::<Result<_, _>>()?;
            return Ok((forge::InstanceNetworkConfig { interfaces, auto: false }, owners.into_iter().next()));
        }
        let (prefixes, owner) = self.prefixes(&vpcs)?;
        let mut network = self.interfaces(prefixes);
        self.put_in_segments(&mut network.interfaces, &vpcs)?;
        if let (Some(physical), Some(wanted)) = (network.interfaces.first_mut(), &self.ipv6_prefix) {
            let value = find_prefix(&vpcs, wanted)?.0.id.clone();
            physical.ipv6_interface_config.get_or_insert_default().vpc_prefix_id = Some(common::VpcPrefixId { value });
        }
        Ok((network, Some(owner.to_owned())))
    }

    fn put_in_segments(
        &self,
        interfaces: &mut [forge::InstanceInterfaceConfig],
        vpcs: &[site::Vpc],
    ) -> Result<(), Failure> {
        if self.segments.len() > interfaces.len() {
            return Err(Failure::Usage("each --segment after the first needs a --vf".to_owned()));
        }
        for (interface, wanted) in interfaces.iter_mut().zip(&self.segments) {
            let id = common::NetworkSegmentId { value: find_segment(self.find_vpc(vpcs)?, wanted)?.id.clone() };
            interface.network_details = Some(forge::instance_interface_config::NetworkDetails::SegmentId(id));
        }
        Ok(())
    }

    fn find_vpc<'a>(&self, vpcs: &'a [site::Vpc]) -> Result<&'a site::Vpc, Failure> {
        find_vpc(vpcs, self.vpc.as_deref().unwrap_or_default())
    }

    /// The prefixes for the interfaces in their order, of which the last is for all further ones, and their owner.
    fn prefixes<'a>(&self, vpcs: &'a [site::Vpc]) -> Result<(&'a [site::VpcPrefix], &'a str), Failure> {
        if let Some(wanted) = &self.vpc_prefix {
            let (prefix, vpc) = find_prefix(vpcs, wanted)?;
            return Ok((std::slice::from_ref(prefix), &vpc.tenant_organization_id));
        }
        let vpc = self.find_vpc(vpcs)?;
        let prefixes = match vpc.prefixes.as_slice() {
            [] => return Err(Failure::Refused(format!("VPC `{}` has no prefix", vpc.name))),
            [first, ..] if vpc.virtualization != BRIDGED => std::slice::from_ref(first),
            all => all,
        };
        Ok((prefixes, &vpc.tenant_organization_id))
    }

    /// The physical function first, then the virtual ones in ascending order, each once.
    fn interfaces(&self, prefixes: &[site::VpcPrefix]) -> forge::InstanceNetworkConfig {
        let mut functions: Vec<Option<u32>> = self.virtual_functions.iter().copied().map(Some).collect();
        functions.push(None);
        functions.sort_unstable();
        functions.dedup();
        let interface = |(place, function): (usize, Option<u32>)| {
            let prefix = prefixes.get(place).or(prefixes.last());
            let id = prefix.map(|prefix| common::VpcPrefixId { value: prefix.id.clone() });
            let function_type = match function {
                None => forge::InterfaceFunctionType::Physical,
                Some(_) => forge::InterfaceFunctionType::Virtual,
            };
            forge::InstanceInterfaceConfig {
                function_type: function_type.into(),
                network_details: id.map(forge::instance_interface_config::NetworkDetails::VpcPrefixId),
                virtual_function_id: function,
                ip_address: self.ip.filter(|_| function.is_none()).map(|ip| ip.to_string()),
                ..Default::default()
            }
        };
        let mut interfaces: Vec<_> = functions.into_iter().enumerate().map(interface).collect();
        if let (Some(physical), Some(ipv6)) = (interfaces.first_mut(), self.ipv6) {
            physical.ipv6_interface_config =
                Some(forge::InstanceInterfaceIpv6Config { ip_address: Some(ipv6.to_string()), ..Default::default() });
        }
        forge::InstanceNetworkConfig { interfaces, auto: false }
    }
}

#[cfg(test)]
mod tests {
    use forge::instance_interface_config::NetworkDetails;

    use super::*;

    fn vpcs() -> Vec<site::Vpc> {
        let prefix =
            |id: &str, prefix: &str| site::VpcPrefix { id: id.into(), prefix: prefix.into(), ..Default::default() };
        vec![
            site::Vpc { name: "blue".into(), tenant_organization_id: "acme".into(), ..Default::default() },
            site::Vpc {
                id: "v2".into(),
                name: "red".into(),
                tenant_organization_id: "ajax".into(),
                virtualization: "etv".into(),
                prefixes: vec![prefix("p1", "10.0.0.0/24"), prefix("p2", "10.0.1.0/24")],
                ..Default::default()
            },
            site::Vpc {
                name: "routed".into(),
                tenant_organization_id: "ajax".into(),
                virtualization: "fnn".into(),
                prefixes: vec![prefix("p3", "10.1.0.0/24"), prefix("p4", "10.1.1.0/24")],
                ..Default::default()
            },
        ]
    }

    fn args(vpc: Option<&str>, vpc_prefix: Option<&str>) -> NetworkArgs {
        let owned = |text: Option<&str>| text.map(str::to_owned);
        NetworkArgs {
            vpc: owned(vpc),
            vpc_prefix: owned(vpc_prefix),
            virtual_functions: vec![3, 0, 3],
            ip: None,
            ipv6: None,
            ipv6_prefix: None,
            segments: Vec::new(),
            auto: false,
            interfaces: Vec::new(),
        }
    }

    #[test]
    fn prefixes_are_found_by_vpc_name_vpc_id_cidr_and_prefix_id() {
        let vpcs = vpcs();
        for (args, prefixes) in [
            (args(Some("red"), None), &["p1", "p2"][..]),
            (args(Some("v2"), None), &["p1", "p2"]),
            (args(None, Some("10.0.1.0/24")), &["p2"]),
            (args(None, Some("p2")), &["p2"]),
            (args(Some("routed"), None), &["p3"]),
        ] {
            let (found, owner) = args.prefixes(&vpcs).unwrap();
            let found: Vec<_> = found.iter().map(|prefix| prefix.id.as_str()).collect();
            assert_eq!((found.as_slice(), owner), (prefixes, "ajax"));
        }
        assert!(matches!(args(Some("green"), None).prefixes(&vpcs), Err(Failure::NotFound(_))));
        assert!(matches!(args(None, Some("10.9.0.0/24")).prefixes(&vpcs), Err(Failure::NotFound(_))));
        assert!(matches!(args(Some("blue"), None).prefixes(&vpcs), Err(Failure::Refused(_))));
    }

    #[test]
    fn interfaces_name_each_function_once_with_the_prefixes_in_order() {
        let vpcs = vpcs();
        let args = args(Some("red"), None);
        let (prefixes, _) = args.prefixes(&vpcs).unwrap();
        let functions = args.interfaces(prefixes).interfaces.into_iter().map(|interface| {
            let Some(NetworkDetails::VpcPrefixId(prefix)) = &interface.network_details else { panic!("no prefix") };
            (interface.function_type(), interface.virtual_function_id, prefix.value.clone())
        });
        let functions: Vec<_> = functions.collect();
        let (physical, virtual_) = (forge::InterfaceFunctionType::Physical, forge::InterfaceFunctionType::Virtual);
        let expected = [(physical, None, "p1"), (virtual_, Some(0), "p2"), (virtual_, Some(3), "p2")];
        assert_eq!(functions, expected.map(|(function, id, prefix)| (function, id, prefix.to_owned())));
    }
}
