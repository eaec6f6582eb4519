//! The drivers that only a daemon has, for its sockets and signals. `app::drivers` has the others, and the runner.

mod database_health;
mod notifications;
mod of_daemon;
mod rules_reload;
mod server;
mod tls_reload;

pub(super) use of_daemon::of_daemon;
pub(super) use server::server;
pub(super) use tls_reload::TlsReload;
