//! What is known while the declarations of a pack are resolved.

use std::{
    collections::{BTreeMap, HashSet},
    sync::Arc,
};

use super::resolved::Step;
use crate::{
    ir::{diagnostic::Diagnostics, guard::Guard, health::Reports},
    lang::lower::{
        SizeBudget,
        names::{Functions, Names},
    },
};

/// State of the resolution.
pub(crate) struct Resolver<'a> {
    pub(super) names: Names,
    pub(super) functions: &'a Functions,
    pub(super) builtins: &'a HashSet<String>,
    pub(super) sources: &'a BTreeMap<Arc<str>, Arc<str>>,
    /// The text of each file from each of its lines on.
    pub(super) from_lines: BTreeMap<&'a str, Vec<&'a str>>,
    /// The reports, once they are built.
    pub(super) reports: Option<Arc<Reports>>,
    /// The site's steps, once they are resolved.
    pub(super) steps: Arc<[Step]>,
    /// The reasons and guards of the `withhold` lines, once they are resolved.
    pub(super) withholdings: Vec<(Arc<str>, Guard)>,
    pub(super) diagnostics: &'a mut Diagnostics,
    pub(super) budget: SizeBudget,
}
