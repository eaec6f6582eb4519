//! `sitectl host validations` and `sitectl host waive-test`.

use std::{collections::BTreeMap, time::Duration};

use fleet::validation::detail;
use proto::site::{ValidationRun, Validations, WaiveTestRequest};

use crate::{
    connect::Controller,
    failure::Failure,
    output::{Format, clock, span, table},
};

/// Lines that are shown of the output of a test that has not passed.
const OUTPUT_LINES: usize = 10;

#[derive(clap::Args)]
pub(crate) struct WaiveArgs {
    /// Machine id or name
    host: String,
    /// Name of the test
    test: String,
    /// Has the test run again
    #[arg(long)]
    withdraw: bool,
}

impl WaiveArgs {
    pub(super) async fn run(self, mut controller: Controller, format: Format) -> Result<String, Failure> {
        let Self { host, test, withdraw } = self;
        let text = if withdraw {
            format!("{host} runs {test} again")
        } else {
            format!("{host} no longer runs {test}\nif its validation has failed: sitectl host request {host} retry")
        };
        let failure = controller.failure();
        controller.site.waive_test(WaiveTestRequest { host, test, withdraw }).await.map_err(failure)?;
        format.answer(&serde_json::json!({}), |_| text)
    }
}

pub(super) fn text(all: &Validations) -> String {
    let headers = ["BEGAN", "FOR", "TEST", "PART", "OUTCOME", "TIME", "DETAIL"];
    let mut parts = vec![table(headers, all.runs.iter().flat_map(rows).collect(), "no validations")];
    let newest = all.runs.iter().take(1).flat_map(|run| &run.results);
    for result in
        newest.filter(|result| matches!(result.outcome.as_str(), "failed" | "error") && !result.output.is_empty())
    {
        let lines: Vec<_> = result.output.lines().collect();
        let last = lines.get(lines.len().saturating_sub(OUTPUT_LINES)..).unwrap_or_default();
        parts.push(format!("the output of {} ends with:\n  {}", result.test, last.join("\n  ")));
    }
    parts.extend(
        all.waivers.iter().collect::<BTreeMap<_, _>>().into_iter().map(|(test, by)| format!("{test} is waived {by}")),
    );
    parts.join("\n\n")
}

fn rows(run: &ValidationRun) -> Vec<[String; 7]> {
    let row = |test: &str, part: &str, outcome: &str, time, detail| {
        [
            clock(&run.started_at),
            run.context.clone(),
            test.to_owned(),
            part.to_owned(),
            outcome.to_owned(),
            time,
            detail,
        ]
    };
    let results = run.results.iter().map(|result| {
        row(
            &result.test,
            &result.part,
            &result.outcome,
            span(Duration::from_secs(result.seconds.into())),
            detail(result),
        )
    });
    let running = (!run.running.is_empty()).then(|| row(&run.running, "", "running", String::new(), String::new()));
    results.chain(running).collect()
}
