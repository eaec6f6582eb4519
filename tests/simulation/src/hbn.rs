//! The simulated HBN of one DPU, with what the safety rules ask about it.

use std::{
    ops::{Deref, DerefMut},
    path::PathBuf,
};

use anyhow::Result;
pub(crate) use simulator::CommandEffect as Effect;
use simulator::NvueConfig;

use crate::{
    config::{Config, REFUSED_FUNCTION},
    logs::SECRET,
    plane::{Plane, addresses_in},
};

impl NvueConfig for Plane {
    fn read(text: String) -> Result<Self> {
        Plane::read(text)
    }

    fn text(&self) -> &str {
        &self.text
    }

    fn has_bgp(&self) -> bool {
        self.asn.is_some()
    }

    fn is_invalid(&self) -> bool {
        self.text.contains(&format!("pf0vf{REFUSED_FUNCTION}_if"))
    }

    fn rejected_line(&self) -> &str {
        self.text.lines().find(|line| line.contains(SECRET)).unwrap_or("vlan").trim()
    }
}

#[derive(Debug)]
pub(crate) struct Hbn(simulator::Hbn<Plane>);

impl Deref for Hbn {
    type Target = simulator::Hbn<Plane>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl DerefMut for Hbn {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}

impl Hbn {
    pub(crate) fn new(dhcp_file: PathBuf, lists_revisions: bool) -> Self {
        Self(simulator::Hbn::new(dhcp_file, lists_revisions))
    }

    /// Why it does not run a configuration wholly and for good.
    pub(crate) fn differs_from(&self, config: &Config) -> Option<String> {
        let leases = || (self.leases != addresses_in(config)).then(|| format!("DHCP gives out {:?}", self.leases));
        self.planes().chain(self.fallback()).find_map(|plane| plane.differs_from(config)).or_else(leases)
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.planes().all(|plane| plane.ports.is_empty()) && self.leases.is_empty()
    }

    /// Whether it forwards nothing for its host, not even after the end of a trial.
    pub(crate) fn has_no_ports(&self) -> bool {
        self.planes().chain(self.fallback()).all(|plane| plane.ports.is_empty())
    }
}
