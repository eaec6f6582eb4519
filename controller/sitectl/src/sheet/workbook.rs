//! XLSX, XLS and ODS workbooks.

use std::io::Cursor;

use calamine::{Data, Range, Reader as _, SheetVisible};

use super::table::{Cell, Kind, Row, Table};

/// Spreadsheets keep fifteen digits of a number.
const EXACT_BELOW: f64 = 1e15;

/// Whether the bytes begin like a ZIP archive or an Office document.
pub(super) fn is_workbook(bytes: &[u8]) -> bool {
    bytes.starts_with(b"PK\x03\x04") || bytes.starts_with(&[0xd0, 0xcf, 0x11, 0xe0])
}

/// The tabs that are not hidden.
pub(super) fn tables(bytes: &[u8]) -> Result<Vec<Table>, String> {
    let unreadable = || "cannot be read as a workbook: remove its password if it has one, or save it as CSV".to_owned();
    let mut workbook = calamine::open_workbook_auto_from_rs(Cursor::new(bytes)).map_err(|_| unreadable())?;
    let tabs = workbook.sheets_metadata().iter();
    let tabs = tabs.filter(|tab| tab.visible == SheetVisible::Visible && tab.typ == calamine::SheetType::WorkSheet);
    let names: Vec<String> = tabs.map(|tab| tab.name.clone()).collect();
    let mut tables = Vec::new();
    for name in &names {
        let range = workbook.worksheet_range(name).map_err(|_| unreadable())?;
        tables.push(Table { name: (names.len() > 1).then(|| name.clone()), rows: rows(&range) });
    }
    Ok(tables)
}

fn rows(range: &Range<Data>) -> Vec<Row> {
    let (top, left) = range.start().unwrap_or_default();
    let row = |(number, cells): (usize, &[Data])| {
        let empty = std::iter::repeat_n(Cell::default(), left as usize);
        Row { number, cells: empty.chain(cells.iter().map(cell)).collect(), fault: None }
    };
    (top as usize + 1..).zip(range.rows()).map(row).collect()
}

fn cell(data: &Data) -> Cell {
    let kind = match data {
        Data::Empty | Data::String(_) => Kind::Text,
        Data::Int(_) => Kind::Integer,
        Data::Float(number) if number.fract() == 0.0 && number.abs() < EXACT_BELOW => Kind::Integer,
        _ => Kind::Converted,
    };
    Cell { text: data.to_string(), kind }
}
