//! The cells of a sheet, whatever its format. Only filled ones are kept, so that a stray cell costs no memory.

/// Limits for what one file has.
const MAX_ROWS: usize = 100_000;
const MAX_CELLS: usize = 2_000_000;
const MAX_TEXT_BYTES: usize = 64 << 20;

/// One table of a file.
#[derive(Default)]
pub(super) struct Table {
    /// That of a workbook's tab, if there are several.
    pub(super) name: Option<String>,
    /// Those with a filled cell, in their order.
    pub(super) rows: Vec<Row>,
    /// Why it was not read to its end.
    pub(super) fault: Option<String>,
    /// Its format does not tell which rows are hidden.
    pub(super) may_hide_rows: bool,
}

pub(super) struct Row {
    /// As a spreadsheet shows it, from 1.
    pub(super) number: usize,
    /// The filled ones with their columns, from 0 and in their order.
    pub(super) cells: Vec<(usize, Cell)>,
    /// Why the row cannot be used.
    pub(super) fault: Option<&'static str>,
    /// By hand, or by a filter.
    pub(super) is_hidden: bool,
}

impl Row {
    pub(super) fn cell(&self, column: usize) -> Option<&Cell> {
        let place = self.cells.binary_search_by_key(&column, |(own, _)| *own).ok()?;
        self.cells.get(place).map(|(_, cell)| cell)
    }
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

/// How much of a file has been read.
#[derive(Default)]
pub(super) struct Size {
    rows: usize,
    cells: usize,
    bytes: usize,
}

impl Table {
    /// Adds a cell after the others, unless it is empty.
    ///
    /// # Errors
    /// If the file gets too large with it.
    pub(super) fn push(&mut self, number: usize, column: usize, cell: Cell, size: &mut Size) -> Result<(), String> {
        if cell.text.is_empty() {
            return Ok(());
        }
        size.add(number, column, &cell)?;
        if let Some(row) = self.rows.last_mut().filter(|row| row.number == number) {
            row.cells.push((column, cell));
            return Ok(());
        }
        self.rows.push(Row { number, cells: vec![(column, cell)], fault: None, is_hidden: false });
        size.rows += 1;
        size.check(number, column)
    }
}

impl Size {
    pub(super) fn add(&mut self, number: usize, column: usize, cell: &Cell) -> Result<(), String> {
        (self.cells, self.bytes) = (self.cells + 1, self.bytes + cell.text.len());
        self.check(number, column)
    }

    fn check(&self, number: usize, column: usize) -> Result<(), String> {
        let limits = [
            (self.rows, MAX_ROWS, "filled rows"),
            (self.cells, MAX_CELLS, "filled cells"),
            (self.bytes, MAX_TEXT_BYTES, "bytes of text"),
        ];
        let Some((_, limit, what)) = limits.into_iter().find(|(count, limit, _)| count > limit) else { return Ok(()) };
        Err(format!("{}: the file has more than {limit} {what}: keep only the list of hosts", place(number, column)))
    }
}

/// A cell as errors name it.
pub(super) fn place(number: usize, column: usize) -> String {
    format!("row {number}, column {}", letters(column))
}

/// The letters of a column, from 0.
pub(super) fn letters(column: usize) -> String {
    let last = ('A'..='Z').nth(column % 26).unwrap_or('A');
    if column < 26 { last.to_string() } else { format!("{}{last}", letters(column / 26 - 1)) }
}
