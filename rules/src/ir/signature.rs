//! Signatures of actions, as the pack declares them and as the controller has them. `lang` checks calls against the
//! former, and those against the latter.

use std::{borrow::Borrow, ops::Deref, sync::Arc};

/// Types of an action's arguments.
pub(crate) type Signature = Vec<(Arc<str>, ArgumentType)>;

/// Type of an argument of an action.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ArgumentType<Words = Vec<String>> {
    /// True or false.
    Bool,
    /// A whole number.
    Int,
    /// A text.
    Text,
    /// A list of texts.
    Texts,
    /// The id of a probe.
    Probe,
    /// A list of classifications.
    Classifications,
    /// The source of a health report.
    Source,
    /// One of these words.
    OneOf(Words),
}

impl ArgumentType {
    pub(crate) const NAMES: [&str; 7] = ["bool", "int", "text", "texts", "probe", "classifications", "source"];

    pub(crate) fn named(name: &str) -> Option<Self> {
        Some(match name {
            "bool" => Self::Bool,
            "int" => Self::Int,
            "text" => Self::Text,
            "texts" => Self::Texts,
            "probe" => Self::Probe,
            "classifications" => Self::Classifications,
            "source" => Self::Source,
            _ => return None,
        })
    }
}

impl<Words> ArgumentType<Words> {
    /// The values that it allows, in words.
    pub fn describe<Word: Borrow<str>>(&self) -> String
    where
        Words: Deref<Target = [Word]>,
    {
        match self {
            Self::Bool => "true or false".to_owned(),
            Self::Int => "a whole number".to_owned(),
            Self::Text => "a text".to_owned(),
            Self::Texts => "a list of texts".to_owned(),
            Self::Probe => "the id of a probe".to_owned(),
            Self::Classifications => "a list of classifications".to_owned(),
            Self::Source => "the source of a health report".to_owned(),
            Self::OneOf(words) => format!("one of {}", words.join(", ")),
        }
    }
}

/// What an action does to a tenant who runs on the host, the mildest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Impact {
    /// The tenant does not notice it.
    Harmless,
    /// The tenant's system or network stops for a while.
    Interrupts,
    /// The tenant loses data or the host, or it cannot be undone.
    Destroys,
}

impl Impact {
    /// As rules and the manual name it.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Harmless => "harmless",
            Self::Interrupts => "interrupts",
            Self::Destroys => "destroys",
        }
    }
}

/// An action that the controller can carry out.
#[derive(Debug, Clone, Copy)]
pub struct KnownAction {
    /// As rules name it.
    pub name: &'static str,
    /// The arguments that it uses; `None` if it passes on whichever the pack declares.
    pub arguments: Option<&'static [KnownArgument]>,
}

/// An argument that the controller uses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KnownArgument {
    /// As rules name it.
    pub name: &'static str,
    /// Which values rules may pass.
    pub kind: ArgumentType<&'static [&'static str]>,
    /// The action cannot be carried out without it.
    pub needed: bool,
}

impl KnownAction {
    /// Where a pack's declaration does not fit, each with a hint.
    pub(crate) fn mismatches(&self, declared: &Signature) -> Vec<(String, String)> {
        let Self { name: action, arguments: Some(known) } = self else { return Vec::new() };
        let unused = declared.iter().filter(|(name, _)| known.iter().all(|known| *known.name != **name));
        let unused = unused.map(|(name, _)| (format!("`{action}` has no argument `{name}`"), "remove it".to_owned()));
        let wrong = known.iter().filter(|known| match declared.iter().find(|(name, _)| **name == *known.name) {
            Some((_, kind)) => !known.accepts(kind),
            None => known.needed,
        });
        let wrong = wrong.map(|KnownArgument { name, kind, .. }| {
            let message = format!("`{action}` needs the argument `{name}` to be {}", kind.describe());
            (message, "declare it as the shipped actions.rhai does".to_owned())
        });
        unused.chain(wrong).collect()
    }
}

impl KnownArgument {
    /// A pack may allow fewer values than the controller does.
    fn accepts(&self, declared: &ArgumentType) -> bool {
        match (self.kind, declared) {
            (ArgumentType::OneOf(known), ArgumentType::OneOf(words)) => {
                words.iter().all(|word| known.contains(&word.as_str()))
            }
            (ArgumentType::Text, ArgumentType::OneOf(_)) => true,
            (known, declared) => known.describe() == declared.describe(),
        }
    }
}
