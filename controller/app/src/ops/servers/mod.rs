//! Servers: instances that a tenant asks for by name and type, several at once, without knowing of hosts.
//!
//! # Invariant
//!
//! A server is an ordinary instance, and has no record of its own. It is allocated, changed and released by the
//! operations on instances, with all their checks.
//!
//! # The failure that it prevents
//!
//! A second way to allocate a host could miss a check of the first, such as the quota or the owner of a VPC. A second
//! record could disagree with the instance after a crash.
//!
//! # Order of steps
//!
//! 1. `request` turns the names in a request into an instance's config, with `system` for the image and the keys.
//!    `order` adds what the hosts must be like.
//! 2. `existing` finds what a repeated or growing request has already, and `neighbours` where the others must be.
//!    `room` chooses the rack of a new placement group, `placement` proposes hosts, and `create` allocates them.
//!    `labels` marks each instance with its request.
//!    `check` runs all that for a client that only asks.
//! 3. `find` resolves the id or name in a later request, for `change`, `power`, `restart` and `list`. `unchanged` checks
//!    the fields that an update may only repeat.
//! 4. `view` shows an instance as a server, and `errors` gives an instance's refusal the field names of a server.

mod change;
mod check;
mod create;
mod errors;
mod existing;
pub(super) mod find;
mod labels;
mod list;
mod neighbours;
mod order;
mod placement;
mod power;
pub(super) mod request;
mod restart;
mod room;
mod system;
mod unchanged;
mod view;
