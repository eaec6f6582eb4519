//! Refuses a zipped workbook that would not fit into memory, before it is opened: by its unpacked size, and for ODS by
//! the area of its tables, of which the library makes a grid.

use std::io::{self, BufRead, BufReader, Cursor, Read as _};

use quick_xml::events::{BytesStart, Event};
use zip::ZipArchive;

use super::table::{letters, place};

/// Limit for the cells of a file's grids, empty or not.
pub(super) const MAX_AREA: usize = 8_000_000;
/// Limit for the unpacked file, and for its texts with all their repetitions.
const MAX_BYTES: usize = 128 << 20;

/// What cannot be unpacked or parsed is left to the library, which stops there too.
pub(super) fn check(bytes: &[u8]) -> Result<(), String> {
    let Ok(mut archive) = ZipArchive::new(Cursor::new(bytes)) else { return Ok(()) };
    let mut left = MAX_BYTES as u64;
    for number in 0..archive.len() {
        let Ok(file) = archive.by_index(number) else { continue };
        // The size that an archive declares may be wrong.
        let mut counted = file.take(left);
        let _ = io::copy(&mut counted, &mut io::sink());
        left = counted.limit();
        if left == 0 {
            return Err(too_large());
        }
    }
    let Ok(content) = archive.by_name("content.xml") else { return Ok(()) };
    check_ods(BufReader::new(content))
}

fn too_large() -> String {
    format!("has more than {} MiB when unpacked: keep only the list of hosts", MAX_BYTES >> 20)
}

/// How far the tables of an ODS file have been read.
#[derive(Default)]
struct Extent {
    /// Cells of the grids of earlier tables.
    earlier: usize,
    /// Rows and columns up to this table's last filled ones.
    filled: (usize, usize),
    /// Rows and columns up to the current element's last.
    row: usize,
    column: usize,
    /// Rows that the current row stands for, and cells that the current cell does.
    rows: usize,
    copies: usize,
    bytes: usize,
}

fn count(element: &BytesStart<'_>, attribute: &str) -> usize {
    element.try_get_attribute(attribute).ok().flatten().and_then(|count| count.value.parse().ok()).unwrap_or(1)
}

impl Extent {
    fn area(&self) -> usize {
        self.earlier.saturating_add(self.filled.0.saturating_mul(self.filled.1))
    }

    fn add_text(&mut self, bytes: usize) -> Result<(), String> {
        self.bytes = self.bytes.saturating_add(bytes.saturating_mul(self.copies));
        if self.bytes > MAX_BYTES { Err(too_large()) } else { Ok(()) }
    }

    fn enter(&mut self, element: &BytesStart<'_>) -> Result<(), String> {
        match element.name().0 {
            "table:table" => *self = Self { earlier: self.area(), bytes: self.bytes, ..Self::default() },
            "table:table-row" => {
                self.rows = count(element, "table:number-rows-repeated");
                (self.row, self.column, self.copies) = (self.row.saturating_add(self.rows), 0, 0);
            }
            "table:table-cell" | "table:covered-table-cell" => return self.enter_cell(element),
            "text:s" => return self.add_text(count(element, "text:c")),
            _ => {}
        }
        Ok(())
    }

    fn enter_cell(&mut self, element: &BytesStart<'_>) -> Result<(), String> {
        let columns = count(element, "table:number-columns-repeated");
        (self.column, self.copies) = (self.column.saturating_add(columns), 0);
        let mut attributes = element.attributes();
        let values = attributes.with_checks(false).flatten().filter(|attribute| {
            let key = attribute.key.0;
            key.starts_with("office:") || key == "table:formula"
        });
        let Some(bytes) = values.map(|attribute| attribute.value.len()).reduce(usize::saturating_add) else {
            return Ok(());
        };
        (self.filled, self.copies) = ((self.row, self.filled.1.max(self.column)), self.rows.saturating_mul(columns));
        if self.area() > MAX_AREA {
            let (row, column) = (self.row, self.column.saturating_sub(1));
            return Err(format!(
                "{}: makes the tables larger than {MAX_AREA} cells: clear cell {}{row} if it is a stray one, or save the \
                 file as XLSX",
                place(row, column),
                letters(column)
            ));
        }
        self.add_text(bytes)
    }
}

fn check_ods(content: impl BufRead) -> Result<(), String> {
    let (mut reader, mut buffer, mut extent) = (quick_xml::Reader::from_reader(content), Vec::new(), Extent::default());
    reader.config_mut().check_end_names = false;
    loop {
        buffer.clear();
        match reader.read_event_into(&mut buffer) {
            Ok(Event::Start(element) | Event::Empty(element)) => extent.enter(&element)?,
            Ok(Event::Text(text)) => extent.add_text(text.len())?,
            Ok(Event::GeneralRef(_)) => extent.add_text(char::MAX.len_utf8())?,
            Ok(Event::Eof) | Err(_) => return Ok(()),
            Ok(_) => {}
        }
    }
}
