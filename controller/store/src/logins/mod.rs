//! Users and passwords of BMCs. They are never in the database, but in a file that only the controller can read.

mod credentials;
mod fence;
mod file;
mod login;
mod merge;

pub(crate) use credentials::Credentials;
pub(crate) use fence::LoginFence;
pub(crate) use file::{if_found, parse, text_of, write_private};
pub(crate) use login::{LOCK_SECRET, Login, Logins};
pub(crate) use merge::merge;
