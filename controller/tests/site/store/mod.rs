//! The database: what it promises, and what a controller does when it fails or is not the one that was meant.

mod commit_group;
mod failing_database;
mod following;
mod growth;
mod late_deletion;
mod logins;
mod lost_database;
mod memory;
mod opening;
mod rows;
