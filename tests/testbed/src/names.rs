//! Ids of simulated machines, the same in all tests and the demo.

use proto::MachineId;

/// Machine id of a host.
///
/// # Panics
/// If the number has more digits than an id.
#[must_use]
pub fn host_id(host: usize) -> MachineId {
    id('h', host)
}

/// Machine id of a host's DPU, counted from 0, of which there are at most ten.
///
/// # Panics
/// If the number has more digits than an id.
#[must_use]
pub fn dpu_id(host: usize, place: usize) -> MachineId {
    id('d', host * 10 + place)
}

#[allow(clippy::expect_used, reason = "52 digits hold every number")]
fn id(kind: char, number: usize) -> MachineId {
    format!("fm100{kind}s{number:0>52}").parse().expect("a machine id")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn ids_have_the_form_of_machine_ids_and_differ() {
        let hosts = [1, 2, 11].map(host_id);
        let dpus = [(1, 0), (1, 1), (2, 0), (11, 0)].map(|(host, place)| dpu_id(host, place));
        assert!(hosts.iter().all(|id| id.as_str().starts_with("fm100hs")));
        assert!(dpus.iter().all(|id| id.as_str().starts_with("fm100ds")));
        assert_eq!(hosts.iter().chain(&dpus).collect::<BTreeSet<_>>().len(), 7);
    }
}
