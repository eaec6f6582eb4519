//! Reads everything that a host's BMCs report, for people. Only which machine a BMC in doubt has is stored: facts for
//! rules are read by the host's evaluation, in order with its actions.

use std::sync::Arc;

use bmc::BmcClient;
use fleet::{Finding, FindingId, HostRecord};
use proto::MachineId;
use serde_json::Value;
use store::Store;
use tokio::task::JoinSet;
use types::Timestamp;

use super::{
    answers::{BmcReader, KnownMachine},
    bios_differences,
    question::Question,
};
use crate::{
    bmc_identity::{in_doubt, login, verify},
    firmware::FirmwareUpdates,
};

/// Reads from BMCs for people.
#[derive(Clone)]
pub struct BmcQuery {
    pub(in crate::reconcile) store: Store,
    pub(in crate::reconcile) bmc: Arc<dyn BmcClient>,
    pub(in crate::reconcile) firmware: Arc<FirmwareUpdates>,
}

/// What a host's BMC tells about it in a few requests. Texts are empty if it does not.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct BmcOverview {
    /// When it was read.
    pub at: Timestamp,
    /// As rules name it, e.g. `on`.
    pub power: String,
    /// The host's model.
    pub model: String,
    /// Version of the BMC's firmware.
    pub firmware: String,
    /// Why something is missing.
    pub fault: String,
}

impl BmcQuery {
    /// Whether BMCs supply a fact.
    pub fn is_told_by_bmcs(fact: &str) -> bool {
        Question::for_fact(fact).is_some()
    }

    /// Returns why answers of a BMC are missing, from the text of its `faults`. That text also names BIOS settings with
    /// wrong values, which are answers, and are among the machine's `findings`.
    #[must_use]
    pub fn reasons_for_missing(faults: &str, findings: &[Finding]) -> String {
        bios_differences::without_sentences(faults, findings)
    }

    /// What each BMC reports now, by machine, with the reasons for what is missing.
    pub async fn ask(&self, record: &HostRecord) -> Vec<(MachineId, Vec<Finding>)> {
        let record = Box::pin(self.with_doubts_checked(record)).await;
        let host = (&record.host.id, &record.host.bmc, true);
        let machines = [host].into_iter().chain(record.dpus.iter().map(|dpu| (&dpu.id, &dpu.bmc, false)));
        let mut asked = JoinSet::new();
        for (id, _, is_host) in machines.filter(|(_, bmc, _)| !bmc.url.is_empty()) {
            let bmc_query = self.clone();
            let record = Arc::clone(&record);
            let id = id.clone();
            asked.spawn(async move {
                let found = bmc_query.ask_one(&record, &id, is_host).await;
                (id, found)
            });
        }
        asked.join_all().await
    }

    /// Asks each BMC in doubt which machine it has, if that is due, and returns the host as it is afterwards. A site
    /// without sensors would otherwise do that only before its next action there.
    async fn with_doubts_checked(&self, record: &HostRecord) -> Arc<HostRecord> {
        let machines = in_doubt(record);
        if !machines.is_empty() {
            if let Err(error) = verify(&self.store, self.bmc.as_ref(), record, &machines).await {
                tracing::warn!(host = %record.host.name, %error, "the reading of a BMC in doubt was not stored");
            }
            if let Some(current) = self.store.cached_now().and_then(|site| site.host(&record.host.id)) {
                return current;
            }
        }
        Arc::new(record.clone())
    }

    /// Reads a host's power, model and BMC firmware. A BMC that does not tell the power is asked nothing more.
    pub async fn overview(&self, record: &HostRecord) -> BmcOverview {
        let access = match login(record, &record.host.id) {
            Ok(access) => access,
            Err(doubt) => {
                return BmcOverview { at: Timestamp::now(), fault: doubt.to_string(), ..BmcOverview::default() };
            }
        };
        let mut faults = Vec::new();
        let mut failed = Vec::new();
        let mut reader = BmcReader {
            bmc: self.bmc.as_ref(),
            access,
            machine: KnownMachine::new(record, &record.host.id),
            firmware: &self.firmware,
            faults: &mut faults,
            failed: &mut failed,
            shut_out: None,
        };
        let answers = reader.ask(Question::HostSystem).await;
        let power = answers.iter().find(|(id, _)| *id == FindingId::of(rules::Bmc::power));
        let power = power.and_then(|(_, value)| value.as_str()).unwrap_or_default().to_owned();
        let mut overview = BmcOverview { at: Timestamp::now(), power, ..BmcOverview::default() };
        if !overview.power.is_empty() {
            overview.model = reader.limited(self.bmc.model(access)).await.map(|model| model.name).unwrap_or_default();
            overview.firmware = reader.limited(self.bmc.firmware_version(access)).await.flatten().unwrap_or_default();
        }
        overview.fault = faults.join("; ");
        overview
    }

    async fn ask_one(&self, record: &HostRecord, id: &MachineId, is_host: bool) -> Vec<Finding> {
        let access = match login(record, id) {
            Ok(access) => access,
            Err(doubt) => return vec![Finding::new(FindingId::BMC_FAULT, doubt.to_string(), Timestamp::now())],
        };
        let mut faults = Vec::new();
        let mut failed = Vec::new();
        let mut interview = BmcReader {
            bmc: self.bmc.as_ref(),
            access,
            machine: KnownMachine::new(record, id),
            firmware: &self.firmware,
            faults: &mut faults,
            failed: &mut failed,
            shut_out: None,
        };
        let reachable = if is_host { rules::Bmc::reachable } else { rules::Dpu::reachable };
        let mut answers = Vec::new();
        for question in Question::all(is_host) {
            answers.extend(interview.ask(question).await);
            // An unreachable BMC would run into the time limit with every question.
            if answers.contains(&(reachable.into(), Value::Bool(false))) {
                break;
            }
        }
        if !answers.contains(&(reachable.into(), Value::Bool(false))) {
            answers.extend(interview.for_people(is_host).await);
        }
        faults.extend(failed.into_iter().map(|(fact, why)| format!("{fact}: {why}")));
        answers.push((FindingId::BMC_FAULT, Some(faults.join("; ")).filter(|text| !text.is_empty()).into()));
        let now = Timestamp::now();
        answers.into_iter().map(|(id, value)| Finding::new(id, value, now)).collect()
    }
}
