//! The keys of `sitectl top`, from the bytes that terminals send for them.

use std::{
    io::{self, Read as _},
    time::Duration,
};

use tokio::{sync::mpsc, time::timeout};

const ESCAPE: u8 = 0x1b;

/// How long the rest of an escape sequence may take. After that, the Esc key itself was pressed.
const SEQUENCE_TIMEOUT: Duration = Duration::from_millis(100);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Key {
    Quit,
    Escape,
    Suspend,
    Open,
    Back,
    Move(Motion),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Motion {
    Up,
    Down,
    PageUp,
    PageDown,
    First,
    Last,
}

/// Standard input, read by a thread that ends with the process.
pub(super) struct Keyboard {
    input: mpsc::Receiver<Vec<u8>>,
    unread: Vec<u8>,
}

impl Keyboard {
    pub(super) fn start() -> io::Result<Self> {
        let (sender, input) = mpsc::channel(64);
        std::thread::Builder::new().name("keyboard".to_owned()).spawn(move || {
            let mut bytes = [0; 256];
            loop {
                match io::stdin().read(&mut bytes) {
                    Ok(count @ 1..) if sender.blocking_send(bytes[..count].to_vec()).is_ok() => {}
                    Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                    _ => break,
                }
            }
        })?;
        Ok(Self { input, unread: Vec::new() })
    }

    /// Whether more has been typed already.
    pub(super) fn has_more(&self) -> bool {
        !self.unread.is_empty() || !self.input.is_empty()
    }

    /// The next key that has a meaning; the end of the input is [`Key::Quit`]. Cancelling this loses none.
    pub(super) async fn next(&mut self) -> Key {
        loop {
            if let Some(length) = first_key_length(&self.unread) {
                let key = key_of(&self.unread[..length]);
                self.unread.drain(..length);
                match key {
                    Some(key) => return key,
                    None => continue,
                }
            }
            match timeout(SEQUENCE_TIMEOUT, self.input.recv()).await {
                Ok(Some(bytes)) => self.unread.extend(bytes),
                Ok(None) => return Key::Quit,
                Err(_) if std::mem::take(&mut self.unread) == [ESCAPE] => return Key::Escape,
                Err(_) => {}
            }
        }
    }
}

/// How many bytes the first key has; `None` if it is not complete.
fn first_key_length(bytes: &[u8]) -> Option<usize> {
    match bytes {
        [] | [ESCAPE] => None,
        [ESCAPE, b'[' | b'O', rest @ ..] => rest.iter().position(|byte| !(b' '..=b'?').contains(byte)).map(|at| at + 3),
        _ => Some(1),
    }
}

fn key_of(bytes: &[u8]) -> Option<Key> {
    Some(match bytes {
        b"q" | b"Q" | b"\x03" | b"\x1c" => Key::Quit,
        b"\x1b" => Key::Escape,
        b"\x1a" => Key::Suspend,
        b"\r" | b"\n" | b"l" | b"\x1b[C" | b"\x1bOC" => Key::Open,
        b"\x7f" | b"\x08" | b"h" | b"\x1b[D" | b"\x1bOD" => Key::Back,
        b"k" | b"\x1b[A" | b"\x1bOA" => Key::Move(Motion::Up),
        b"j" | b"\x1b[B" | b"\x1bOB" => Key::Move(Motion::Down),
        b"b" | b"\x1b[5~" => Key::Move(Motion::PageUp),
        b" " | b"\x1b[6~" => Key::Move(Motion::PageDown),
        b"g" | b"\x1b[H" | b"\x1bOH" | b"\x1b[1~" | b"\x1b[7~" => Key::Move(Motion::First),
        b"G" | b"\x1b[F" | b"\x1bOF" | b"\x1b[4~" | b"\x1b[8~" => Key::Move(Motion::Last),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn top_reads_split_sequences_and_skips_unknown_keys() {
        let (sender, input) = mpsc::channel(8);
        let mut keyboard = Keyboard { input, unread: Vec::new() };
        // F2 and Ctrl-Right end in letters that are keys by themselves.
        for bytes in ["j\x1b", "[", "A\x1bOQ\x1b[1;5Cé\x1b[6", "~\r\x1b"] {
            sender.send(bytes.into()).await.unwrap();
        }
        let moves = [Motion::Down, Motion::Up, Motion::PageDown].map(Key::Move);
        for expected in moves.into_iter().chain([Key::Open, Key::Escape]) {
            assert_eq!(keyboard.next().await, expected);
        }
        drop(sender);
        assert_eq!(keyboard.next().await, Key::Quit);
    }
}
