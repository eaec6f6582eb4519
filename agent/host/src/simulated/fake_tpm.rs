//! A TPM that can only be cleared. Its frames follow part 3 of the TPM 2.0 library's specification.

use std::{
    collections::VecDeque,
    io::{self, Read, Write},
    ops::Range,
};

/// A command has its code in these bytes.
const CODE: Range<usize> = 6..10;
/// This is `TPM_CC_Clear`.
const CLEAR: [u8; 4] = [0, 0, 0x01, 0x26];
/// This is a success without parameters, and the answer of a password's session.
const SUCCESS: [u8; 19] = [0x80, 0x02, 0, 0, 0, 19, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0];
/// This is `TPM_RC_COMMAND_CODE`.
const UNKNOWN_COMMAND: [u8; 10] = [0x80, 0x01, 0, 0, 0, 10, 0, 0, 0x01, 0x43];

/// It takes one whole command in each write, as the kernel's device does.
#[derive(Debug, Default)]
pub(super) struct FakeTpm {
    response: VecDeque<u8>,
}

impl Write for FakeTpm {
    fn write(&mut self, command: &[u8]) -> io::Result<usize> {
        self.response = if command.get(CODE) == Some(&CLEAR) { SUCCESS.into() } else { UNKNOWN_COMMAND.into() };
        Ok(command.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Read for FakeTpm {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.response.read(buffer)
    }
}
