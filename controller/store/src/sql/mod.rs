//! Statements and connections, on SQLite and PostgreSQL alike. Nothing here knows a table.

mod batch;
mod connections;
mod counted;
mod file;
mod interference;
mod log_reserve;
mod lost_answers;
mod migrator;
mod placeholders;
mod row;
mod session;
mod transaction;

pub(crate) use batch::{BatchRow, BatchStatement};
pub(crate) use connections::{
    TIMEOUT, check_one_host, check_writable, is_file_reusable, postgres_pool, primary_pool, set_up_sqlite, sqlite_pool,
};
pub use counted::DatabaseLoad;
pub(crate) use file::{DatabaseFile, ENDINGS, keep_private, with_ending};
pub use interference::{CommitFate, Interference};
pub(crate) use log_reserve::{LogReserve, Space};
pub(crate) use lost_answers::AnswerWatch;
pub(crate) use migrator::MIGRATOR;
pub(crate) use placeholders::{CHUNK, placeholders, rows};
pub(crate) use row::{Row, micros, to_json};
pub(crate) use session::{Attempt, Session, SessionId};
pub(crate) use transaction::SharedTransaction;
