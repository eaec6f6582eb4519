//! Cargo picks a dependency's features by the packages that a command names, and builds it again for each choice. Every
//! crate has this one as a development dependency, so `cargo test -p CRATE` gets the features of the whole workspace.
//! Shipped programs are built without it. `tests/tests/layers` names what its manifest lacks.
