//! Finds the line in which a rule file names a release: `extends("0.6.0");` or `based_on("0.7.0");`.
//!
//! The line has to be found before any file can run, and an upgrade reads it in packs that do not load. So it is looked
//! for in the text, and counts only at the beginning of a line.

const EXTENDS: &str = "extends";
const BASED_ON: &str = "based_on";

/// Returns the release that a rule file extends with a line such as `extends("0.6.0");`.
#[must_use]
pub fn extended_release(text: &str) -> Option<&str> {
    extends_line(text).map(|(_, release)| release)
}

/// Returns the number of a rule file's `extends` line, counted from 1, and the release that it names.
#[must_use]
pub fn extends_line(text: &str) -> Option<(usize, &str)> {
    // Nearly all files lack the word, and searching for it is much quicker than following their comments.
    if !text.contains(EXTENDS) {
        return None;
    }
    lines(text).zip(1..).find_map(|(line, number)| Some((number, line.release_after(EXTENDS)?)))
}

/// Returns the releases that a rule file of a whole pack states with lines such as `based_on("0.7.0");`.
pub fn stated_releases(text: &str) -> impl Iterator<Item = &str> {
    lines(text).filter_map(|line| line.release_after(BASED_ON))
}

/// Returns a rule file whose `extends` or `based_on` line names `release`. Nothing else changes.
#[must_use]
pub fn with_release(text: &str, release: &str) -> String {
    let renamed = |line: Line<'_>| match line.release_after(EXTENDS).or_else(|| line.release_after(BASED_ON)) {
        Some(former) => line.text.replacen(&format!("\"{former}\""), &format!("\"{release}\""), 1),
        None => line.text.to_owned(),
    };
    lines(text).map(renamed).collect()
}

/// A line of a rule file, with its line break.
#[derive(Clone, Copy)]
struct Line<'a> {
    text: &'a str,
    begins_in_comment: bool,
}

impl<'a> Line<'a> {
    fn release_after(self, verb: &str) -> Option<&'a str> {
        if self.begins_in_comment {
            return None;
        }
        let after_verb = self.text.trim_start_matches('\u{feff}').trim_start().strip_prefix(verb)?;
        let arguments = after_verb.trim_start().strip_prefix('(')?;
        let (release, _) = arguments.trim_start().strip_prefix('"')?.split_once('"')?;
        Some(release)
    }
}

fn lines(text: &str) -> impl Iterator<Item = Line<'_>> {
    text.split_inclusive('\n').scan(0, |open_comments, text| {
        let line = Line { text, begins_in_comment: *open_comments > 0 };
        *open_comments = open_comments_after(text, *open_comments);
        Some(line)
    })
}

/// Returns how many block comments are open at the end of a line. In rhai, they can be nested.
fn open_comments_after(line: &str, mut open: usize) -> usize {
    let mut letters = line.chars().peekable();
    let mut quote = None;
    while let Some(letter) = letters.next() {
        match (letter, letters.peek()) {
            ('\\', _) if quote.is_some() => _ = letters.next(),
            _ if quote == Some(letter) => quote = None,
            _ if quote.is_some() => {}
            ('/', Some('*')) => {
                letters.next();
                open += 1;
            }
            ('*', Some('/')) if open > 0 => {
                letters.next();
                open -= 1;
            }
            ('/', Some('/')) if open == 0 => break,
            ('"' | '`' | '\'', _) if open == 0 => quote = Some(letter),
            _ => {}
        }
    }
    open
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_release_is_found_however_the_line_is_typed() {
        for text in [
            "extends(\"0.6.0\");",
            "\u{feff}extends(\"0.6.0\");\r\n",
            "// Ours.\n  extends ( \"0.6.0\" ) ; // x",
            "purpose(\"assigned\", \"Assigned/*\"); // Failed/*\nextends(\"0.6.0\");",
            "/* It's the former one:\nextends(\"0.5.0\");\n*/\nextends(\"0.6.0\");",
        ] {
            assert_eq!(extended_release(text), Some("0.6.0"), "{text:?}");
        }
        for text in [
            "// extends(\"0.6.0\");",
            "/* /* Nested. */\nextends(\"0.6.0\");\n*/",
            "fn extends(h) { true }",
            "extends(0.6);",
            "",
        ] {
            assert_eq!(extended_release(text), None, "{text:?}");
        }
    }

    #[test]
    fn a_line_in_a_comment_is_neither_read_nor_changed() {
        let file = |release: &str| format!("/*\r\nbased_on(\"0.5.0\");\r\n*/\r\nbased_on(\"{release}\");\r\n");
        assert_eq!(Vec::from_iter(stated_releases(&file("0.7.0"))), ["0.7.0"]);
        assert_eq!(with_release(&file("0.7.0"), "0.8.0"), file("0.8.0"));
    }
}
