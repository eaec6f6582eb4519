//! The intermediate representation: a loaded pack, the snapshot of a host, and decisions, as plain data. Imports no
//! other module of the crate.

mod alike;
pub(crate) mod answer;
pub(crate) mod decision;
pub(crate) mod diagnostic;
pub(crate) mod duration;
pub(crate) mod expr;
pub(crate) mod guard;
pub(crate) mod harm;
pub(crate) mod health;
pub(crate) mod invariant;
pub(crate) mod limits;
pub(crate) mod line;
pub(crate) mod members;
pub(crate) mod operand;
pub(crate) mod operators;
pub(crate) mod pack;
pub(crate) mod purpose;
pub(crate) mod purposes;
pub(crate) mod read_set;
pub(crate) mod release_line;
pub(crate) mod signature;
pub(crate) mod site;
pub(crate) mod snapshot;
pub(crate) mod specialise;
pub(crate) mod state_path;
pub(crate) mod trace;
pub(crate) mod view;
