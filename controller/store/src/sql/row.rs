//! Typed reads and writes of columns.

use std::{fmt::Display, str::FromStr};

use serde::{Serialize, de::DeserializeOwned};
use sqlx::{Row as _, any::AnyRow};
use types::Timestamp;

use crate::error::{Result, StoreError};

/// Reads the typed values of one row, naming the column that cannot be read.
pub(crate) struct Row<'a>(pub(crate) &'a AnyRow);

impl Row<'_> {
    pub(crate) fn text(&self, column: &'static str) -> Result<String> {
        self.0.try_get(column).map_err(|error| unreadable(column, &error))
    }

    pub(crate) fn borrowed(&self, column: &'static str) -> Result<&str> {
        self.0.try_get(column).map_err(|error| unreadable(column, &error))
    }

    pub(crate) fn text_if_any(&self, column: &'static str) -> Result<Option<String>> {
        self.0.try_get(column).map_err(|error| unreadable(column, &error))
    }

    pub(crate) fn int(&self, column: &'static str) -> Result<i64> {
        self.0.try_get(column).map_err(|error| unreadable(column, &error))
    }

    pub(crate) fn int_if_any(&self, column: &'static str) -> Result<Option<i64>> {
        self.0.try_get(column).map_err(|error| unreadable(column, &error))
    }

    /// An integer that fits the requested type.
    pub(crate) fn number<T: TryFrom<i64>>(&self, column: &'static str) -> Result<T> {
        let value = self.int(column)?;
        T::try_from(value).map_err(|_| unreadable(column, &format_args!("{value} is out of range")))
    }

    pub(crate) fn timestamp(&self, column: &'static str) -> Result<Timestamp> {
        self.number(column).map(Timestamp::from_micros)
    }

    pub(crate) fn timestamp_if_any(&self, column: &'static str) -> Result<Option<Timestamp>> {
        Ok(self.int_if_any(column)?.map(|micros| Timestamp::from_micros(u64::try_from(micros).unwrap_or_default())))
    }

    /// A value that is stored as text and can be parsed.
    pub(crate) fn parsed<T: FromStr<Err: Display>>(&self, column: &'static str) -> Result<T> {
        self.borrowed(column)?.parse().map_err(|error| unreadable(column, &error))
    }

    /// Such values with blanks between them.
    pub(crate) fn list<T: FromStr<Err: Display>>(&self, column: &'static str) -> Result<Vec<T>> {
        let words = self.borrowed(column)?.split_ascii_whitespace();
        words.map(|word| word.parse().map_err(|error| unreadable(column, &error))).collect()
    }

    pub(crate) fn parsed_if_any<T: FromStr<Err: Display>>(&self, column: &'static str) -> Result<Option<T>> {
        self.text_if_any(column)?.map(|text| text.parse().map_err(|error| unreadable(column, &error))).transpose()
    }

    pub(crate) fn json<T: DeserializeOwned>(&self, column: &'static str) -> Result<T> {
        serde_json::from_str(self.borrowed(column)?).map_err(|error| unreadable(column, &error))
    }

    pub(crate) fn json_if_any<T: DeserializeOwned>(&self, column: &'static str) -> Result<Option<T>> {
        self.text_if_any(column)?
            .map(|text| serde_json::from_str(&text).map_err(|error| unreadable(column, &error)))
            .transpose()
    }
}

/// A value as JSON text for the database.
pub(crate) fn to_json<T: Serialize>(column: &'static str, value: &T) -> Result<String> {
    serde_json::to_string(value).map_err(|error| unreadable(column, &error))
}

/// A timestamp as a number for the database.
pub(crate) fn micros(moment: Timestamp) -> i64 {
    i64::try_from(moment.micros()).unwrap_or(i64::MAX)
}

fn unreadable(column: &'static str, fault: &dyn Display) -> StoreError {
    StoreError::Unreadable { column, fault: fault.to_string() }
}
