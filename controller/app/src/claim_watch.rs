//! The driver `claims` keeps the findings of the table of claims current, and has new walls rolled out.

use std::{sync::Arc, time::Duration};

use proto::site::ClaimFindings;
use tracing::warn;

use crate::{
    driver::{Needs, PassError, Schedule, StaticDriver},
    ops::Operations,
    rollout::RolloutError,
};

const INTERVAL: Duration = Duration::from_secs(30);

/// Checks the table of claims every 30 seconds, and when a BMC is added that tenants can reach.
pub struct ClaimWatch {
    ops: Operations,
    /// The log has these findings already.
    logged: Arc<ClaimFindings>,
}

impl ClaimWatch {
    /// Makes the driver for a site's operations.
    #[must_use]
    pub fn new(ops: Operations) -> Self {
        Self { logged: ops.last_claim_findings().unwrap_or_default(), ops }
    }
}

impl StaticDriver for ClaimWatch {
    fn name(&self) -> &'static str {
        "claims"
    }

    fn schedule(&self) -> Schedule {
        Schedule::every(INTERVAL).with_needs(Needs::Lead)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        let survey = self.ops.survey_claims().await?;
        for finding in &survey.findings.findings {
            if !self.logged.findings.iter().any(|logged| logged.message == finding.message) {
                warn!("{}: {}", finding.message, finding.remedy);
            }
        }
        self.logged = survey.findings;
        match self.ops.rollouts.add_walls(survey.missing_walls).await {
            Ok(()) => Ok(()),
            Err(RolloutError::Store(error)) => Err(error.into()),
            Err(refusal) => {
                Err(PassError::other(format!("no wall round the site's machines was rolled out: {refusal}")))
            }
        }
    }

    async fn woken(&mut self) {
        self.ops.rollouts.fleet.new_claims.notified().await;
    }
}
