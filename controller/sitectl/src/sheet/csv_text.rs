//! CSV as spreadsheets save it, with any of their separators.

use super::{
    columns::Header,
    table::{Cell, Kind, Row, Table},
};

/// The table with the separator that a first line `sep=` names, or else with the one that gives the best header.
pub(super) fn table(text: &str) -> Option<Table> {
    let named = text.trim_start_matches('"').strip_prefix("sep=").and_then(|rest| rest.bytes().next());
    let separators = named.map_or(b"|\t;,".to_vec(), |separator| vec![separator]);
    let tables = separators.into_iter().map(|separator| Table { name: None, rows: rows(text, separator) });
    tables.max_by_key(|table| Header::find(table).map(|header| header.columns.len()))
}

fn rows(text: &str, separator: u8) -> Vec<Row> {
    let mut reader =
        csv::ReaderBuilder::new().has_headers(false).flexible(true).delimiter(separator).from_reader(text.as_bytes());
    let (mut rows, mut record, mut start, mut number) = (Vec::new(), csv::StringRecord::new(), 0, 0);
    // A text in memory has no errors of reading, and rows may have any length.
    while reader.read_record(&mut record).unwrap_or_default() {
        let end = usize::try_from(reader.position().byte()).unwrap_or(text.len());
        let with_blank_lines = text.get(start..end).unwrap_or_default();
        let written = with_blank_lines.trim_start_matches('\n');
        (start, number) = (end, number + 1 + with_blank_lines.len() - written.len());
        // The parser drops stray quotes, and reads to the end of the file for one that is missing.
        let is_as_written = |cell: &str| {
            let is_quoted = || written.contains(&format!("\"{}\"", cell.replace('"', "\"\"")));
            is_quoted() || (!cell.contains('\n') && written.contains(cell))
        };
        let fault = (written.contains('"') && !record.iter().all(is_as_written))
            .then_some("has a stray or missing quote: put a cell with quotes in quotes, and double those within it");
        let cells = record.iter().map(|text| Cell { text: text.to_owned(), kind: Kind::Text }).collect();
        rows.push(Row { number, cells, fault });
    }
    rows
}
