//! Looks keys up in a rendered configuration.

use crate::lint::Node;

/// The names and values below a path.
pub(super) fn below<'a>(node: &'a Node, path: &[&str]) -> impl Iterator<Item = (&'a str, &'a Node)> + use<'a> {
    node.get(path.iter().copied()).into_iter().flat_map(Node::entries)
}

pub(super) fn value<'a>(node: &'a Node, path: &[&str]) -> Option<&'a str> {
    node.get(path.iter().copied())?.value()
}
