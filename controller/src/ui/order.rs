//! The order of a list: natural, so that `r7` comes before `r10`, and by a column that the viewer chooses. Pure.

pub(super) use fleet::natural_key;
use maud::{Markup, html};
use tonic::Status;

use super::{
    parts::{ROWS, next_row},
    route::Filters,
};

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

    /// Sorts a short list by the text of each row in the chosen column. Returns the rows of the page that `filters` ask
    /// for, and `from` of the next page.
    pub(super) fn page<T>(
        self,
        mut rows: Vec<T>,
        filters: &Filters,
        text: impl Fn(&T) -> String,
    ) -> Result<(Vec<T>, String), Status> {
        let from = filters.number("from")?;
        rows.sort_by_cached_key(|row| natural_key(&text(row)));
        if self.is_descending {
            rows.reverse();
        }
        let next = next_row(from, rows.len());
        Ok((rows.into_iter().skip(from).take(ROWS).collect(), next))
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
