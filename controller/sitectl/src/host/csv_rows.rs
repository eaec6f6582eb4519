//! Lists of hosts as CSV.

use proto::site::HostSummary;

use super::columns::Column;
use crate::failure::Failure;

pub(super) fn csv_header(columns: &[Column]) -> Vec<String> {
    columns.iter().map(|column| column.header().to_lowercase()).collect()
}

pub(super) fn csv_row(host: &HostSummary, columns: &[Column]) -> Vec<String> {
    columns.iter().map(|column| column.value(host)).collect()
}

pub(crate) fn csv(rows: impl IntoIterator<Item = Vec<String>>) -> Result<String, Failure> {
    // A spreadsheet would run what looks like a formula.
    let harmless = |cell: &String| {
        let quote = if cell.starts_with(['=', '+', '-', '@']) { "'" } else { "" };
        format!("{quote}{}", types::one_line(cell))
    };
    let mut text = Vec::new();
    let mut writer = csv::Writer::from_writer(&mut text);
    rows.into_iter()
        .try_for_each(|row| writer.write_record(row.iter().map(harmless)))
        .map_err(|error| Failure::Refused(format!("cannot write the answer as CSV: {error}")))?;
    drop(writer);
    Ok(String::from_utf8_lossy(&text).trim_end().to_owned())
}
