//! The driver `ui_counts` asks the rules about hosts ahead of time while somebody counts them, so that an open page stays quick.

use std::time::Duration;

use app::{
    drivers::{PassError, Schedule, StaticDriver},
    ops::Operations,
};

use super::sources::PageSources;
use crate::api::viewer;

const INTERVAL: Duration = Duration::from_secs(10);

pub(crate) struct CountsDriver(Operations);

impl CountsDriver {
    pub(crate) fn new(sources: &PageSources) -> Self {
        Self(sources.site.ops().clone())
    }
}

impl StaticDriver for CountsDriver {
    fn name(&self) -> &'static str {
        "ui_counts"
    }

    fn schedule(&self) -> Schedule {
        Schedule::every(INTERVAL)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        let site = self.0.view(&viewer()).await.map_err(PassError::other)?;
        self.0.quiet_hosts().renew(&site, 2 * INTERVAL).await;
        Ok(())
    }
}
