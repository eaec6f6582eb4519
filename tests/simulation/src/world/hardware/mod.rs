//! The parts of each host, and what its BMC says of them.
//!
//! ```text
//! parts    the parts, and how they fail
//! tree     the Redfish resources that show them
//! service  how a BMC answers, and what it has been asked
//! host     all of this for one host
//! ```

mod host;
mod parts;
mod service;
mod tree;

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
};

use self::parts::Maker;
pub(crate) use self::{
    host::{AlertHistory, HostHardware, Leak, PartFault},
    parts::{Failure, Part},
    service::{NOT_FOUND, SERVER_ERROR, Startup},
    tree::Branch,
};

/// The BMCs of the hosts with these numbers, one of each maker, sum nothing up in the system's health.
const WITHOUT_SUM: [usize; 2] = [3, 8];

/// The hardware of all hosts, by their index. Clones share it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Hardware(Arc<Mutex<BTreeMap<usize, HostHardware>>>);

impl Hardware {
    pub(crate) fn with<T>(&self, at: usize, act: impl FnOnce(&mut HostHardware) -> T) -> T {
        let maker = if at.is_multiple_of(2) { Maker::Dell } else { Maker::Supermicro };
        let mut hosts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        act(hosts.entry(at).or_insert_with(|| HostHardware::new(maker, !WITHOUT_SUM.contains(&(at + 1)))))
    }
}
