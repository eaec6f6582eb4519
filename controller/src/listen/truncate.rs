//! Truncates text that clients have sent, so that they cannot decide the size of an error or a page.

/// The first `head` and the last `tail` characters, with an ellipsis for any between them.
pub(crate) fn truncate(text: &str, head: usize, tail: usize) -> String {
    let head_end = text.char_indices().nth(head).map_or(text.len(), |(index, _)| index);
    let tail_start = text.char_indices().rev().take(tail).last().map_or(text.len(), |(index, _)| index);
    if tail_start <= head_end { text.to_owned() } else { format!("{}…{}", &text[..head_end], &text[tail_start..]) }
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_what_exceeds_head_and_tail_is_left_out() {
        for (text, head, tail, expected) in [
            ("äöü", 3, 0, "äöü"),
            ("äöü", 2, 0, "äö…"),
            ("äöü", 2, 1, "äöü"),
            ("äöü", 1, 1, "ä…ü"),
            ("äöü", 9, 9, "äöü"),
            ("", 0, 0, ""),
        ] {
            assert_eq!(super::truncate(text, head, tail), expected);
        }
    }
}
