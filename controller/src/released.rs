//! Items that exist only because a release has offered them. The product calls none, and each names its successor.

use std::collections::BTreeSet;

use app::{explore::Explorer, sensors::SensorQuery};
use fleet::OthersFulfil;
use tokio::sync::watch;

use crate::api::{forge::ForgeService, site::SiteService};

impl SiteService {
    /// Also reads hosts' sensors and their BMCs' logs when operators request it.
    #[must_use]
    #[deprecated(note = "`serve` builds a service that has this part")]
    pub fn reading_sensors(mut self, sensors: SensorQuery) -> Self {
        self.sensors = Some(sensors);
        self
    }

    /// Also opens these consoles.
    #[must_use]
    #[deprecated(note = "`serve` builds a service that has this part")]
    pub fn with_consoles(mut self, consoles: app::consoles::Consoles) -> Self {
        self.consoles = Some(consoles);
        self
    }

    /// Also discovers hosts when operators request it.
    #[must_use]
    #[deprecated(note = "`serve` builds a service that has this part")]
    pub fn discovering(mut self, explorer: Explorer) -> Self {
        self.explorer = Some(explorer);
        self
    }

    /// Ends open streams once `stop` is true.
    #[must_use]
    #[deprecated(note = "`serve` builds a service that has this part")]
    pub fn until(mut self, stop: watch::Receiver<bool>) -> Self {
        self.stop = stop;
        self
    }
}

#[allow(deprecated, reason = "these forward to released setters")]
impl ForgeService {
    /// Accepts features of instances that other systems on the site provide.
    #[must_use]
    #[deprecated(note = "use `Site::with_settings`")]
    pub fn with_others(mut self, fulfil: BTreeSet<OthersFulfil>) -> Self {
        self.ops = self.ops.delegating(fulfil);
        self
    }

    /// Accepts interfaces on so many virtual functions of each DPU.
    #[must_use]
    #[deprecated(note = "use `Site::with_settings`")]
    pub fn with_virtual_functions(mut self, count: fleet::VirtualFunctions) -> Self {
        self.ops = self.ops.with_virtual_functions(count);
        self
    }
}
