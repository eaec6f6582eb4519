//! `sitectl host sensors`, `sitectl host waive-fault` and `sitectl host log`.

use std::time::SystemTime;

use proto::site::{BmcLog, BmcLogEntry, HardwareFault, HardwarePart, HostSensors, WaiveFaultRequest};

use crate::{
    connect::Controller,
    failure::Failure,
    output::{Format, ago, table},
};

#[derive(clap::Args)]
pub(crate) struct WaiveFaultArgs {
    /// Machine id or name
    host: String,
    /// Kind and name of the part, as in its alert, e.g. "drive Bay1"
    part: String,
    /// Makes the fault count again
    #[arg(long)]
    withdraw: bool,
}

impl WaiveFaultArgs {
    pub(super) async fn run(self, mut controller: Controller, format: Format) -> Result<String, Failure> {
        let Self { host, part, withdraw } = self;
        let text = if withdraw {
            format!("{host}: the fault of {part} counts again")
        } else {
            format!("{host}: the fault of {part} no longer counts; a new one will")
        };
        let failure = controller.failure();
        controller.site.waive_fault(WaiveFaultRequest { host, part, withdraw }).await.map_err(failure)?;
        format.answer(&serde_json::json!({}), |_| text)
    }
}

/// The faults come last, where a long list leaves them in sight.
pub(super) fn text(sensors: &HostSensors) -> String {
    let part = |part: &HardwarePart| {
        let reading = part.reading.map(|value| format!("{} {}", (value * 100.0).round() / 100.0, part.unit));
        [part.kind.clone(), part.name.clone(), reading.unwrap_or_default(), part.health.clone(), part.state.clone()]
    };
    let fault = |fault: &HardwareFault| {
        let since = if fault.since.is_empty() { String::new() } else { ago(&fault.since, SystemTime::now()) };
        [fault.class.clone(), fault.part.clone(), since, fault.message.clone()]
    };
    let parts =
        table(["KIND", "NAME", "READING", "HEALTH", "STATE"], sensors.parts.iter().map(part).collect(), "no parts");
    let faults = table(["FAULT", "PART", "SINCE", "REASON"], sensors.faults.iter().map(fault).collect(), "no faults");
    with_unread(format!("{parts}\n\n{faults}"), &sensors.unread)
}

pub(super) fn log(log: &BmcLog) -> String {
    let row = |entry: &BmcLogEntry| [&entry.created, &entry.log, &entry.severity, &entry.message].map(String::clone);
    with_unread(
        table(["AT", "LOG", "SEVERITY", "MESSAGE"], log.entries.iter().map(row).collect(), "no entries"),
        &log.unread,
    )
}

fn with_unread(text: String, unread: &[String]) -> String {
    unread.iter().fold(text, |text, why| format!("{text}\nnot read: {why}"))
}
