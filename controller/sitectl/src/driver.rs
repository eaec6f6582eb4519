//! `sitectl driver`.

use std::time::{Duration, SystemTime};

use proto::site::{Driver, ListDriversRequest};

use crate::{
    connect::Controller,
    failure::Failure,
    output::{Format, ago, span, table},
};

#[derive(clap::Subcommand)]
pub(crate) enum DriverCommand {
    /// Lists the drivers, each with its last good run and its last error
    List,
}

pub(crate) async fn run(command: DriverCommand, mut controller: Controller, format: Format) -> Result<String, Failure> {
    let (DriverCommand::List, failure) = (command, controller.failure());
    let answer = controller.site.list_drivers(ListDriversRequest::default()).await.map_err(failure)?.into_inner();
    let now = SystemTime::now();
    let row = |driver: &Driver| {
        let Driver { name, state, last_run_at, overdue_secs, failures, last_error, last_error_at } = driver.clone();
        let overdue = if overdue_secs == 0 { String::new() } else { span(Duration::from_secs(overdue_secs)) };
        let error = if failures == 0 { last_error } else { format!("{}: {last_error}", ago(&last_error_at, now)) };
        [name, state, ago(&last_run_at, now), overdue, failures.to_string(), error]
    };
    let head = ["DRIVER", "STATE", "LAST GOOD RUN", "OVERDUE", "FAILURES", "LAST ERROR"];
    format.answer(&answer, |answer| table(head, answer.drivers.iter().map(row).collect(), "no drivers"))
}
