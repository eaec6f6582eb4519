//! Turns a terminal's output into lines of text. Pure.
//!
//! A serial line has noise, so any byte can look like the start of a control sequence. No sequence therefore lasts beyond
//! its line or [`MAX_SEQUENCE_BYTES`], and what an unfinished one has held back is text after all. A BIOS places its
//! lines with the cursor, so a move to another row ends a line, and one within a row separates words.

const ESCAPE: u8 = 0x1b;
const BELL: u8 = 0x07;
const MAX_SEQUENCE_BYTES: usize = 256;

/// The part of a control sequence that the next byte belongs to, in the terms of ECMA-48.
#[derive(Debug, Default, Clone, Copy)]
enum Within {
    #[default]
    Text,
    Escape,
    /// `ESC (` and the like take one more byte.
    Designation,
    ControlSequence,
    /// A window's title is such a string.
    ControlString,
    EscapeInString,
}

/// What has to come between the text so far and the next.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Gap {
    #[default]
    None,
    Space,
    Line,
}

/// Removes control sequences, which can be split between reads.
#[derive(Debug, Default)]
pub(super) struct PlainText {
    within: Within,
    /// The unfinished sequence has these bytes after its opening.
    held: Vec<u8>,
    gap: Gap,
    line_has_text: bool,
    /// Rows and columns count from 0.
    row: usize,
    column: usize,
}

impl PlainText {
    /// Reads one byte of output, and appends to `text` what has turned out to be text.
    pub(super) fn read(&mut self, byte: u8, text: &mut Vec<u8>) {
        if self.held.len() >= MAX_SEQUENCE_BYTES || matches!(byte, b'\r' | b'\n') {
            self.abandon_sequence(text);
        }
        match (self.within, byte) {
            (Within::Text, ESCAPE) => self.within = Within::Escape,
            (Within::Text, _) => self.write(byte, text),
            (Within::Escape, b'[') => self.within = Within::ControlSequence,
            (Within::Escape, b']' | b'P' | b'X' | b'^' | b'_') => self.within = Within::ControlString,
            (Within::Escape, b' '..=b'/') => self.within = Within::Designation,
            // These move the cursor by a row, or reset the screen.
            (Within::Escape, b'D' | b'E' | b'M' | b'c') => self.end_sequence(Gap::Line),
            (Within::Escape | Within::Designation, b'0'..=b'~')
            | (Within::ControlString, BELL)
            | (Within::EscapeInString, b'\\') => self.end_sequence(Gap::None),
            (Within::ControlSequence, b'@'..=b'~') => {
                let gap = self.move_cursor(byte);
                self.end_sequence(gap);
            }
            (Within::ControlString, ESCAPE) => self.within = Within::EscapeInString,
            (Within::ControlSequence, b' '..=b'?') | (Within::ControlString, _) => self.held.push(byte),
            (Within::EscapeInString, _) => {
                self.abandon_sequence(text);
                self.within = Within::Escape;
                self.read(byte, text);
            }
            (Within::Escape | Within::Designation | Within::ControlSequence, _) => {
                self.abandon_sequence(text);
                self.read(byte, text);
            }
        }
    }

    fn end_sequence(&mut self, gap: Gap) {
        self.within = Within::Text;
        self.held.clear();
        self.gap = self.gap.max(gap);
    }

    fn abandon_sequence(&mut self, text: &mut Vec<u8>) {
        self.within = Within::Text;
        for byte in std::mem::take(&mut self.held) {
            self.write(byte, text);
        }
    }

    /// Follows the control sequence that ends with `function`, and returns the gap that it leaves.
    fn move_cursor(&mut self, function: u8) -> Gap {
        match function {
            b'H' | b'f' => self.place_cursor(self.coordinate(0), self.coordinate(1)),
            b'G' => self.place_cursor(self.row, self.coordinate(0)),
            b'd' => self.place_cursor(self.coordinate(0), self.column),
            // These go up or down.
            b'A' | b'B' | b'E' | b'F' => Gap::Line,
            // This goes to the right.
            b'C' => Gap::Space,
            // This clears the screen.
            b'J' if self.held == b"2" => Gap::Line,
            _ => Gap::None,
        }
    }

    /// Returns a parameter of the sequence as a row or column. Terminals count those from 1.
    fn coordinate(&self, index: usize) -> usize {
        let parameters = String::from_utf8_lossy(&self.held);
        let given = parameters.split(';').nth(index).and_then(|digits| digits.parse::<usize>().ok());
        given.unwrap_or(1).saturating_sub(1)
    }

    fn place_cursor(&mut self, row: usize, column: usize) -> Gap {
        let gap = if row != self.row || column < self.column {
            Gap::Line
        } else if column > self.column {
            Gap::Space
        } else {
            Gap::None
        };
        self.row = row;
        self.column = column;
        gap
    }

    fn write(&mut self, byte: u8, text: &mut Vec<u8>) {
        if byte == b'\n' {
            text.push(byte);
            self.line_has_text = false;
            self.row = self.row.saturating_add(1);
            self.column = 0;
        } else if byte == b'\r' {
            self.gap = Gap::Line;
            self.column = 0;
        } else if byte == b'\t' || !byte.is_ascii_control() {
            match std::mem::take(&mut self.gap) {
                Gap::Line if self.line_has_text => text.push(b'\n'),
                Gap::Space if self.line_has_text => text.push(b' '),
                _ => {}
            }
            text.push(byte);
            self.line_has_text = true;
            let continues_character = matches!(byte, 0x80..=0xbf);
            if !continues_character {
                self.column = self.column.saturating_add(1);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plain(output: &[u8]) -> String {
        let mut reader = PlainText::default();
        let mut text = Vec::new();
        for byte in output {
            reader.read(*byte, &mut text);
        }
        String::from_utf8_lossy(&text).into_owned()
    }

    #[test]
    fn no_noise_costs_the_next_line() {
        for first in 0..=u8::MAX {
            for second in 0..=u8::MAX {
                let text = plain(&[&[ESCAPE, first, second][..], b"\r\npanic\r\n"].concat());
                assert!(text.ends_with("\npanic\n"), "{first} {second}: {text:?}");
            }
        }
    }

    #[test]
    fn a_string_without_its_end_is_text() {
        assert_eq!(plain(b"\x1b]Kernel panic\r\n"), "Kernel panic\n");
        assert_eq!(plain(b"\x1bPKernel \x1b[1mpanic"), "Kernel panic");
        let dots = ".".repeat(300);
        assert_eq!(plain(format!("\x1b_{dots}").as_bytes()), dots);
        assert_eq!(plain(b"\x1b]0;title\x1b\\\x1b(Blogin:"), "login:");
    }

    #[test]
    fn text_that_is_placed_with_the_cursor_stays_apart() {
        assert_eq!(plain(b"\x1b[2J\x1b[01;01HF2\x1b[01;10HSetup\x1b[02;01HF12\x1b[5CPXE"), "F2 Setup\nF12 PXE");
        assert_eq!(plain(b"\x1b[3;1HO\x1b[3;2HK\r\n\x1b[4;1Hnext"), "OK\nnext");
        assert_eq!(plain(b"10%\r20%\r\r\ndone\n\rend"), "10%\n20%\ndone\nend");
    }
}
