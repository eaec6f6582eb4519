//! The cells of a sheet, whatever its format.

/// One table of a file.
pub(super) struct Table {
    /// That of a workbook's tab, if there are several.
    pub(super) name: Option<String>,
    pub(super) rows: Vec<Row>,
}

pub(super) struct Row {
    /// As a spreadsheet shows it, from 1.
    pub(super) number: usize,
    pub(super) cells: Vec<Cell>,
    /// Why the row cannot be used.
    pub(super) fault: Option<&'static str>,
}

#[derive(Clone, Default)]
pub(super) struct Cell {
    pub(super) text: String,
    pub(super) kind: Kind,
}

/// How far a cell's text is what was typed.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Kind {
    #[default]
    Text,
    /// A whole number, without the zeros that it may have begun with.
    Integer,
    /// A date, a truth value, a fraction or a rounded number.
    Converted,
}

/// The letters of a column, from 0.
pub(super) fn letters(column: usize) -> String {
    let last = ('A'..='Z').nth(column % 26).unwrap_or('A');
    if column < 26 { last.to_string() } else { format!("{}{last}", letters(column / 26 - 1)) }
}
