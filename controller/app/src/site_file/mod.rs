//! Reads the site file, which describes a site's networks and hosts, the firmware catalogue and security groups.
//! All are YAML. All errors are reported with their lines, and a file with an error is not used at all.

mod bmc_url;
mod document;
mod fault;
mod firmware;
pub(crate) mod firmware_reload;
mod group;
mod host_spec;
mod hosts;
mod infiniband;
mod intercept;
mod measured_boot;
mod network;
mod new_addresses;
mod public_pools;
mod section;
mod servers;
mod services;
mod single;
mod skus;
mod traffic_rules;
mod validation;
mod written;

use std::path::Path;

use fleet::network::{SiteNetwork, SiteServers};
use proto::site::HostSpec;
use rules::StatePath;

use self::{
    document::{Document, directory, read_document, read_file},
    section::Section,
};

#[allow(deprecated, reason = "a released name stays")]
pub use crate::released::check_new_addresses;
pub use bmc_url::{canonical as canonical_bmc_url, has_odd_address as has_odd_bmc_address};
pub use document::SiteFileError;
pub use group::read_security_group;
pub use host_spec::{SpecFault, check_entries, check_hosts, is_expected};
pub use new_addresses::check_new_addresses_beside;

const PARTS: [&str; 7] = ["network", "hosts", "bmc", "skus", "infiniband", "attestation", "validation"];
const SHAPE: &str = "a site file is a mapping of `network` and `hosts`";

/// Content of a site file.
#[derive(Debug, Clone, PartialEq)]
pub struct SiteFile {
    /// Network settings.
    pub network: Option<SiteNetwork>,
    /// Hosts, checked.
    pub hosts: Vec<HostSpec>,
    /// What hosts should be built of.
    pub skus: Vec<types::Sku>,
    /// The InfiniBand fabric, if `fabric-agent` keeps its partitions.
    pub infiniband: Option<types::infiniband::FabricSettings>,
    /// The firmware and the makers of TPMs that the site trusts, if the controller measures boots.
    pub attestation: Option<types::measured_boot::Policy>,
    /// The tests of machine validation, if the file lists any.
    pub validation: Option<Vec<types::validation::Test>>,
}

/// A site file, with the parts that [`SiteFile`] has no fields for.
#[derive(Debug)]
#[non_exhaustive]
pub struct WholeSiteFile {
    /// The networks, hosts and other parts.
    pub file: SiteFile,
    /// The servers that `network` names.
    pub servers: SiteServers,
    /// Values that can be read, but may not mean what their author thinks.
    pub ambiguities: Option<SiteFileError>,
}

impl SiteFile {
    /// Reads a site file.
    ///
    /// # Errors
    /// All errors.
    pub fn read(path: impl AsRef<Path>) -> Result<Self, SiteFileError> {
        Self::read_with_ambiguities(path.as_ref()).map(|(file, _)| file)
    }

    /// Reads a site file, and names its ambiguous values, if it has any. They are no errors here, so that a site that
    /// has them still starts.
    ///
    /// # Errors
    /// All errors.
    pub fn read_with_ambiguities(path: &Path) -> Result<(Self, Option<SiteFileError>), SiteFileError> {
        Self::read_whole(path).map(|whole| (whole.file, whole.ambiguities))
    }

    /// Reads a site file with its servers and its ambiguous values.
    ///
    /// # Errors
    /// All errors.
    pub fn read_whole(path: &Path) -> Result<WholeSiteFile, SiteFileError> {
        read_file(path, Self::whole)
    }

    /// Reads the hosts of a site file in order to add them.
    ///
    /// # Errors
    /// All errors, or the ambiguous values of hosts.
    pub fn read_hosts(path: &Path) -> Result<Vec<HostSpec>, SiteFileError> {
        let (file, ambiguities) = Self::read_with_ambiguities(path)?;
        ambiguities.and_then(|all| all.outside_of("network")).map_or(Ok(file.hosts), Err)
    }

    /// Gives the rules what the file says of hosts' hardware, boots and tests.
    pub fn describe_to(&self, site: &mut rules::Site) {
        site.skus = self.skus.clone().into();
        (site.measured_boot, site.boot_policy) = (self.attestation.is_some(), self.attestation.clone().map(Into::into));
        site.tests = self.validation.clone().map(Into::into);
    }

    /// Settings that are valid, but leave open what should be closed, or the reverse.
    pub fn warnings(&self) -> Vec<String> {
        self.network.as_ref().map(|network| network.wall_warnings(&self.hosts)).unwrap_or_default()
    }

    /// Reads the text of a site file; `file` is its name in errors.
    ///
    /// # Errors
    /// All errors.
    pub fn parse(file: &str, text: &str) -> Result<Self, SiteFileError> {
        Self::whole(file, text).map(|whole| whole.file)
    }

    /// Reads only `network` of a site file, with the servers that it names, so that no file or command that its hosts name
    /// is touched. An ambiguous value is an error.
    ///
    /// # Errors
    /// All errors in it.
    pub fn parse_network_and_servers(
        file: &str,
        text: &str,
    ) -> Result<(Option<SiteNetwork>, SiteServers), SiteFileError> {
        let document = read_document(file, text, SHAPE, |root, _| {
            root.only(&PARTS);
            network_and_servers(root)
        })?;
        document.ambiguities.map_or(Ok(document.content), Err)
    }

    /// Reads only `attestation` of a site file, so that no file or command that its hosts name is touched. An ambiguous
    /// value is an error.
    pub(crate) fn read_attestation(path: &Path) -> Result<Option<types::measured_boot::Policy>, SiteFileError> {
        let document = read_file(path, |file, text| {
            read_document(file, text, SHAPE, |root, _| {
                root.only(&PARTS);
                measured_boot::read(root, directory(file))
            })
        })?;
        document.ambiguities.map_or(Ok(document.content), Err)
    }

    fn whole(file: &str, text: &str) -> Result<WholeSiteFile, SiteFileError> {
        let document = read_document(file, text, SHAPE, |root, faults| {
            root.only(&PARTS);
            let (network, servers) = network_and_servers(root);
            let specs = hosts::read(root, directory(file));
            if let Err(wrong) = check_hosts(&specs, &StatePath::default()) {
                for mut fault in wrong {
                    if let Some(other) = &mut fault.other {
                        *other = format!("{other} (line {})", faults.line_of(other));
                    }
                    faults.add_at_field(&fault.field, fault.to_string());
                }
            }
            let skus = skus::read(root);
            let attestation = measured_boot::read(root, directory(file));
            let validation = validation::read(root, &skus);
            let infiniband = infiniband::read(root);
            (Self { network, hosts: specs, skus, infiniband, attestation, validation }, servers)
        })?;
        let Document { content: (file, servers), ambiguities } = document;
        Ok(WholeSiteFile { file, servers, ambiguities })
    }
}

fn network_and_servers(root: &Section<'_>) -> (Option<SiteNetwork>, SiteServers) {
    let Some(section) = root.section("network") else { return (None, SiteServers::default()) };
    let controller_address = section.value(SiteServers::CONTROLLER_ADDRESS);
    let mut network = network::read(&section, controller_address);
    let mut servers = servers::read(&section, network.as_mut(), controller_address);
    servers.public_pools = public_pools::read(&section, network.as_ref(), &servers);
    (network, servers)
}
