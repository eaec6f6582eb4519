//! InfiniBand, as pure functions.
//!
//! ```text
//! standing   a host's ports against what its instance asks for
//! ports      what is stored of a host's ports
//! port       one port: what it is given, and what a reading makes of it
//! ```

mod port;
mod ports;
mod standing;

pub use port::{Link, Membership, Port};
pub use ports::{FabricState, HostPorts};
pub use standing::{PortState, Standing};
