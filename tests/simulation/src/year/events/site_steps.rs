//! What happens to the service that does the work of the site's own steps.

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "snake_case", deny_unknown_fields)]
pub(crate) enum SiteStepsEvent {
    /// The service takes no orders for so many seconds.
    Outage { secs: u32 },
    /// The service reports a failure for the next order that it takes.
    FailOnce,
    /// The service answers the next order with a final no.
    RefuseOnce,
    /// An operator passes the step of the next order, before the service takes it.
    PassOnce,
}
