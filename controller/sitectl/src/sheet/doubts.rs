//! What an operator has to be told about the columns of a table.

use std::collections::BTreeSet;

use super::{
    columns::Header,
    table::{Table, letters},
};

/// Letters of a heading that messages show.
const MAX_HEADING: usize = 60;

pub(super) fn trimmed(text: &str) -> &str {
    text.trim_matches(|letter: char| letter.is_whitespace() || matches!(letter, '\u{200b}' | '\u{feff}'))
}

pub(super) fn heading<'a>(header: &Header<'a>, column: usize) -> &'a str {
    header.row.cell(column).map_or("", |cell| cell.text.as_str())
}

pub(super) fn column_name(header: &Header<'_>, column: usize) -> String {
    let heading = types::first_chars(trimmed(heading(header, column)), MAX_HEADING);
    format!("column {} ({})", letters(column), heading.replace('\n', " "))
}

/// Columns that are ignored or guessed, and signs that the table lists more than servers to be wiped.
pub(super) fn doubts(table: &Table, header: &Header<'_>) -> Vec<String> {
    let is_ignored = |column: &usize| {
        !trimmed(heading(header, *column)).is_empty() && header.columns.iter().all(|(used, _)| used != column)
    };
    let ignored: Vec<_> = header.row.cells.iter().map(|(column, _)| *column).filter(is_ignored).collect();
    let names: Vec<_> = ignored.iter().map(|column| column_name(header, *column)).collect();
    let mut all = Vec::from_iter((!names.is_empty()).then(|| format!("ignored: {}", names.join(", "))));
    for (column, _) in &header.guessed {
        let (name, letters) = (column_name(header, *column), letters(*column));
        all.push(format!("{name} is taken for the BMC's: if it is the host's, give --column {letters}=ignore"));
    }
    for (column, field) in
        header.of_host.iter().filter(|(_, field)| header.columns.iter().all(|(_, used)| used != field))
    {
        let (name, letters) = (column_name(header, *column), letters(*column));
        all.push(format!(
            "{name} is taken for the host's: if it is the BMC's, give --column {letters}={}",
            field.name()
        ));
    }
    let is_kind =
        |column: &usize| ["role", "status"].contains(&trimmed(heading(header, *column)).to_lowercase().as_str());
    for column in ignored.into_iter().filter(is_kind).take(2) {
        let rows = table.rows.iter().filter(|row| row.number > header.row.number && !row.is_hidden);
        let values: BTreeSet<_> = rows.filter_map(|row| Some(trimmed(&row.cell(column)?.text))).collect();
        let (name, count) = (column_name(header, column), values.len());
        all.extend((count > 1).then(|| {
            format!("{name} has {count} different values, and every listed server is wiped: remove the others")
        }));
    }
    let hidden = "this format does not tell which rows are hidden, so they count too: save it as XLSX";
    all.extend(table.may_hide_rows.then(|| hidden.to_owned()));
    all
}
