//! Errors of the store, and how the database's errors map to them.

use std::fmt;

use fleet::{UnknownHost, UnreadableFinding};

/// Why a call to the store failed.
#[derive(Debug, Clone, thiserror::Error)]
pub enum StoreError {
    /// The database cannot be opened or brought to the current layout.
    #[error("cannot open database `{url}`: {fault}")]
    Open {
        /// As configured, without a password.
        url: String,
        /// The database's message.
        fault: String,
    },
    /// Something else changed it in the meantime; read it again and retry.
    #[error("{what} `{id}` was changed in the meantime: read it again and retry")]
    Conflict {
        /// Kind of thing.
        what: &'static str,
        /// Which one.
        id: String,
    },
    /// It does not exist.
    #[error("there is no {what} `{id}`")]
    Missing {
        /// Kind of thing.
        what: &'static str,
        /// Which one.
        id: String,
    },
    /// It has another owner.
    #[error("{what} `{id}` is already taken")]
    Taken {
        /// Kind of thing.
        what: &'static str,
        /// Which one.
        id: String,
    },
    /// A host's entry has another DPU under the name, or in the position, of a stored one.
    #[error(
        "DPU {dpu} is {stored} in the database, but the host's entry has {described} in its place: if the entry is out \
         of date, write the current DPU into it; to replace the DPU, run `sitectl dpu delete {dpu}` first"
    )]
    OtherDpu {
        /// Name of the stored DPU.
        dpu: String,
        /// Its machine id.
        stored: String,
        /// The machine id in the entry.
        described: String,
    },
    /// Two machines would have the same address.
    #[error("{address} of {machine} is that of {owner}, too: no two machines have one")]
    Shared {
        /// A MAC, or the address of a BMC.
        address: String,
        /// The machine to add it to, with the field.
        machine: String,
        /// Who has it, with the field.
        owner: String,
    },
    /// A DPU would join a host whose lifecycle is ending.
    #[error(
        "DPU {dpu} cannot be added: host {host} is in {state}, and the DPU would miss steps on the way out; add it after \
         `sitectl host delete {host}` and `sitectl host restore {host}`"
    )]
    Leaving {
        /// Name of the DPU.
        dpu: String,
        /// Name of the host.
        host: String,
        /// State of the host.
        state: String,
    },
    /// The site wants to know why an operator changes something.
    #[error("this site requires a reason for each change: add --reason TEXT")]
    NoReason,
    /// The site waits for an operator after a restore.
    #[error("the site is paused, because its database was restored: this has to wait for `sitectl resume`")]
    Paused,
    /// PostgreSQL neither stores nor looks for such a text.
    #[error("a text with a NUL character was given for {doing}: leave that character out")]
    Nul {
        /// What was attempted.
        doing: &'static str,
    },
    /// A stored value cannot be read.
    #[error("stored {column} cannot be read: {fault}")]
    Unreadable {
        /// Column.
        column: &'static str,
        /// Why.
        fault: String,
    },
    /// The database is locked, unreachable, full, or out of connections; nothing was written.
    #[error("database is unavailable while {doing}: {fault}")]
    Unavailable {
        /// What was attempted.
        doing: &'static str,
        /// The database's message.
        fault: String,
    },
    /// The database's files were removed or replaced: whatever is written now is lost.
    #[error(
        "database file {path} was removed, replaced or emptied while it was in use ({fault}): new writes are lost; \
         stop, restore the file, e.g. from a backup, and start again"
    )]
    Gone {
        /// Path of the file, as it was configured.
        path: String,
        /// What is there instead.
        fault: String,
    },
    /// The database refused; nothing was written.
    #[error("database failed while {doing}: {fault}")]
    Failed {
        /// What was attempted.
        doing: &'static str,
        /// The database's message.
        fault: String,
    },
}

impl StoreError {
    /// Whether the same call can succeed later without any change.
    #[must_use]
    pub fn retryable(&self) -> bool {
        matches!(self, Self::Unavailable { .. } | Self::Conflict { .. })
    }

    /// [`StoreError::Missing`].
    pub fn missing(what: &'static str, id: impl fmt::Display) -> Self {
        Self::Missing { what, id: id.to_string() }
    }

    /// [`StoreError::Conflict`].
    pub fn conflict(what: &'static str, id: impl fmt::Display) -> Self {
        Self::Conflict { what, id: id.to_string() }
    }

    /// [`StoreError::Taken`].
    pub fn taken(what: &'static str, id: impl fmt::Display) -> Self {
        Self::Taken { what, id: id.to_string() }
    }
}

impl From<UnreadableFinding> for StoreError {
    fn from(finding: UnreadableFinding) -> Self {
        Self::Unreadable { column: finding.name, fault: "`sitectl host explain` names the way out".to_owned() }
    }
}

impl From<UnknownHost> for StoreError {
    fn from(UnknownHost(id): UnknownHost) -> Self {
        Self::Missing { what: "host", id }
    }
}

/// An error of the store where sqlx needs one of its own. [`failed`] takes it out again.
pub(super) fn carried(error: StoreError) -> sqlx::Error {
    sqlx::Error::AnyDriverError(Box::new(error))
}

/// Adds what was attempted to an error of the database.
pub(super) fn failed(doing: &'static str) -> impl Fn(sqlx::Error) -> StoreError {
    move |error| {
        if let sqlx::Error::AnyDriverError(inner) = &error
            && let Some(own) = inner.downcast_ref::<StoreError>()
        {
            return own.clone();
        }
        let fault = error.to_string();
        let code = error.as_database_error().and_then(|error| error.code());
        // Rust's texts are UTF-8, so NUL is the only character that is not in PostgreSQL's repertoire.
        if code.as_deref() == Some("22021") {
            return StoreError::Nul { doing };
        }
        let locked = code.is_some_and(|code| is_temporary(&code));
        let away = matches!(
            error,
            sqlx::Error::Io(_) | sqlx::Error::PoolTimedOut | sqlx::Error::PoolClosed | sqlx::Error::WorkerCrashed
        );
        // A proxy whose server is down accepts a connection and closes it. sqlx reads that end as the answer 0.
        let is_closed = matches!(&error, sqlx::Error::Protocol(text) if text.contains("SSLRequest: 0x00"));
        if locked || away || is_closed {
            StoreError::Unavailable { doing, fault }
        } else {
            StoreError::Failed { doing, fault }
        }
    }
}

/// Whether an error with this code goes away by itself. PostgreSQL's codes have five characters, SQLite's fewer.
fn is_temporary(code: &str) -> bool {
    match code.len() {
        // Serialization failure, deadlock, lock not available, disk full, server going down or coming up, and
        // a server that has become read-only.
        5 => matches!(code, "40001" | "40P01" | "55P03" | "53100" | "57P01" | "57P03" | "25006"),
        // SQLITE_BUSY, SQLITE_LOCKED and SQLITE_FULL with their extended codes.
        _ => code.parse::<u32>().is_ok_and(|code| matches!(code & 0xff, 5 | 6 | 13)),
    }
}

/// Whether a write failed because another row has the same unique value.
fn is_taken(error: &sqlx::Error) -> bool {
    error.as_database_error().is_some_and(sqlx::error::DatabaseError::is_unique_violation)
}

/// [`failed`] for a write that can meet another row with the same unique value: `what`, which is `id` here.
pub(super) fn taken_or_failed(
    what: &'static str,
    id: impl fmt::Display,
    doing: &'static str,
) -> impl FnOnce(sqlx::Error) -> StoreError {
    move |error| if is_taken(&error) { StoreError::taken(what, id) } else { failed(doing)(error) }
}

/// What calls to the store return.
pub type Result<T> = std::result::Result<T, StoreError>;

#[cfg(test)]
mod tests {
    use std::{io::Read as _, net::TcpListener};

    use sqlx::{Connection as _, PgConnection};

    #[tokio::test]
    async fn a_proxy_that_closes_the_connection_is_an_outage() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("postgres://site@{}/site?sslmode=prefer", listener.local_addr().unwrap());
        // The proxy reads the request for TLS, since unread bytes would turn the end into a reset.
        let proxy = std::thread::spawn(move || listener.accept().unwrap().0.read_exact(&mut [0; 8]).unwrap());
        let error = super::failed("connecting")(PgConnection::connect(&url).await.unwrap_err());
        proxy.join().unwrap();
        assert!(matches!(error, super::StoreError::Unavailable { .. }), "{error}");
    }

    #[test]
    fn a_code_of_postgres_is_not_read_as_one_of_sqlite() {
        // The lowest bytes of the last two are those of SQLITE_BUSY and SQLITE_LOCKED.
        for (code, temporary) in
            [("5", true), ("517", true), ("19", false), ("40001", true), ("22021", false), ("22022", false)]
        {
            assert_eq!(super::is_temporary(code), temporary, "{code}");
        }
    }
}
