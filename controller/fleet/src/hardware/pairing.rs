//! Finds out which of a host's parts are gone, although names and addresses can change with its firmware. Pure.

/// Tells whether the second part can stand for the first.
pub(super) type Likeness<T> = fn(&T, &T) -> bool;

/// Returns the expected parts for which no found one stands. Each found part stands for at most one. The strictest
/// likeness comes first, so that a part that has stayed is not taken for its lost neighbour.
pub(super) fn unpaired<T>(mut expected: Vec<T>, mut found: Vec<T>, likenesses: &[Likeness<T>]) -> Vec<T> {
    for is_like in likenesses {
        let mut left = Vec::new();
        for part in expected {
            if let Some(index) = found.iter().position(|other| is_like(&part, other)) {
                found.remove(index);
            } else {
                left.push(part);
            }
        }
        expected = left;
    }
    expected
}
