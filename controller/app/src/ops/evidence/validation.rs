//! Runs of machine validation: their tests, the image's reports on each, their history, and operators' waivers.

use fleet::{
    HostRecord, Request, WorkOrder,
    validation::{self, REQUESTED, RUN, RunSummary, WAIVERS, listed_tests},
};
use proto::{
    MachineId, common, forge,
    hardware::{TestOrder, TestResult, ValidationOrder},
    site::{self, ValidationRun},
};
use rules::{Purpose, ScoutTask};
use store::Tx;
use types::{
    Timestamp,
    validation::{Context, Outcome, Test, TestKind},
};

use super::{
    image_order::{taken_by_host, validation_id},
    wipes::signature,
};
use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    error::{OpError, invalid},
    fields::cut,
};

const RUNNING: &str = "running";
const MAX_RESULTS: usize = 256;
const MAX_NUMBERS: usize = 16;
/// Of one result, and of all results of a test: 20 runs of 64 tests are read at once.
const MAX_OUTPUT_BYTES: usize = 16 << 10;
const MAX_OUTPUTS: usize = 2;

impl Operations {
    /// Begins the run of an order that the image takes, unless it has begun.
    pub(super) async fn begin_run(&self, tx: &mut Tx, record: &HostRecord, order: &WorkOrder) -> Result<(), OpError> {
        let id = order.id.to_string();
        let now = Timestamp::now();
        if RUN.read(record)?.is_some_and(|last| last.value.id == id) {
            return Ok(());
        }
        let mut summary = RunSummary::for_order(record, &id);
        let waivers = WAIVERS.read(record)?;
        let tests = summary.tests(record, self.queries.switches());
        summary.planned_secs = tests.iter().map(|test| test.timeout_secs).sum();
        let waived = |test: &Test| {
            let by = waivers.as_ref()?.value.get(&test.name)?;
            Some(validation::result(&test.name, Outcome::Skipped, &format!("waived {by}")))
        };
        let run = ValidationRun {
            id,
            started_at: now.to_string(),
            context: summary.context.to_string(),
            outcome: RUNNING.to_owned(),
            results: tests.iter().filter_map(waived).collect(),
            tests: tests.into_iter().map(|test| test.name).collect(),
            ..Default::default()
        };
        tx.add_validation_run(&record.host.id, &run).await?;
        tx.remove_finding(&record.host.id, REQUESTED.id()).await?;
        Ok(tx.put_finding(&record.host.id, &RUN.finding(&summary, now)).await?)
    }

    /// What a discovery image is told with the order to validate.
    pub async fn validation_task(
        &self,
        order: &WorkOrder,
    ) -> Result<forge::forge_agent_control_response::MachineValidation, OpError> {
        let record = self.host_record(order.host.as_str()).await?;
        let summary = RunSummary::for_order(&record, &order.id.to_string());
        let waivers = WAIVERS.of(&record);
        let mut tests = summary.tests(&record, self.queries.switches());
        tests.retain(|test| waivers.as_ref().is_none_or(|waivers| !waivers.value.contains_key(&test.name)));
        // NICo's words.
        let context = match summary.context {
            Context::Ingestion => "Discovery",
            Context::Cleanup => "Cleanup",
            _ => "OnDemand",
        };
        Ok(forge::forge_agent_control_response::MachineValidation {
            is_enabled: true,
            context: context.to_owned(),
            validation_id: Some(validation_id(order)),
            filter: None,
            order: Some(ValidationOrder { tests: tests.into_iter().map(|test| self.test_order(test)).collect() }),
        })
    }

    fn test_order(&self, test: Test) -> TestOrder {
        let kind = test.kind.name().to_owned();
        let timeout_secs = test.timeout_secs;
        let mut order =
            TestOrder { name: test.name, kind, timeout_secs, arguments: test.arguments, ..Default::default() };
        match test.kind {
            TestKind::Memory(seconds) => order.seconds = seconds,
            TestKind::Program(file, sha256) => {
                order.url = self.boot_service().map(|service| service.url_of(&file)).unwrap_or_default();
                order.sha256 = sha256.to_string();
            }
            _ => {}
        }
        order
    }

    /// Records that a test has begun, or its results. The first results of a test stay.
    pub async fn report_test(
        &self,
        caller: &Caller,
        id: &MachineId,
        report: &forge::TestReport,
    ) -> Result<(), OpError> {
        caller.require(Permission::ReportHostResults)?;
        caller.authorize_for(id)?;
        if report.results.len() > MAX_RESULTS {
            return Err(invalid("results", format_args!("are more than {MAX_RESULTS}")));
        }
        let mut tx = self.begin_even_if_paused(caller).await?;
        let record = tx.host_record(id).await?;
        let order = order_of_run(&record, id, report.validation_id.as_ref())?;
        let Some(mut run) = open_run(&mut tx, order).await? else { return tx.confirm().await };
        let place = run.tests.iter().position(|test| *test == report.test);
        let place = place.ok_or_else(|| invalid("test", format_args!("is not in this validation")))?;
        if run.results.iter().all(|result| result.test != report.test) {
            run.results
                .extend(report.results.iter().enumerate().map(|(place, sent)| bounded(&report.test, place, sent)));
        }
        run.running = if report.results.is_empty() { report.test.clone() } else { String::new() };
        let progress = format!("test {} of {}: {}", place + 1, run.tests.len(), report.test);
        tx.store_work(&WorkOrder { progress, ..order.clone() }).await?;
        store_run(&mut tx, &record, &run).await?;
        tx.commit().await
    }

    /// A host's last runs, and its waivers.
    pub async fn validations(&self, caller: &Caller, host: &str) -> Result<site::Validations, OpError> {
        let record = self.view(caller).await?.find(host)?;
        let mut runs = self.store.read().await?.validation_runs(&record.host.id, u16::MAX).await?;
        let is_open = |run: &ValidationRun| record.work.iter().any(|order| order.id.to_string() == run.id);
        for run in runs.iter_mut().filter(|run| run.outcome == RUNNING && !is_open(run)) {
            validation::end(run, "it has not ended: the host fell silent, or left its validation");
        }
        // Older runs have given their reasons in their messages.
        runs.iter_mut().skip(2).flat_map(|run| &mut run.results).for_each(|result| result.output.clear());
        let waivers = WAIVERS.of(&record).into_iter().flat_map(|waivers| waivers.value).collect();
        Ok(site::Validations { runs, waivers })
    }

    /// Leaves a test out of a host's further validations, or takes that back.
    pub async fn waive_test(&self, caller: &Caller, request: &site::WaiveTestRequest) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        let mut tx = self.begin(caller).await?;
        let host = crate::ops::names::stored_host(&mut tx, &request.host).await?;
        let test = request.test.trim();
        let mut waivers = WAIVERS.read_or_default(&tx.host_record(&host.id).await?)?;
        if request.withdraw {
            waivers
                .remove(test)
                .ok_or_else(|| OpError::NotFound(format!("{} has no waiver of that test", host.name)))?;
            tx.describe(format!("withdrew the waiver of test {test}"));
        } else {
            self.check_test_name(test)?;
            if caller.author().is_none_or(|author| author.reason.trim().is_empty()) {
                return Err(OpError::InvalidArgument("a waiver needs a reason: give --reason".to_owned()));
            }
            waivers.insert(test.to_owned(), signature(caller));
            tx.describe(format!("waived test {test}"));
        }
        tx.put_finding(&host.id, &WAIVERS.finding(&waivers, Timestamp::now())).await?;
        tx.commit().await
    }

    /// Keeps what an operator's request for a validation is for. After a failure it repeats the run that has failed.
    pub(in crate::ops) async fn note_validation_request(
        &self,
        tx: &mut Tx,
        record: &HostRecord,
        asked: &Request,
    ) -> Result<(), OpError> {
        let only = asked.argument("test").map(str::trim);
        let host = &record.host;
        let rules = self.queries.rules().of(record);
        if let Some(test) = only {
            self.check_test_name(test)?;
            if !rules.is_for(Purpose::Free, &record.life.state) {
                let free = rules.first_state_for(Purpose::Free).map_or("free", |state| state.as_str());
                let name = &host.name;
                let state = &record.life.state;
                return Err(OpError::FailedPrecondition(format!(
                    "{name} is in {state}: only a {free} host runs a single test"
                )));
            }
        }
        if record.life.failure.is_none() && !rules.is_for(Purpose::MachineValidation, &record.life.state) {
            // A request that cannot be read must not be replaced.
            REQUESTED.read(record)?;
            tx.put_finding(&host.id, &REQUESTED.finding(&only.map(str::to_owned), asked.at)).await?;
        }
        Ok(())
    }

    fn check_test_name(&self, name: &str) -> Result<(), OpError> {
        let tests = listed_tests(self.queries.switches());
        let known: Vec<&str> = tests.iter().map(|test| test.name.as_str()).collect();
        if known.contains(&name) {
            return Ok(());
        }
        let name = cut(name, 80);
        Err(invalid("test", format_args!("the site has no test `{name}`{}", types::did_you_mean(&name, &known))))
    }
}

/// The order that a report on a validation is for.
pub(super) fn order_of_run<'a>(
    record: &'a HostRecord,
    id: &MachineId,
    validation: Option<&common::MachineValidationId>,
) -> Result<&'a WorkOrder, OpError> {
    let order = taken_by_host(record, id, ScoutTask::Validate)?;
    if validation != Some(&validation_id(order)) {
        return Err(OpError::FailedPrecondition(format!("validation_id: is not that of {}'s last", record.host.name)));
    }
    Ok(order)
}

/// Ends an order's run, and returns why it has not passed. A test without a result gets `single`, the image's one
/// error or none, or else is an error for `reason`.
pub(super) async fn end_run(
    tx: &mut Tx,
    record: &HostRecord,
    order: &WorkOrder,
    reason: &str,
    single: Option<Option<&str>>,
) -> Result<Option<String>, OpError> {
    let Some(mut run) = open_run(tx, order).await? else { return Ok(None) };
    if let Some(error) = single.filter(|_| run.results.is_empty() && run.running.is_empty()) {
        let outcome = if error.is_some() { Outcome::Failed } else { Outcome::Passed };
        let message = cut(error.unwrap_or_default(), 300);
        run.results = run.tests.iter().map(|test| validation::result(test, outcome, &message)).collect();
    }
    validation::end(&mut run, reason);
    run.ended_at = Timestamp::now().to_string();
    let summary = store_run(tx, record, &run).await?;
    Ok((summary.failed + summary.errors > 0).then_some(summary.faults))
}

/// `None` for an order that a former release has given out.
async fn open_run(tx: &mut Tx, order: &WorkOrder) -> Result<Option<ValidationRun>, OpError> {
    Ok(tx.validation_runs(&order.host, 1).await?.pop().filter(|run| run.id == order.id.to_string()))
}

async fn store_run(tx: &mut Tx, record: &HostRecord, run: &ValidationRun) -> Result<RunSummary, OpError> {
    let (mut summary, at) = RUN
        .read(record)?
        .map(|found| (found.value, found.at))
        .unwrap_or_else(|| (RunSummary::default(), Timestamp::now()));
    summary.count(run);
    tx.update_validation_run(&record.host.id, run).await?;
    tx.put_finding(&record.host.id, &RUN.finding(&summary, at)).await?;
    Ok(summary)
}

/// A host's result as it is stored.
fn bounded(test: &str, place: usize, sent: &TestResult) -> TestResult {
    let start = sent.output.ceil_char_boundary(sent.output.len().saturating_sub(MAX_OUTPUT_BYTES));
    let output = sent.output.get(start..).filter(|_| place < MAX_OUTPUTS).unwrap_or_default();
    TestResult {
        part: cut(&sent.part, 64),
        numbers: sent.numbers.iter().take(MAX_NUMBERS).map(|(name, number)| (cut(name, 32), *number)).collect(),
        seconds: sent.seconds,
        output: output.lines().map(types::one_line).collect::<Vec<_>>().join("\n"),
        ..validation::result(test, Outcome::named(&sent.outcome), &cut(&sent.message, 300))
    }
}
