//! The time to decide the shipped pack's invariants, and those of a pack with ten times its states.
#![allow(clippy::unwrap_used, reason = "a bench")]

#[path = "../tests/proofs/shipped.rs"]
mod shipped;

use divan::Bencher;
use rules::Verdict;

fn main() {
    divan::main();
}

/// The shipped pack, and further ways from `Ready` back to it whose states are like its own.
fn grown(times: usize) -> shipped::Files {
    let mut files = shipped::files();
    let states = shipped::load(&files).unwrap().graph().states.len();
    for way in 1..times {
        let mut text = format!(
            "any_state(\"way{way}\").within(\"Ready\").go(\"Way{way}/S0\").when(|h| \"way={way}\" in h.host.labels && !h.instance.present);\n"
        );
        for step in 0..states {
            let next = if step + 1 == states { "Ready".to_owned() } else { format!("Way{way}/S{}", step + 1) };
            text += &format!(
                "state(\"Way{way}/S{step}\").sla(minutes(30))
                    .go(\"{next}\").when(|h| h.bmc.lockdown == \"enabled\" && h.dpus.all(|d| d.observed_network_version == d.desired_network_version))
                    .wait(\"Restarting\").does(\"redfish.force_restart\").when(|h| h.now - h.state.since > minutes({step}))
                    .wait(\"Waiting\");\n"
            );
        }
        files.push((format!("way{way}.rhai"), text));
    }
    files
}

#[divan::bench(args = [1, 10], sample_count = 3)]
fn prove(bencher: Bencher<'_, '_>, times: usize) {
    let rules = shipped::load(&grown(times)).unwrap();
    bencher.bench_local(|| assert!(rules.prove(shipped::impact).iter().all(|proof| proof.verdict == Verdict::Proved)));
}
