//! XLSX, XLS and ODS workbooks.

use std::io::Cursor;

use calamine::{Data, Reader as _, SheetVisible, Sheets, Xls, XlsError, XlsOptions};

use super::{
    archive::{self, MAX_AREA},
    look::{self, Look},
    table::{Cell, Kind, Size, Table},
};

/// Spreadsheets keep fifteen digits of a number.
const EXACT_BELOW: f64 = 1e15;

const ZIP: &[u8] = b"PK\x03\x04";

type Workbook<'a> = Sheets<Cursor<&'a [u8]>>;

/// Whether the bytes begin like a ZIP archive or an Office document.
pub(super) fn is_workbook(bytes: &[u8]) -> bool {
    bytes.starts_with(ZIP) || bytes.starts_with(&[0xd0, 0xcf, 0x11, 0xe0])
}

/// The library's message is left out, because it may quote the file.
fn unreadable<E>(_: E) -> String {
    "cannot be read as a workbook: remove its password if it has one, or save it as CSV".to_owned()
}

/// The tabs that are not hidden.
pub(super) fn tables(bytes: &[u8]) -> Result<Vec<Table>, String> {
    let mut workbook = open(bytes)?;
    let tabs = workbook.sheets_metadata().iter();
    let tabs = tabs.filter(|tab| tab.visible == SheetVisible::Visible && tab.typ == calamine::SheetType::WorkSheet);
    let names: Vec<String> = tabs.map(|tab| tab.name.clone()).collect();
    let (mut tables, mut size, mut looks) = (Vec::new(), Size::default(), look::looks(bytes));
    for name in &names {
        let mut table = Table { name: (names.len() > 1).then(|| name.clone()), ..Table::default() };
        let tab = table.name.as_ref().map(|name| format!("tab `{name}`, ")).unwrap_or_default();
        read_cells(&mut workbook, name, |(row, column), data| {
            let pushed = table.push(row as usize + 1, column as usize, cell(data), &mut size);
            pushed.map_err(|fault| format!("{tab}{fault}"))
        })?;
        sort(&mut table);
        table.may_hide_rows = looks.is_none();
        let look = looks.as_mut().and_then(|looks| looks.remove(name)).unwrap_or_else(|| merged_only(&workbook, name));
        look.apply(&mut table, &mut size).map_err(|fault| format!("{tab}{fault}"))?;
        tables.push(table);
    }
    Ok(tables)
}

fn merged_only(workbook: &Workbook<'_>, tab: &str) -> Look {
    let mut look = Look::default();
    if let Sheets::Xls(workbook) = workbook {
        let merged = workbook.merge_cells_by_sheet_name(tab).unwrap_or_default().into_iter();
        look.merged.extend(
            merged.map(|cells| (cells.start.1 as usize, cells.start.0 as usize + 1..=cells.end.0 as usize + 1)),
        );
    }
    look
}

fn open(bytes: &[u8]) -> Result<Workbook<'_>, String> {
    if bytes.starts_with(ZIP) {
        archive::check(bytes)?;
        return calamine::open_workbook_auto_from_rs(Cursor::new(bytes)).map_err(unreadable);
    }
    let mut options = XlsOptions::default();
    options.max_cells = MAX_AREA;
    match Xls::new_with_options(Cursor::new(bytes), options) {
        Err(XlsError::CellLimitExceeded { .. }) => {
            Err("has a cell far from its table, to which Ctrl+End leads: clear it, or save the file as XLSX".to_owned())
        }
        opened => opened.map(Sheets::Xls).map_err(unreadable),
    }
}

/// Calls `take` with row and column of each cell, from 0. Where the format allows it, no grid of them is made.
fn read_cells(
    workbook: &mut Workbook<'_>,
    tab: &str,
    mut take: impl FnMut((u32, u32), &Data) -> Result<(), String>,
) -> Result<(), String> {
    match workbook {
        Sheets::Xlsx(workbook) => {
            let mut cells = workbook.worksheet_cells_reader(tab).map_err(unreadable)?;
            while let Some(cell) = cells.next_cell().map_err(unreadable)? {
                take(cell.get_position(), &Data::from(cell.get_value().clone()))?;
            }
        }
        Sheets::Xlsb(workbook) => {
            let mut cells = workbook.worksheet_cells_reader(tab).map_err(unreadable)?;
            while let Some(cell) = cells.next_cell().map_err(unreadable)? {
                take(cell.get_position(), &Data::from(cell.get_value().clone()))?;
            }
        }
        Sheets::Xls(_) | Sheets::Ods(_) => {
            let range = workbook.worksheet_range(tab).map_err(unreadable)?;
            let (top, left) = range.start().unwrap_or_default();
            for (row, cells) in (top..).zip(range.rows()) {
                let mut filled = (left..).zip(cells).filter(|(_, data)| **data != Data::Empty);
                filled.try_for_each(|(column, data)| take((row, column), data))?;
            }
        }
    }
    Ok(())
}

/// Programs other than spreadsheets may write cells in any order.
fn sort(table: &mut Table) {
    table.rows.sort_by_key(|row| row.number);
    table.rows.dedup_by(|later, first| {
        let is_same = later.number == first.number;
        if is_same {
            first.cells.append(&mut later.cells);
        }
        is_same
    });
    for row in &mut table.rows {
        row.cells.sort_by_key(|(column, _)| *column);
    }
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
