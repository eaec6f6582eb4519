//! Which BMCs are being explored, so that decommissioning knows when a host's are left alone.

use fleet::{HostRecord, MachineAddress, SiteCache, addresses_of};
use tokio::sync::watch;

/// The action after which the BMCs of a host are not explored.
pub(crate) const SUPPRESS: &str = "suppress.site_explorer";
/// The action that allows it again.
const LIFT: &str = "suppress.lift_site_explorer";

/// The BMC belongs to a host whose rules have stopped its exploration.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("it belongs to {host}, which is being decommissioned")]
pub struct ExplorationSuppressed {
    /// Name of the host.
    pub host: String,
}

/// The addresses of all BMCs that are being explored, once for each exploration.
#[derive(Debug, Clone, Default)]
pub(super) struct Explorations(watch::Sender<Vec<MachineAddress>>);

/// Permission to explore one BMC. The decommissioning of its host waits until this is dropped.
#[derive(Debug)]
#[must_use = "the exploration ends when this is dropped"]
pub struct Exploration {
    all: Explorations,
    addresses: Vec<MachineAddress>,
}

impl Explorations {
    pub(super) fn begin(&self, site: &SiteCache, bmc: &bmc::Access) -> Result<Exploration, ExplorationSuppressed> {
        let addresses: Vec<_> = addresses_of([], bmc).into_iter().map(|(_, address)| address).collect();
        // Registered before the check, while a suppression is journalled before it waits: one of them sees the other.
        self.0.send_modify(|all| all.extend(addresses.iter().cloned()));
        let exploration = Exploration { all: self.clone(), addresses };
        let mut hosts = exploration.addresses.iter().filter_map(|address| site.host_with(address));
        let suppressed = hosts.find(|record| suppression(record).is_some());
        suppressed.map_or(Ok(exploration), |record| Err(ExplorationSuppressed { host: record.host.name.clone() }))
    }

    /// Waits until none of the host's BMCs is being explored.
    pub(super) async fn until_ended(&self, record: &HostRecord) {
        let bmcs = std::iter::once(&record.host.bmc).chain(record.dpus.iter().map(|dpu| &dpu.bmc));
        let own: Vec<_> = bmcs.flat_map(|bmc| addresses_of([], bmc)).map(|(_, address)| address).collect();
        let mut changes = self.0.subscribe();
        // `self` keeps the channel open, so this cannot fail.
        let _ = changes.wait_for(|all| !all.iter().any(|address| own.contains(address))).await;
    }
}

impl Drop for Exploration {
    fn drop(&mut self) {
        self.all.0.send_modify(|all| {
            for address in &self.addresses {
                if let Some(index) = all.iter().position(|other| other == address) {
                    all.swap_remove(index);
                }
            }
        });
    }
}

/// The journal line that stops the exploration of the host's BMCs, unless that was lifted since. It is done once no
/// exploration is under way.
pub(crate) fn suppression(record: &HostRecord) -> Option<&fleet::Action> {
    let newest = record.actions.iter().find(|line| [SUPPRESS, LIFT].contains(&line.name.as_str()));
    newest.filter(|line| line.name == SUPPRESS)
}
