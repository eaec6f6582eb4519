//! Cuts the text of a guard's closure out of its file.

/// For each line of a text, the text from there on.
pub(super) fn from_lines(text: &str) -> Vec<&str> {
    std::iter::successors(Some(text), |rest| Some(rest.split_once('\n')?.1)).collect()
}

/// The closure among the arguments, which can follow the name of a gate.
pub(super) fn closure(text: &str) -> &str {
    let named = text.strip_prefix('"').and_then(|rest| rest.split_once('"'));
    named.map_or(text, |(_, rest)| rest.trim_start_matches([',', ' ']))
}

/// The content of the first parentheses of a rhai text, without comments and with normalised white space.
pub(super) fn parenthesised(text: &str) -> String {
    let mut out = String::new();
    let mut depth = 0_usize;
    let mut quoted = false;
    let mut chars = text.chars().peekable();
    while let Some(c) = chars.next() {
        if quoted {
            out.push(c);
            match c {
                '\\' => out.extend(chars.next()),
                '"' => quoted = false,
                _ => {}
            }
            continue;
        }
        match c {
            '/' if chars.peek() == Some(&'/') => while chars.next_if(|c| *c != '\n').is_some() {},
            '(' => {
                depth += 1;
                if depth > 1 {
                    out.push(c);
                }
            }
            ')' if depth <= 1 => break,
            ')' => {
                depth -= 1;
                out.push(c);
            }
            _ if depth == 0 => {}
            '"' => {
                quoted = true;
                out.push(c);
            }
            c if c.is_whitespace() => {
                if !out.ends_with(' ') && !out.is_empty() {
                    out.push(' ');
                }
            }
            c => out.push(c),
        }
    }
    out.trim_end().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_found_whatever_they_end_with() {
        assert_eq!(from_lines("a\r\nb\nc"), ["a\r\nb\nc", "b\nc", "c"]);
    }

    #[test]
    fn the_text_of_a_guard_is_what_stands_in_its_parentheses() {
        let source = ".when(|h| h.dpus.all(|d| d.primary) // all\n      && h.state.path != \"a)\\\"b\")\n   .go(\"X\")";
        assert_eq!(closure("\"gate\", |h| h.note(\"a\") == \"b\""), "|h| h.note(\"a\") == \"b\"");
        assert_eq!(parenthesised(source), "|h| h.dpus.all(|d| d.primary) && h.state.path != \"a)\\\"b\"");
    }
}
