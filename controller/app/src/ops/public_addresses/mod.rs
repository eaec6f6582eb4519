//! Tenants take public addresses, attach them to servers, and give them back.
//!
//! # Invariant
//!
//! No DPU routes an address for one tenant while another tenant has it, or to a port without a security group.
//!
//! # The failure that it prevents
//!
//! A DPU that is cut off from the controller goes on announcing an address. Its host would get the next owner's traffic.
//!
//! # Order of steps
//!
//! 1. `ownership` gives out an address that no other tenant's DPU may route.
//! 2. `attachment` checks the server, and changes both instances in one transaction. The new DPU does not wait for the
//!    former one, because an address is most often moved away from a dead server.
//! 3. The store notes a former route, which only the DPU's own report ends, or an operator after the DPU is forgotten.
//! 4. `view` shows the address as pending until then.
//! 5. After a restore, `recovery` gives tenants the addresses back that their DPUs report.
//!
//! Each change has a transaction of its own, so the cache has all that came before it.

mod attachment;
mod lookup;
mod ownership;
mod recovery;
mod view;
