//! Parts of a host's record that its copies share until one changes them. Each look at a host begins with a copy.

use std::{
    fmt,
    ops::{Deref, DerefMut},
    sync::{Arc, OnceLock},
};

/// A value that is copied only when it is changed.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Shared<T>(Arc<Inner<T>>);

#[derive(Clone, Default)]
struct Inner<T> {
    value: T,
    is_valid: OnceLock<bool>,
}

impl<T> Shared<T> {
    /// Returns what `check` says of the value, and remembers that for all copies until the value changes. All callers
    /// must therefore pass the same check.
    pub fn is_valid(&self, check: impl FnOnce(&T) -> bool) -> bool {
        *self.0.is_valid.get_or_init(|| check(&self.0.value))
    }
}

impl<T: fmt::Debug> fmt::Debug for Shared<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Shared").field(&self.0.value).finish()
    }
}

impl<T: PartialEq> PartialEq for Inner<T> {
    fn eq(&self, other: &Self) -> bool {
        self.value == other.value
    }
}

impl<T: Eq> Eq for Inner<T> {}

impl<T> From<T> for Shared<T> {
    fn from(value: T) -> Self {
        Self(Arc::new(Inner { value, is_valid: OnceLock::new() }))
    }
}

impl<T> Deref for Shared<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0.value
    }
}

impl<T: Clone> DerefMut for Shared<T> {
    fn deref_mut(&mut self) -> &mut T {
        let inner = Arc::make_mut(&mut self.0);
        inner.is_valid = OnceLock::new();
        &mut inner.value
    }
}

impl<'a, T> IntoIterator for &'a Shared<Vec<T>> {
    type Item = &'a T;
    type IntoIter = std::slice::Iter<'a, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.value.iter()
    }
}

impl<T: Clone + IntoIterator> IntoIterator for Shared<T> {
    type Item = T::Item;
    type IntoIter = T::IntoIter;

    fn into_iter(self) -> Self::IntoIter {
        Arc::unwrap_or_clone(self.0).value.into_iter()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_checked_once_until_it_changes() {
        let is_even = |number: &u8| number.is_multiple_of(2);
        let mut first = Shared::from(2);
        assert!(first.is_valid(is_even));
        let copy = first.clone();
        *first += 1;
        assert!(!first.is_valid(is_even));
        assert!(copy.is_valid(|_| panic!("the copy is checked again")));
        *first += 1;
        assert!(first.is_valid(is_even));
    }
}
