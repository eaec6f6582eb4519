//! The one account of free hosts: which of them a tenant may take, in which order, and how many there are.
//!
//! # Invariant
//!
//! No allocation lowers the number of free hosts that are held for another tenant's reservation. Every search for a host,
//! the transaction that allocates it, and every count of capacity ask the same [`ledger`].
//!
//! # The failure that it prevents
//!
//! A tenant that replaces a server has no host for a while. Another tenant must not take the last free one meanwhile,
//! and no report may offer a host for sale that an allocation would refuse.
//!
//! # Order of steps
//!
//! 1. An [`outlook::Outlook`] says what is taken for granted. Only a check assumes anything.
//! 2. `host_use` says what each host is good for.
//! 3. `ledger` shares the free hosts among the reservations.
//! 4. An [`offer::Offer`] answers for one host after the other, and `report` for all at once.

mod host_use;
mod ledger;
pub(super) mod offer;
pub(super) mod outlook;
mod report;
