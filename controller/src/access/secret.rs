//! Random secrets for browsers.

use uuid::Uuid;

/// Returns 64 hex digits, with 244 random bits from the operating system.
pub(crate) fn new_secret() -> String {
    format!("{}{}", Uuid::new_v4().simple(), Uuid::new_v4().simple())
}
