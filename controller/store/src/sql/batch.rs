//! Statements that write the rows of several callers at once, for the most frequent changes: a round trip to the database
//! costs more than a row does.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
};

use sqlx::AssertSqlSafe;

use super::{counted::Counted, placeholders};
use crate::error::{Result, StoreError, failed};

/// Rows in one statement. Others are filled up to the next of these, so that there are few statements to prepare.
const SIZES: [usize; 4] = [1, 4, 8, MAX_ROWS];
const MAX_ROWS: usize = 16;

/// A statement for any number of rows. It must not matter whether it runs before or after other kinds of them, unless
/// it always follows those.
#[derive(Debug)]
pub(crate) struct BatchStatement {
    /// `$rows` stands for a table of the rows, with `column1`, `column2` and so on. The first is a text that names the row.
    pub(crate) text: &'static str,
    /// What it does, for errors.
    pub(crate) doing: &'static str,
    /// The error for the name of a row that has changed nothing, unless that is in order.
    pub(crate) refusal: Option<fn(&str) -> StoreError>,
}

/// A row that is to be written.
#[derive(Debug)]
pub(crate) struct BatchRow {
    statement: &'static BatchStatement,
    name: String,
    values: Vec<Column>,
}

/// PostgreSQL needs the type even of a NULL.
#[derive(Debug)]
enum Column {
    Text(Option<String>),
    Int(Option<i64>),
}

impl BatchStatement {
    /// A row with its first column.
    pub(crate) fn row(&'static self, name: impl ToString) -> BatchRow {
        BatchRow { statement: self, name: name.to_string(), values: Vec::new() }
    }

    /// The text for so many rows, which is kept: all writers wait while it is made.
    fn text_for(&self, columns: usize, rows: usize) -> Arc<str> {
        static TEXTS: Mutex<BTreeMap<(&str, usize), Arc<str>>> = Mutex::new(BTreeMap::new());
        let mut texts = TEXTS.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(texts.entry((self.text, rows)).or_insert_with(|| {
            let placeholders = placeholders::rows(columns, rows);
            let table = format!("(SELECT * FROM (VALUES {placeholders}) AS filled WHERE column1 IS NOT NULL) AS given");
            self.text.replace("$rows", &table).into()
        }))
    }

    async fn run(&self, connection: &mut Counted, rows: &[&BatchRow]) -> Result<()> {
        let Some(first) = rows.first() else { return Ok(()) };
        let size = SIZES.into_iter().find(|size| *size >= rows.len()).unwrap_or(rows.len());
        let mut query = sqlx::query(AssertSqlSafe(self.text_for(1 + first.values.len(), size)));
        for place in 0..size {
            let (row, is_given) = rows.get(place).map_or((first, false), |row| (row, true));
            query = query.bind(is_given.then_some(row.name.as_str()));
            for value in &row.values {
                query = match value {
                    Column::Text(text) => query.bind(text.as_deref().filter(|_| is_given)),
                    Column::Int(number) => query.bind(*number),
                };
            }
        }
        let done = connection.execute(query).await.map_err(failed(self.doing))?;
        match self.refusal {
            Some(refusal) if done.rows_affected() != rows.len() as u64 => Err(refusal(&first.name)),
            _ => Ok(()),
        }
    }
}

impl BatchRow {
    pub(crate) fn text(self, value: impl ToString) -> Self {
        self.text_if_any(Some(value))
    }

    pub(crate) fn text_if_any(mut self, value: Option<impl ToString>) -> Self {
        self.values.push(Column::Text(value.map(|value| value.to_string())));
        self
    }

    pub(crate) fn int(mut self, value: impl Into<Option<i64>>) -> Self {
        self.values.push(Column::Int(value.into()));
        self
    }
}

/// Writes rows one by one, in their order.
pub(crate) async fn write_each(connection: &mut Counted, rows: &[BatchRow]) -> Result<()> {
    for row in rows {
        row.statement.run(connection, &[row]).await?;
    }
    Ok(())
}

/// Writes rows with as few statements as possible. An error does not tell which row it is about, and two rows with the
/// same key can cause one that [`write_each`] would not.
pub(crate) async fn write_together(connection: &mut Counted, mut rows: Vec<&BatchRow>) -> Result<()> {
    while let Some(statement) = rows.first().map(|row| row.statement) {
        let alike: Vec<_> = rows.extract_if(.., |row| std::ptr::eq(row.statement, statement)).collect();
        for some in alike.chunks(MAX_ROWS) {
            statement.run(connection, some).await?;
        }
    }
    Ok(())
}
