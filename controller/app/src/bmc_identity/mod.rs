//! Whether the BMC at a machine's address is that machine's. A BMC whose address or TLS key has changed is in doubt
//! until it shows the same serial number, or else a same MAC address.
//!
//! Only [`login`] says whether a BMC is trusted. Code that reads or changes a BMC gets the address and the password from
//! it, and so cannot go on in spite of a doubt.
//!
//! ```text
//! marks      serial numbers and MAC addresses, and when two sets of them are one machine's
//! notes      the two findings: the machine as it is known, and the last reading of a BMC in doubt
//! standing   from a record to a doubt, and to whether a BMC has to be read. Pure
//! changes    notes a new address or key, and an operator's word
//! moves      what protects the password of a BMC that gets another address
//! reading    reads BMCs, and stores what they show
//! ```

mod changes;
mod marks;
mod moves;
mod notes;
mod reading;
mod standing;

pub(crate) use changes::{accept, consent_to_move, note_description, note_new_key};
pub(crate) use moves::{GivenPasswords, carry_keys, move_warnings, withhold_passwords};
pub(crate) use notes::{DOUBT, IDENTITY};
pub(crate) use reading::{verify, with_verifications};
pub(crate) use standing::{Doubt, in_doubt, is_due, is_known_by, login};
