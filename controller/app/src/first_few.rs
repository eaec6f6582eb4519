//! Keeps a list of names in a message short. Pure.

use std::collections::BTreeSet;

/// Names at most `most` different things in alphabetical order, and counts the others. Returns `None` if there are none.
pub(crate) fn first_few(things: impl IntoIterator<Item = String>, most: usize) -> Option<String> {
    let things = BTreeSet::from_iter(things);
    let named = things.iter().take(most).cloned().reduce(|all, one| format!("{all}, {one}"))?;
    match things.len().saturating_sub(most) {
        0 => Some(named),
        others => Some(format!("{named} and {others} more")),
    }
}

#[cfg(test)]
mod tests {
    use super::first_few;

    #[test]
    fn each_thing_counts_once_and_those_past_the_limit_are_only_counted() {
        let of = |names: &[&str]| first_few(names.iter().map(|name| (*name).to_owned()), 2);
        assert_eq!(of(&[]), None);
        assert_eq!(of(&["b", "a", "b"]).unwrap(), "a, b");
        assert_eq!(of(&["d", "c", "b", "a"]).unwrap(), "a, b and 2 more");
    }
}
