//! What is typed into a console, and what is recorded of it. Pure.

use super::plain_text::PlainText;

/// Keeps `ipmitool` from taking `~` at the beginning of a line as its escape character.
#[derive(Debug, Default)]
pub(super) struct Tildes {
    is_within_line: bool,
}

impl Tildes {
    pub(super) fn doubled(&mut self, typed: &[u8]) -> Vec<u8> {
        let mut sent = Vec::with_capacity(typed.len());
        for &byte in typed {
            sent.extend((byte == b'~' && !self.is_within_line).then_some(byte));
            sent.push(byte);
            self.is_within_line = !matches!(byte, b'\r' | b'\n');
        }
        sent
    }
}

/// Output on its way into a recording. Control sequences and characters can be split between reads.
#[derive(Debug, Default)]
pub(super) struct Unstored {
    plain: PlainText,
    bytes: Vec<u8>,
}

impl Unstored {
    /// More than a serial port carries between two writes.
    const MAX_BYTES: usize = 256 << 10;

    pub(super) fn add(&mut self, output: &[u8]) {
        for byte in output {
            self.plain.read(*byte, &mut self.bytes);
        }
        self.bytes.drain(..self.bytes.len().saturating_sub(Self::MAX_BYTES));
    }

    pub(super) fn take(&mut self) -> String {
        let unfinished = self.bytes.utf8_chunks().last().map_or(0, |last| last.invalid().len());
        let rest = self.bytes.split_off(self.bytes.len() - unfinished);
        let text = String::from_utf8_lossy(&std::mem::replace(&mut self.bytes, rest)).into_owned();
        text.replace(|letter: char| letter.is_control() && !matches!(letter, '\n' | '\t'), "")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tilde_is_doubled_only_where_a_line_begins() {
        let mut tildes = Tildes::default();
        let sent: Vec<_> = [&b"~.a~\r"[..], b"~", b"~."].iter().flat_map(|typed| tildes.doubled(typed)).collect();
        assert_eq!(sent, b"~~.a~\r~~~.");
    }

    #[test]
    fn a_recording_is_text_however_the_output_is_split() {
        let output = "\u{1b}[2J\u{1b}]0;title\u{7}Grüße\0\r\n\u{1b}[1;32mlogin:\u{1b}[0m ".as_bytes();
        for size in 1..=output.len() {
            let mut unstored = Unstored::default();
            let piece = |bytes| (unstored.add(bytes), unstored.take()).1;
            assert_eq!(output.chunks(size).map(piece).collect::<String>(), "Grüße\nlogin: ", "{size}");
        }
    }
}
