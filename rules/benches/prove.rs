//! The time to decide the shipped pack's invariants.
#![allow(clippy::unwrap_used, reason = "a bench")]

#[path = "../tests/proofs/shipped.rs"]
mod shipped;

use divan::Bencher;
use rules::Verdict;

fn main() {
    divan::main();
}

#[divan::bench(sample_count = 3)]
fn prove(bencher: Bencher<'_, '_>) {
    let rules = shipped::load(&shipped::files()).unwrap();
    bencher.bench_local(|| assert!(rules.prove(shipped::impact).iter().all(|proof| proof.verdict == Verdict::Proved)));
}
