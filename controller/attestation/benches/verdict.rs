//! The controller's CPU time for one boot: the challenge with the check of the certificate, and the verdict.

use attestation::{Challenged, challenge, expected, judge, read_cas, sha256};

#[path = "../src/tests/recorded.rs"]
mod recorded;

fn main() {
    divan::main();
}

#[divan::bench]
fn challenge_and_verdict(bencher: divan::Bencher<'_, '_>) {
    let boot = recorded::Boot::named("clean");
    bencher.bench(|| assert!(judge(&boot.challenged(), &boot.expected, &boot.quote).is_ok()));
}
