//! The order of a list: natural, so that `r7` comes before `r10`, and by a column that the viewer chooses. Pure.

use maud::{Markup, html};
use tonic::Status;

use super::route::Filters;

/// The columns by which a list can be sorted, the default first.
pub(super) type Columns = &'static [&'static str];

/// The filter `sort`: a column, with `-` before it for descending order.
#[derive(Debug, Clone, Copy)]
pub(super) struct Order {
    columns: Columns,
    pub(super) column: &'static str,
    pub(super) is_descending: bool,
}

impl Order {
    pub(super) fn of(filters: &Filters, columns: Columns) -> Result<Self, Status> {
        let text = filters.get("sort");
        let name = text.strip_prefix('-').unwrap_or(text);
        match columns.iter().copied().find(|column| name.is_empty() || *column == name) {
            Some(column) => Ok(Self { columns, column, is_descending: text.starts_with('-') }),
            None => Err(Status::invalid_argument(format!("sort: expected one of {}", columns.join(", ")))),
        }
    }

    /// Sorts a short list by the text of each row in the chosen column.
    pub(super) fn sort<T>(self, rows: &mut [T], text: impl Fn(&T) -> String) {
        rows.sort_by_cached_key(|row| natural_key(&text(row)));
        if self.is_descending {
            rows.reverse();
        }
    }

    /// A link for each column. That of the chosen one reverses the order.
    pub(super) fn links(self, path: &str, filters: &Filters) -> Markup {
        html! {
            div.sorts {
                span.muted { "Sort by" }
                @for column in self.columns {
                    @let is_chosen = *column == self.column;
                    @let sort = format!("{}{column}", if is_chosen && !self.is_descending { "-" } else { "" });
                    a href=(filters.link(path, &[("sort", &sort), ("from", "")])) aria-current=[is_chosen.then_some("true")] {
                        (column)
                        @if is_chosen { (if self.is_descending { " ↓" } else { " ↑" }) }
                    }
                }
            }
        }
    }
}

/// Bytes that compare as people order texts: numbers by value, and letters in any case. Different texts have different
/// keys.
pub(super) fn natural_key(text: &str) -> Vec<u8> {
    let mut key = Vec::with_capacity(2 * text.len() + 8);
    for run in text.as_bytes().chunk_by(|one, other| one.is_ascii_digit() == other.is_ascii_digit()) {
        if run.first().is_some_and(u8::is_ascii_digit) {
            let zeros = run.iter().take_while(|digit| **digit == b'0').count();
            key.extend([b'0', u8::try_from(run.len() - zeros).unwrap_or(u8::MAX)]);
            key.extend(run.iter().skip(zeros));
        } else {
            key.extend(run.iter().map(u8::to_ascii_lowercase));
        }
    }
    key.push(0);
    key.extend(text.bytes());
    key
}

#[cfg(test)]
mod tests {
    use super::natural_key;

    #[test]
    fn numbers_in_names_sort_by_value() {
        let sorted = ["", "r", "r0", "r07", "r7", "r7\nb", "r7-2", "r7-10", "R8", "r10", "r10a", "r100", "rack", "ü"];
        for pair in sorted.windows(2) {
            assert!(natural_key(pair[0]) < natural_key(pair[1]), "{pair:?}");
        }
    }
}
