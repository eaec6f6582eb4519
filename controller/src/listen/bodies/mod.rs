//! Bounds the memory that requests' bodies take, alone and together.
//!
//! ```text
//! room       what all bodies may take together, and each client's part of it
//! buffer     a body as it arrives
//! message    the message of a gRPC call, before tonic decodes it
//! lists      what a message's lists take once they are decoded
//! ```
//!
//! A body without room is refused, and never waits: unread, it would fill the window of its HTTP/2 connection, and hold
//! up the other calls on it.

mod buffer;
mod lists;
mod message;
mod room;

pub(crate) use buffer::Buffer;
pub(crate) use message::bounded;
pub(crate) use room::{Clientele, Room, RoomSlot, Rooms};

/// Limit for any body, in bytes. A service can have a lower one.
pub(crate) const MAX_BODY_BYTES: usize = 8 << 20;

/// A body of up to this size is neither counted nor examined: the headers of a call may be as large.
pub(crate) const FREE_BYTES: usize = 16 << 10;
