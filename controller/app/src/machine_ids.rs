//! Machine ids that follow from hardware, as NICo derives them.

use data_encoding::BASE32_DNSSEC;
use proto::MachineId;
use sha2::{Digest as _, Sha256};
use types::MachineIdError;

/// The id with the letters of a kind and a source, and the hash of an identity.
pub(crate) fn hashed_id(kind: char, source: char, identity: &[u8]) -> Result<MachineId, MachineIdError> {
    format!("fm100{kind}{source}{}", BASE32_DNSSEC.encode(&Sha256::digest(identity))).parse()
}

/// The id of the host with this serial number, in any case.
///
/// # Errors
/// Never, unless the form of ids changes.
pub fn host_id(serial: &str) -> Result<MachineId, MachineIdError> {
    hashed_id('h', 's', format!("p{}-b-c", serial.trim().to_ascii_uppercase()).as_bytes())
}

/// The id of the BlueField with this serial number, in any case: the one that NICo's agent computes on it.
///
/// # Errors
/// As [`host_id`].
pub fn dpu_id(serial: &str) -> Result<MachineId, MachineIdError> {
    let others = "-bUnspecified Base Board Serial Number-cUnspecified Chassis Board Serial Number";
    hashed_id('d', 's', format!("p{}{others}", serial.trim().to_ascii_uppercase()).as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_follow_from_serials() {
        let nicos = "fm100dsbiu5ckus880v8407u0mkcensa39cule26im5gnpvmuufckacguc0";
        assert_eq!(dpu_id(" mt2242xz00nx ").unwrap().as_str(), nicos);
        assert_eq!(host_id("7xk2q41").unwrap().as_str(), "fm100hspeldranbtg14bj18l120grtgpvr0r6k182uj622vqbt2h43nbvsg");
    }
}
