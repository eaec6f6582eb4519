//! Describes an attribute: its type, who sets it, and what a change of it means.

use std::collections::BTreeSet;

use serde_json::{Value as Json, json};

use crate::object::{items, text};

#[derive(Clone, Copy)]
pub(crate) enum Type {
    Text,
    Number,
    Bool,
    TextList,
    TextSet,
    TextMap,
    /// A map from names to objects with these attributes.
    ObjectMap(&'static [Attribute]),
    /// A list of nested blocks. OpenTofu refuses a misspelt name in a block, but drops it silently in an object.
    Blocks(&'static [Attribute]),
}

impl Type {
    pub(crate) fn empty(self) -> Json {
        match self {
            Self::Text => json!(""),
            Self::Number => json!(0),
            Self::Bool => json!(false),
            Self::TextList | Self::TextSet | Self::Blocks(_) => json!([]),
            Self::TextMap | Self::ObjectMap(_) => json!({}),
        }
    }
}

/// Who sets an attribute.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    Required,
    /// It is null if the configuration leaves it out.
    Optional,
    /// It has the empty value of its type if the configuration leaves it out.
    EmptyByDefault,
    /// It has the site's value if the configuration leaves it out.
    SiteDefault,
    /// It stays as it is if the configuration leaves it out, and is then empty on a new resource.
    KeptByDefault,
    /// The site sets it, and an update keeps it.
    Output,
    /// The site sets it, and any update can change it.
    Status,
}

pub(crate) struct Attribute {
    pub(crate) name: &'static str,
    pub(crate) value_type: Type,
    pub(crate) mode: Mode,
    pub(crate) description: &'static str,
    pub(crate) is_sensitive: bool,
    pub(crate) forces_replacement: bool,
    pub(crate) is_awaited: bool,
    pub(crate) is_shown_differently: bool,
    pub(crate) is_refreshed: bool,
    /// Returns true if two values mean the same.
    pub(crate) is_same: fn(&Json, &Json) -> bool,
}

impl Attribute {
    pub(crate) const fn new(name: &'static str, value_type: Type, mode: Mode, description: &'static str) -> Self {
        Self {
            name,
            value_type,
            mode,
            description,
            is_sensitive: false,
            forces_replacement: false,
            is_awaited: false,
            is_shown_differently: false,
            is_refreshed: true,
            is_same: Json::eq,
        }
    }

    /// Plans hide its value.
    pub(crate) const fn sensitive(self) -> Self {
        Self { is_sensitive: true, ..self }
    }

    /// A change replaces the resource.
    pub(crate) const fn replacing(self) -> Self {
        Self { forces_replacement: true, ..self }
    }

    /// An update that changes it waits until the resource works again.
    pub(crate) const fn awaited(self) -> Self {
        Self { is_awaited: true, ..self }
    }

    /// The site may show another value than was written, in a way that the provider cannot predict. So the attribute
    /// has drifted only if the site shows another value than it did after that write.
    pub(crate) const fn shown_differently(self) -> Self {
        Self { is_shown_differently: true, ..self }
    }

    /// It keeps what the site showed after the write that set it.
    pub(crate) const fn never_refreshed(self) -> Self {
        Self { is_refreshed: false, ..self }
    }

    pub(crate) const fn compared_by(self, is_same: fn(&Json, &Json) -> bool) -> Self {
        Self { is_same, ..self }
    }
}

/// Compares texts without the white space around them, such as a file's last line end.
pub(crate) fn same_trimmed(one: &Json, other: &Json) -> bool {
    text(one).trim() == text(other).trim()
}

pub(crate) fn same_in_any_case(one: &Json, other: &Json) -> bool {
    text(one).trim().eq_ignore_ascii_case(text(other).trim())
}

pub(crate) fn same_in_any_order(one: &Json, other: &Json) -> bool {
    members(one) == members(other)
}

/// Returns the texts of a list, without the white space around them.
pub(crate) fn members(list: &Json) -> BTreeSet<&str> {
    items(list).iter().map(|item| text(item).trim()).collect()
}
