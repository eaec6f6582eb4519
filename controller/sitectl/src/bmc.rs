//! Formats what BMCs have reported.

use std::time::SystemTime;

use proto::site::{BmcAnswer, BmcAnswers, HostBmcs};

use crate::output::{ago, fields, table};

/// One section per BMC.
pub(crate) fn text(answer: &HostBmcs, now: SystemTime) -> String {
    if answer.bmcs.is_empty() {
        return "no BMC of the host or its DPUs has an address".to_owned();
    }
    answer.bmcs.iter().map(|bmc| one(bmc, now)).collect::<Vec<_>>().join("\n\n")
}

fn one(bmc: &BmcAnswers, now: SystemTime) -> String {
    let fault = match bmc.fault.as_str() {
        "" => String::new(),
        fault => format!("{fault}  ({})", ago(&bmc.fault_since, now)),
    };
    let mut parts = vec![fields(&[
        ("machine", bmc.machine.clone()),
        ("bmc", format!("{}  {}", bmc.url, bmc.mac)),
        ("not available", fault),
    ])];
    let row = |answer: &BmcAnswer| {
        let value = if answer.value.is_empty() { "unknown" } else { &answer.value };
        [answer.name.clone(), value.to_owned(), ago(&answer.learned_at, now), answer.belongs_to.clone()]
    };
    let none = "nothing has been read yet: use --ask";
    parts.push(table(["ANSWER", "VALUE", "LEARNED", "BELONGS TO"], bmc.answers.iter().map(row).collect(), none));
    if !bmc.bios_differences.is_empty() {
        let rows = bmc.bios_differences.iter();
        let rows = rows.map(|found| [found.attribute.clone(), found.is.clone(), found.should_be.clone()]);
        parts.push(table(["BIOS SETTING", "IS", "SHOULD BE"], rows.collect(), ""));
    }
    parts.join("\n\n")
}
