//! Writes and checks the generated pages in `docs/reference/`.

use std::{fs, path::PathBuf};

use anyhow::{Result, ensure};

const UPDATE: &str = "UPDATE_REFERENCE=1 cargo test --workspace --test manual";

pub(crate) fn path(name: &str) -> PathBuf {
    testbed::workspace().join("docs/reference").join(name)
}

/// Fails unless the page `name` has this text. With `UPDATE_REFERENCE`, writes it first.
pub(crate) fn is_current(name: &str, source: &str, text: &str) -> Result<()> {
    let page = format!("<!-- Generated from {source}. To update: {UPDATE} -->\n{text}");
    if std::env::var_os("UPDATE_REFERENCE").is_some() {
        fs::create_dir_all(path(""))?;
        fs::write(path(name), &page)?;
    }
    let stored = fs::read_to_string(path(name)).unwrap_or_default();
    ensure!(stored == page, "docs/reference/{name} is stale: run `{UPDATE}`");
    Ok(())
}

/// Text for a paragraph, in which only code spans are markup.
pub(crate) fn prose(text: &str) -> String {
    let escape = |(place, part): (usize, &str)| {
        if place % 2 == 0 { part.replace('<', "\\<").replace('*', "\\*") } else { part.to_owned() }
    };
    text.trim().split('`').enumerate().map(escape).collect::<Vec<_>>().join("`")
}

/// One row of a table.
pub(crate) fn row(cells: &[&str]) -> String {
    let cells: Vec<_> = cells.iter().map(|cell| prose(cell).replace('|', "\\|").replace('\n', " ")).collect();
    format!("| {} |\n", cells.join(" | "))
}

/// The header of a table, after an empty line.
pub(crate) fn header(cells: &[&str]) -> String {
    format!("\n{}|{}\n", row(cells), "---|".repeat(cells.len()))
}

/// Names as code spans, separated by commas.
pub(crate) fn names(names: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    names.into_iter().map(|name| format!("`{}`", name.as_ref())).collect::<Vec<_>>().join(", ")
}

#[test]
fn a_cell_stays_one_cell_of_text() {
    assert_eq!(row(&["a|b <c>", "`<d>`\ne"]), "| a\\|b \\<c> | `<d>` e |\n");
}
