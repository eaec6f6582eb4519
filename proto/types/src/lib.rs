//! Basic types that the rules, the controller, the agent and the wire protocol share.
//!
//! Every crate may depend on this one, which depends on none of them. Texts are parsed here, once, into types that
//! cannot hold invalid values.

mod backoff;
mod clock;
mod config_version;
pub mod dpf;
mod excerpt;
mod health;
pub mod infiniband;
pub mod installer;
mod machine_id;
pub mod measured_boot;
mod nearest;
mod nesting;
mod printable;
mod regular_file;
mod sku;
mod text;
mod timestamp;
pub mod validation;
mod value;

pub use backoff::doubled_pause;
#[cfg(feature = "simulated-clock")]
pub use clock::simulate;
pub use clock::{steady_now, system_now};
pub use config_version::{ConfigVersion, ConfigVersionError};
pub use excerpt::{excerpt, first_chars};
pub use health::{HealthAlert, HealthReport, HealthSuccess};
pub use machine_id::{MachineId, MachineIdError, MachineKind};
pub use nearest::{did_you_mean, nearest};
pub use nesting::{MAX_LEVELS, nesting};
pub use printable::{one_line, printable};
pub use regular_file::{open_file, read_file, read_text, read_within};
pub use sku::{BillOfMaterials, Components, Sku};
pub use text::{TextError, decode_text, plain_spaces, read_document, read_pem, read_secret, typographic_hint};
pub use timestamp::Timestamp;
pub use value::{Address, HostName, MacAddress, PortList, Prefix, Seconds, TimeSpan, Truth, ValueError};
