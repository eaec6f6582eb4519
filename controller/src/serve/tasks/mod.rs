//! Background tasks, one file each. [`super::serve`] starts them by name; metrics show when each last ran.

pub(super) mod canary;
pub(super) mod checkpoint;
pub(super) mod database_health;
pub(super) mod decisions;
pub(super) mod discovery;
pub(super) mod firmware_reload;
pub(super) mod host_work;
pub(super) mod login_file;
pub(super) mod management_dhcp;
pub(super) mod memory;
pub(super) mod metrics_page;
pub(super) mod notifications;
mod registry;
pub(super) mod renewals;
pub(super) mod rules_reload;
mod stop;
pub(super) mod tls_reload;

pub(super) use registry::Tasks;
pub(super) use stop::Stop;
