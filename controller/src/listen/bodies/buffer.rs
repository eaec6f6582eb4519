//! Collects a body. It takes room as its bytes arrive, so that a client which only announces a length holds none.

use tonic::Status;

use super::{FREE_BYTES, MAX_BODY_BYTES, room::Room};

/// The bytes of a body so far.
pub(crate) struct Buffer<'a> {
    room: &'a Room,
    bytes: Vec<u8>,
    counted: usize,
}

impl<'a> Buffer<'a> {
    pub(crate) fn new(room: &'a Room) -> Self {
        Self { room, bytes: Vec::new(), counted: 0 }
    }

    /// Appends a chunk, unless there is no room. `announced` is the length of the whole body.
    pub(crate) fn push(&mut self, chunk: &[u8], announced: Option<usize>) -> Result<(), Status> {
        let needed = self.bytes.len() + chunk.len();
        self.room.check_length(announced.unwrap_or(needed))?;
        if needed > self.bytes.capacity() {
            let capacity = (2 * self.bytes.capacity()).min(announced.unwrap_or(MAX_BODY_BYTES)).max(needed);
            if capacity > FREE_BYTES {
                self.room.take(capacity - self.counted, announced.unwrap_or(needed))?;
                self.counted = capacity;
            }
            self.bytes.reserve_exact(capacity - self.bytes.len());
        }
        self.bytes.extend_from_slice(chunk);
        Ok(())
    }

    pub(crate) fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// The room stays taken.
    pub(crate) fn into_bytes(self) -> Vec<u8> {
        self.bytes
    }
}
