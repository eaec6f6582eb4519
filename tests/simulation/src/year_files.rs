//! The settings and the site file of the year, which are in the folder `year` beside the sources.

use std::{fs, path::Path};

use anyhow::Result;
use controller::{Config, SiteFile};
use fleet::network::SiteServers;
use rules::LoadOptions;

use crate::{site_file::site_file, world::firmware::Catalogue};

pub(crate) const HOSTS: usize = 8;
const HOSTS_PER_RACK: usize = 4;
/// The hosts with these numbers have two DPUs, and the others one.
const WITH_TWO_DPUS: [usize; 2] = [2, 7];
pub(crate) const INSTANCE_TYPE: &str = "gpu";

const SETTINGS: &str = include_str!("../year/site-controller.toml");
/// The site file without its hosts. `SECRET` stands for a password.
pub(crate) const SITE: &str = include_str!("../year/site.yaml");

/// What each controller of a year starts with.
pub(crate) struct YearFiles {
    pub(crate) config: Config,
    pub(crate) site: SiteFile,
    pub(crate) servers: SiteServers,
}

impl YearFiles {
    /// Writes the settings into the simulation's directory, and reads them as the daemon does.
    pub(crate) fn create(dir: &Path) -> Result<Self> {
        let settings = dir.join("site-controller.toml");
        fs::write(&settings, SETTINGS)?;
        Catalogue::default().write(dir)?;
        let mut site = site_file(SITE, HOSTS, 2)?;
        for (at, host) in site.hosts.iter_mut().enumerate() {
            if !WITH_TWO_DPUS.contains(&(at + 1)) {
                host.dpus.truncate(1);
            }
            host.rack = format!("r{}", at / HOSTS_PER_RACK + 1);
            INSTANCE_TYPE.clone_into(&mut host.instance_type);
        }
        let (_, servers) = SiteFile::parse_network_and_servers("site.yaml", SITE)?;
        Ok(Self { config: Config::read(&settings)?, site, servers })
    }

    /// The switches that rules see.
    pub(crate) fn switches(&self) -> rules::Site {
        let mut switches = self.config.site.clone();
        switches.fabric_agent = self.site.infiniband.is_some();
        switches.fabric = self.site.infiniband.clone().map(std::sync::Arc::new);
        switches
    }

    pub(crate) fn load_options(&self) -> LoadOptions {
        LoadOptions {
            timeouts: self.config.rule_timeouts.clone(),
            limits: self.config.rule_limits.clone(),
            ..LoadOptions::default()
        }
    }
}
