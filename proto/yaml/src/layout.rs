//! Repairs white space that has only one possible meaning, before the parser sees it. Values and line numbers stay.

/// Spaces that look like a plain one.
fn is_space(character: char) -> bool {
    matches!(character, ' ' | '\u{a0}' | '\u{2007}' | '\u{202f}')
}

/// The text with plain spaces in its indentation and after its keys.
pub(crate) fn repaired(text: &str) -> String {
    let mut result = String::with_capacity(text.len());
    // Column of the key whose block scalar (`|`, `>`) is open, and of the previous line's content.
    let (mut block, mut previous) = (None, 0);
    for line in text.split_inclusive('\n') {
        let indent = line.len() - line.trim_start_matches(' ').len();
        if line.trim_ascii().is_empty() || block.is_some_and(|column| indent > column) {
            result.push_str(line);
            continue;
        }
        let start = result.len();
        let mut rest = spaces(line, is_space, &mut result);
        if rest.starts_with([']', '}']) {
            // Most parsers take a closing bracket below its key, as in JSON. This one wants it further right.
            result.push_str(&" ".repeat(previous.min(128) + 1));
        }
        let is_gap = |character| is_space(character) || character == '\t';
        while let Some(item) = rest.strip_prefix('-').filter(|item| item.starts_with(is_gap)) {
            result.push('-');
            rest = spaces(item, is_gap, &mut result);
        }
        previous = result.len() - start;
        let after_key =
            rest.trim_start_matches(|letter: char| letter.is_ascii_alphanumeric() || "_-.<".contains(letter));
        let value = after_key.strip_prefix(':').filter(|value| value.starts_with(is_gap));
        if let Some(value) = value {
            result.push_str(&rest[..rest.len() - value.len()]);
            // After a plain space, a no-break space may be the first character of a password.
            let is_separated = value.starts_with(' ') && !value.trim().is_empty();
            rest = if is_separated { value } else { spaces(value, is_gap, &mut result) };
        }
        block = rest.trim_start().starts_with(['|', '>']).then_some(if value.is_some() { previous } else { indent });
        result.push_str(rest);
    }
    result
}

/// Writes a plain space for each leading space of a kind, and returns the rest.
fn spaces<'t>(text: &'t str, is_of_kind: impl Fn(char) -> bool, result: &mut String) -> &'t str {
    let rest = text.trim_start_matches(is_of_kind);
    result.extend(text[..text.len() - rest.len()].chars().map(|_| ' '));
    rest
}
