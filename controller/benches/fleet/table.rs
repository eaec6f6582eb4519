//! The figures of several sizes of a site, side by side.

use comfy_table::{CellAlignment, Table, presets};

/// Figures of one size.
pub(crate) struct Figures {
    hosts: usize,
    lines: Vec<Line>,
}

struct Line {
    what: String,
    unit: &'static str,
    value: f64,
}

impl Figures {
    pub(crate) fn new(hosts: usize) -> Self {
        Self { hosts, lines: Vec::new() }
    }

    pub(crate) fn add(&mut self, what: &str, unit: &'static str, value: f64) {
        // A large site takes minutes.
        println!("{} hosts: {what}: {} {unit}", self.hosts, shown(value));
        self.lines.push(Line { what: what.to_owned(), unit, value });
    }
}

/// One column a size, and how much the last one is of the first.
pub(crate) fn render(columns: &[Figures]) -> String {
    let (Some(first), Some(last)) = (columns.first(), columns.last()) else { return String::new() };
    let mut table = Table::new();
    table.load_style(presets::UTF8_FULL_CONDENSED);
    let sizes = columns.iter().map(|column| format!("{} hosts", column.hosts));
    let header = ["what".to_owned(), "unit".to_owned()].into_iter().chain(sizes);
    table.set_header(header.chain((columns.len() > 1).then(|| "last / first".to_owned())));
    for (place, Line { what, unit, value }) in first.lines.iter().enumerate() {
        let values = columns.iter().filter_map(|column| column.lines.get(place)).map(|line| shown(line.value));
        let ratio = last.lines.get(place).map_or(f64::NAN, |line| line.value / value);
        let ratio = (columns.len() > 1).then(|| if ratio.is_finite() { format!("{ratio:.2}") } else { "–".into() });
        table.add_row([what.clone(), (*unit).to_owned()].into_iter().chain(values).chain(ratio));
    }
    for column in table.column_iter_mut().skip(2) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    table.to_string()
}

/// Three digits that count.
fn shown(value: f64) -> String {
    match value.abs() {
        size if size >= 100.0 => format!("{value:.0}"),
        size if size >= 10.0 => format!("{value:.1}"),
        _ => format!("{value:.2}"),
    }
}
