//! The figures of several sites, side by side.

use comfy_table::{CellAlignment, Table, presets};

/// Figures of one site.
pub(crate) struct Figures {
    site: String,
    lines: Vec<Line>,
}

struct Line {
    what: String,
    unit: &'static str,
    value: f64,
}

impl Figures {
    pub(crate) fn new(site: String) -> Self {
        Self { site, lines: Vec::new() }
    }

    pub(crate) fn add(&mut self, what: &str, unit: &'static str, value: f64) {
        // A large site takes minutes.
        println!("{}: {what}: {} {unit}", self.site, rounded(value));
        self.lines.push(Line { what: what.to_owned(), unit, value });
    }
}

/// One column a site, and how much the last one is of the first.
pub(crate) fn render(columns: &[Figures]) -> String {
    let (Some(first), Some(last)) = (columns.first(), columns.last()) else { return String::new() };
    let mut table = Table::new();
    table.load_style(presets::UTF8_FULL_CONDENSED);
    let sites = columns.iter().map(|column| column.site.clone());
    let header = ["what".to_owned(), "unit".to_owned()].into_iter().chain(sites);
    table.set_header(header.chain((columns.len() > 1).then(|| "last / first".to_owned())));
    for (index, Line { what, unit, value }) in first.lines.iter().enumerate() {
        let values = columns.iter().filter_map(|column| column.lines.get(index)).map(|line| rounded(line.value));
        let ratio = last.lines.get(index).map_or(f64::NAN, |line| line.value / value);
        let ratio = (columns.len() > 1).then(|| if ratio.is_finite() { format!("{ratio:.2}") } else { "–".into() });
        table.add_row([what.clone(), (*unit).to_owned()].into_iter().chain(values).chain(ratio));
    }
    for column in table.column_iter_mut().skip(2) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    table.to_string()
}

/// Three digits that count.
fn rounded(value: f64) -> String {
    match value.abs() {
        size if size >= 100.0 => format!("{value:.0}"),
        size if size >= 10.0 => format!("{value:.1}"),
        _ => format!("{value:.2}"),
    }
}
