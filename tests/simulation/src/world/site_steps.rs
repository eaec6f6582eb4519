//! What the service of the site's own steps has done.

use std::{collections::BTreeSet, time::Duration};

#[derive(Debug, Default)]
pub(crate) struct SiteSteps {
    pub(crate) down_until: Duration,
    pub(crate) fails_once: bool,
    /// The ids of the instances that it has approved.
    pub(crate) approved: BTreeSet<String>,
    /// The ids of the instances whose disks it has archived.
    pub(crate) archived: BTreeSet<String>,
}
