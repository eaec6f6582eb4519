//! Cuts text from outside, so that a message or a record that quotes it stays small.

/// How many characters of a refused value a message quotes.
const EXCERPT_CHARS: usize = 80;

/// Returns the first `count` characters of `text`, or all of a shorter text. Nothing marks the cut.
#[must_use]
pub fn first_chars(text: &str, count: usize) -> String {
    text.chars().take(count).collect()
}

/// Returns as much of a refused value as a message quotes. Control characters are not escaped.
#[must_use]
pub fn excerpt(text: &str) -> String {
    first_chars(text, EXCERPT_CHARS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_cut_by_characters_and_not_by_bytes() {
        assert_eq!([0, 3, 5, 9].map(|count| first_chars("Größe", count)), ["", "Grö", "Größe", "Größe"]);
        assert_eq!(excerpt(&"é".repeat(81)), "é".repeat(80));
    }
}
