//! One controller at a time works on a database: its lock, its term, and the standby that follows it.

mod contender;
mod follower;
mod lock;
mod login_generation;
mod succession;
mod term;

pub use contender::Contender;
pub(crate) use lock::lock_file;
pub use lock::{LeadClaim, LeaderLock, WaitPolicy};
pub(crate) use login_generation::{Unreadable, generation_of, lost_since, noted_in};
pub use login_generation::{check_login_file, login_file_of};
