//! Bounds the memory that the bodies of requests and responses take, alone and together.
//!
//! ```text
//! room       what all bodies may take together, and each client's part of it
//! buffer     a body as it arrives
//! message    the message of a gRPC call, before tonic decodes it
//! lists      what a message's lists take once they are decoded
//! unread     responses that their client has not read yet
//! ```
//!
//! A body without room is refused, and never waits: unread, it would fill the window of its HTTP/2 connection, and hold
//! up the other calls on it.

mod buffer;
mod lists;
mod message;
mod room;
mod unread;

pub(crate) use buffer::Buffer;
pub(crate) use message::{HEADER_BYTES, bounded};
pub(crate) use room::{Clientele, Room, RoomSlot, Rooms};
pub(crate) use unread::{Outbox, Unread};

/// Limit for any body, in bytes. A service can have a lower one.
pub(crate) const MAX_BODY_BYTES: usize = 8 << 20;

/// A tenant's body may have this many bytes. Its largest valid one, a security group in JSON, has about half as many.
pub(crate) const MAX_TENANT_BODY_BYTES: usize = 1 << 20;

/// A body of up to this size is neither counted nor examined: the headers of a call may be as large.
pub(crate) const FREE_BYTES: usize = 16 << 10;
