//! What keeps tenants safe while the database may be older than the site.

pub(super) mod fencing;
mod resume;
