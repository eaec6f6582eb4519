//! What BMCs have reported, for operators.

use app::{ops::OpError, reconcile::BmcQuery};
use bmc::Access as Bmc;
use fleet::{Finding, FindingId};
use proto::site;

use super::{
    results::{results_to_proto, value_text},
    service::SiteService,
};

impl SiteService {
    /// `None` if this controller does not call BMCs.
    pub(crate) fn bmc_query(&self) -> Option<&BmcQuery> {
        self.bmc_query.as_ref()
    }

    pub(super) async fn bmcs(
        &self,
        site: &fleet::SiteCache,
        request: site::HostBmcsRequest,
    ) -> Result<site::HostBmcs, OpError> {
        let mut record = site.find(&request.host)?;
        if request.ask {
            let bmc_query = self.bmc_query.as_ref();
            let bmc_query =
                bmc_query.ok_or_else(|| OpError::Unavailable("this controller does not call BMCs".to_owned()))?;
            let refreshed = bmc_query.ask(&record).await;
            record.findings.extend(refreshed);
        }
        let results = if request.ask { Vec::new() } else { results_to_proto(&record) };
        let host = (&record.host.name, &record.host.id, &record.host.bmc);
        let machines = [host].into_iter().chain(record.dpus.iter().map(|dpu| (&dpu.name, &dpu.id, &dpu.bmc)));
        let machines = machines.filter(|(_, _, bmc)| !bmc.url.is_empty());
        let bmcs = machines.map(|(name, id, bmc)| {
            let found = record.findings.get(id).map(Vec::as_slice).unwrap_or_default();
            answers(name, bmc, found, &results)
        });
        Ok(site::HostBmcs { bmcs: bmcs.collect() })
    }
}

fn answers(machine: &str, bmc: &Bmc, found: &[Finding], results: &[site::ActionResult]) -> site::BmcAnswers {
    let one = |id: FindingId| found.iter().find(|finding| finding.is(id));
    let error = one(FindingId::BMC_FAULT)
        .map(|error| (BmcQuery::reasons_for_missing(&value_text(&error.value), found), error.at));
    let error = error.filter(|(error, _)| !error.is_empty());
    // BIOS differences from before an action that changes them are stale.
    let is_current = one(rules::Bmc::bios_setup.into()).or(one(rules::Dpu::bios_setup.into())).is_some();
    let differences = one(FindingId::BIOS_DIFFERENCES).filter(|_| is_current);
    let mut answers: Vec<_> = found.iter().filter_map(answer).collect();
    for answer in &mut answers {
        let result = results.iter().find(|result| result.machine == machine && result.name == answer.name);
        answer.belongs_to = result.map(|result| result.belongs_to.clone()).unwrap_or_default();
    }
    answers.sort_by(|one, other| one.name.cmp(&other.name));
    site::BmcAnswers {
        machine: machine.to_owned(),
        url: bmc.url.clone(),
        mac: bmc.mac.clone(),
        answers,
        bios_differences: differences
            .and_then(|found| serde_json::from_value(found.value.clone()).ok())
            .unwrap_or_default(),
        fault_since: error.as_ref().map(|(_, at)| at.to_string()).unwrap_or_default(),
        fault: error.map(|(error, _)| error).unwrap_or_default(),
    }
}

/// A finding from a BMC, or about a job or task there.
fn answer(found: &Finding) -> Option<site::BmcAnswer> {
    let name = match found.name.split_once('.')? {
        ("bmc", _) => found.name.as_str(),
        _ if BmcQuery::is_told_by_bmcs(&found.name) => &found.name,
        ("observed", name) if !found.is(FindingId::BMC_FAULT) && !found.is(FindingId::BIOS_DIFFERENCES) => name,
        _ => return None,
    };
    let (value, learned_at) = (value_text(&found.value), found.at.to_string());
    Some(site::BmcAnswer { name: name.to_owned(), value, learned_at, belongs_to: String::new() })
}
