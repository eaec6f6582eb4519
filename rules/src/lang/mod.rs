//! The rule language: turns script files into a checked [`crate::ir::pack::Pack`]. Imports only `ir`.

pub(crate) mod any_state;
mod causes;
pub(crate) mod check;
pub(crate) mod declare;
pub(crate) mod files;
pub(crate) mod format;
mod layer;
pub(crate) mod load;
pub(crate) mod lower;
pub(crate) mod options;
pub(crate) mod resolve;
pub(crate) mod sandbox;
