//! CSV as spreadsheets save it, with any of their separators.

use super::{
    columns::{Header, Meaning},
    table::{Cell, Kind, Size, Table},
};

/// As many as a spreadsheet has.
const MAX_COLUMNS: usize = 16_384;

const STRAY_QUOTE: &str = "has a stray or missing quote: put a cell with quotes in quotes, and double those within it";

/// The table with the separator that a first line `sep=` names, or else with the one that gives the best header.
pub(super) fn table(text: &str, given: &[Meaning]) -> Option<Table> {
    let named = text.trim_start_matches('"').strip_prefix("sep=").and_then(|rest| rest.bytes().next());
    let separators = named.map_or(b"|\t;,".to_vec(), |separator| vec![separator]);
    let tables = separators.into_iter().map(|separator| {
        let mut table = Table::default();
        table.fault = read(text, separator, &mut table).err();
        table
    });
    tables.max_by_key(|table| Header::find(table, given).map(|header| header.columns.len()))
}

/// The text before the first line that has too many columns. The parser would keep eight bytes for each.
fn narrow_part(text: &str, separator: u8) -> &str {
    let is_narrow = |line: &&str| {
        line.len() < MAX_COLUMNS || line.as_bytes().split(|byte| *byte == separator).nth(MAX_COLUMNS).is_none()
    };
    text.get(..text.split_inclusive('\n').take_while(is_narrow).map(str::len).sum()).unwrap_or(text)
}

fn read(whole: &str, separator: u8, table: &mut Table) -> Result<(), String> {
    let too_wide = |number: usize| format!("row {number}: has more than {MAX_COLUMNS} columns");
    let text = narrow_part(whole, separator);
    let mut reader =
        csv::ReaderBuilder::new().has_headers(false).flexible(true).delimiter(separator).from_reader(text.as_bytes());
    let (mut size, mut record, mut start, mut number) = (Size::default(), csv::StringRecord::new(), 0, 0);
    // A text in memory has no errors of reading, and rows may have any length.
    while reader.read_record(&mut record).unwrap_or_default() {
        let end = usize::try_from(reader.position().byte()).unwrap_or(text.len());
        let with_blank_lines = text.get(start..end).unwrap_or_default();
        let written = with_blank_lines.trim_start_matches('\n');
        (start, number) = (end, number + 1 + with_blank_lines.len() - written.len());
        if record.len() > MAX_COLUMNS {
            return Err(too_wide(number));
        }
        if record.as_slice().is_empty() {
            continue;
        }
        for (column, text) in record.iter().enumerate() {
            table.push(number, column, Cell { text: text.to_owned(), kind: Kind::Text }, &mut size)?;
        }
        // The parser drops stray quotes, and reads to the end of the file for one that is missing.
        let is_as_written = |cell: &str| {
            let is_quoted = || written.contains(&format!("\"{}\"", cell.replace('"', "\"\"")));
            (!cell.contains('\n') && written.contains(cell)) || is_quoted()
        };
        if let Some(row) = table.rows.last_mut() {
            row.fault = (written.contains('"') && !record.iter().all(is_as_written)).then_some(STRAY_QUOTE);
        }
    }
    if text.len() < whole.len() { Err(too_wide(number + 1 + text.len().saturating_sub(start))) } else { Ok(()) }
}
