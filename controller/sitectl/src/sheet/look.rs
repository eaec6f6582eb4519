//! What a spreadsheet shows otherwise than it stores: hidden rows, merged cells, and numbers with zeros before them.

use std::{
    collections::{BTreeMap, HashMap},
    io::{BufReader, Cursor},
    ops::RangeInclusive,
};

use quick_xml::events::{BytesStart, Event};
use zip::ZipArchive;

use super::table::{Cell, Kind, Size, Table};

/// One tab. Rows count from 1, and columns from 0.
#[derive(Default)]
pub(super) struct Look {
    hidden: Vec<RangeInclusive<usize>>,
    /// The first column of cells that are merged over these rows.
    pub(super) merged: Vec<(usize, RangeInclusive<usize>)>,
    /// Formats of numbers, in which each `0` stands for a digit.
    formats: HashMap<(usize, usize), String>,
}

type Archive<'a> = ZipArchive<Cursor<&'a [u8]>>;

/// Calls `see` with each element of a part, and the text that follows its start.
fn scan(archive: &mut Archive<'_>, part: &str, mut see: impl FnMut(&BytesStart<'_>, Option<&str>)) -> Option<()> {
    let mut reader = quick_xml::Reader::from_reader(BufReader::new(archive.by_name(part).ok()?));
    let (mut buffer, mut last) = (Vec::new(), None);
    loop {
        buffer.clear();
        match reader.read_event_into(&mut buffer) {
            Ok(Event::Start(element) | Event::Empty(element)) => see(last.insert(element.into_owned()), None),
            Ok(Event::Text(text)) => last.take().into_iter().for_each(|element| see(&element, Some(&text))),
            Ok(Event::Eof) | Err(_) => return Some(()),
            Ok(_) => last = None,
        }
    }
}

/// An attribute, whatever its namespace.
fn value(element: &BytesStart<'_>, name: &str) -> Option<String> {
    let found = element.attributes().with_checks(false).flatten().find(|one| local(one.key.0) == name)?;
    Some(quick_xml::escape::unescape(&found.value).ok()?.into_owned())
}

fn number(element: &BytesStart<'_>, name: &str) -> Option<usize> {
    value(element, name)?.parse().ok()
}

fn local(name: &str) -> &str {
    name.rsplit(':').next().unwrap_or(name)
}

/// Row and column of a reference such as `F2`.
fn position(reference: &str) -> Option<(usize, usize)> {
    let (letters, digits) =
        reference.split_at(reference.find(|sign: char| !sign.is_ascii_uppercase()).filter(|at| *at <= 3)?);
    let column = letters.bytes().fold(0, |column, letter| column * 26 + usize::from(letter - b'A') + 1);
    Some((digits.parse().ok()?, column.checked_sub(1)?))
}

/// By the names of the tabs; `None` unless the file is XLSX or ODS.
pub(super) fn looks(bytes: &[u8]) -> Option<BTreeMap<String, Look>> {
    let mut archive = ZipArchive::new(Cursor::new(bytes)).ok()?;
    of_ods(&mut archive).or_else(|| of_xlsx(&mut archive))
}

fn of_xlsx(archive: &mut Archive<'_>) -> Option<BTreeMap<String, Look>> {
    let (mut tabs, mut parts) = (BTreeMap::new(), HashMap::new());
    scan(archive, "xl/workbook.xml", |element, _| tabs.extend(value(element, "id").zip(value(element, "name"))))?;
    scan(archive, "xl/_rels/workbook.xml.rels", |element, _| {
        parts.extend(value(element, "Id").zip(value(element, "Target")))
    })?;
    let (mut codes, mut styles, mut is_of_cells) = (HashMap::new(), Vec::new(), false);
    scan(archive, "xl/styles.xml", |element, text| match local(element.name().0) {
        _ if text.is_some() => {}
        "numFmt" => {
            codes.extend(number(element, "numFmtId").zip(value(element, "formatCode").filter(|code| code.len() < 64)))
        }
        "cellXfs" => is_of_cells = true,
        "xf" if is_of_cells => styles.push(number(element, "numFmtId").and_then(|id| codes.get(&id).cloned())),
        _ => {}
    });
    let mut all = BTreeMap::new();
    for (id, name) in tabs {
        let Some(part) = parts.remove(&id) else { continue };
        let part = part.strip_prefix('/').map_or_else(|| format!("xl/{part}"), str::to_owned);
        let (look, mut row): (&mut Look, usize) = (all.entry(name).or_default(), 0);
        scan(archive, &part, |element, text| match local(element.name().0) {
            _ if text.is_some() => {}
            "row" => {
                row = number(element, "r").unwrap_or(row.saturating_add(1));
                let is_hidden = matches!(value(element, "hidden").as_deref(), Some("1" | "true"));
                look.hidden.extend(is_hidden.then_some(row..=row));
            }
            "c" => {
                let format = number(element, "s").and_then(|style| styles.get(style)?.clone());
                look.formats.extend(format.and_then(|format| Some((position(&value(element, "r")?)?, format))));
            }
            "mergeCell" => look.merged.extend(value(element, "ref").and_then(|range| {
                let (first, last) = range.split_once(':')?;
                let ((top, column), (bottom, _)) = (position(first)?, position(last)?);
                Some((column, top..=bottom))
            })),
            _ => {}
        });
    }
    Some(all)
}

/// ODS has what a cell shows beside its value.
fn of_ods(archive: &mut Archive<'_>) -> Option<BTreeMap<String, Look>> {
    let (mut all, mut rows, mut columns) = (Vec::<(String, Look)>::new(), 0..=0_usize, 0..0_usize);
    scan(archive, "content.xml", |element, text| {
        let count = |name| number(element, name).unwrap_or(1).max(1);
        match (element.name().0, text, all.last_mut()) {
            ("table:table", None, _) => {
                all.push((value(element, "name").unwrap_or_default(), Look::default()));
                rows = 0..=0;
            }
            ("table:table-row", None, Some((_, look))) => {
                (rows, columns) =
                    (rows.end().saturating_add(1)..=rows.end().saturating_add(count("number-rows-repeated")), 0..0);
                look.hidden.extend(value(element, "visibility").filter(|how| how != "visible").map(|_| rows.clone()));
            }
            ("table:table-cell" | "table:covered-table-cell", None, Some((_, look))) => {
                columns = columns.end..columns.end.saturating_add(count("number-columns-repeated"));
                let more = count("number-rows-spanned") - 1;
                look.merged
                    .extend((more > 0).then(|| (columns.start, *rows.start()..=rows.start().saturating_add(more))));
            }
            ("text:p", Some(shown), Some((_, look)))
                if shown.starts_with('0') && shown.len() < 64 && shown.bytes().all(|sign| sign.is_ascii_digit()) =>
            {
                look.formats.insert((*rows.start(), columns.start), "0".repeat(shown.len()));
            }
            _ => {}
        }
    })?;
    Some(all.into_iter().collect())
}

/// A whole number in a format of digits and fixed text; `None` for any other format.
fn shown(digits: &str, format: &str) -> Option<String> {
    let (mut parts, mut signs, mut is_quoted) = (Vec::new(), format.chars(), false);
    while let Some(sign) = signs.next() {
        match sign {
            '"' => is_quoted = !is_quoted,
            _ if is_quoted => parts.push(Some(sign)),
            '\\' => parts.push(Some(signs.next()?)),
            '-' | ':' | ' ' => parts.push(Some(sign)),
            '0' => parts.push(None),
            _ => return None,
        }
    }
    let places = parts.iter().filter(|part| part.is_none()).count();
    let padded = format!("{digits:0>places$}");
    // The first place takes all digits that are too many.
    let (mut rest, mut take) = (padded.chars(), (padded.len() + 1).checked_sub(places).filter(|_| places > 0)?);
    let text = |part: Option<char>| {
        part.map_or_else(|| rest.by_ref().take(std::mem::replace(&mut take, 1)).collect(), String::from)
    };
    Some(parts.into_iter().map(text).collect())
}

impl Look {
    /// Makes a sorted table what its author saw.
    pub(super) fn apply(mut self, table: &mut Table, size: &mut Size) -> Result<(), String> {
        self.hidden.sort_by_key(|rows| *rows.end());
        for row in &mut table.rows {
            let next = self.hidden.get(self.hidden.partition_point(|rows| *rows.end() < row.number));
            row.is_hidden = next.is_some_and(|rows| rows.contains(&row.number));
            for (column, cell) in row.cells.iter_mut().filter(|(_, cell)| cell.kind == Kind::Integer) {
                if let Some(text) =
                    self.formats.get(&(row.number, *column)).and_then(|format| shown(&cell.text, format))
                {
                    *cell = Cell { text, kind: Kind::Text };
                }
            }
        }
        for (column, rows) in self.merged {
            let Ok(first) = table.rows.binary_search_by_key(rows.start(), |row| row.number) else { continue };
            let Some((top, below)) = table.rows.get_mut(first..).and_then(<[_]>::split_first_mut) else { continue };
            let Some(cell) = top.cell(column) else { continue };
            for row in below.iter_mut().take_while(|row| rows.contains(&row.number)) {
                size.add(row.number, column, cell)?;
                match row.cells.binary_search_by_key(&column, |(own, _)| *own) {
                    Ok(place) => row.cells[place].1 = cell.clone(),
                    Err(place) => row.cells.insert(place, (column, cell.clone())),
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::shown;

    #[test]
    fn a_number_is_read_as_its_format_shows_it() {
        for (digits, format, text) in [
            ("7", "00", Some("07")),
            ("1234", "00", Some("1234")),
            ("41", "\"SN\"\\-000", Some("SN-041")),
            ("12345", "00-00", Some("123-45")),
            ("7", "#,##0", None),
            ("7", "\"x\"", None),
        ] {
            assert_eq!(shown(digits, format).as_deref(), text, "{format}");
        }
    }
}
