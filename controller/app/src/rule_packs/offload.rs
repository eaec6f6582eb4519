//! Loads, tests and tries a pack on a thread that gives way to calls, within a time limit. For this module.

use std::{sync::Arc, thread, time::Duration};

use rules::{Diagnostic, LoadOptions, RuleSet};
use store::PackFile;
use tokio::{sync::oneshot, time::timeout};

use super::{
    draw::draw_faults,
    files::{compile, failing_tests},
    proofs::{Proofs, compare_packs, consequences_in_words},
};

/// Time limit for reading a pack, and for loading and testing it. The thread may continue, but ends because the size of
/// packs is limited.
const TIMEOUT: Duration = Duration::from_secs(60);
/// A comparison is only advice, so it leaves the dry run time to answer.
const COMPARISON_TIMEOUT: Duration = Duration::from_secs(40);

/// With this, the thread gets a tenth of a core that others need.
#[cfg(target_os = "linux")]
const NICE: i32 = 10;

/// Why a submitted pack is refused, with its errors or failed tests.
pub(super) struct RejectedPack {
    pub(super) why: String,
    pub(super) faults: Vec<String>,
}

/// Runs long work on a separate thread, so that neither the runtime nor a shutdown waits for it. `doing` names it in
/// errors.
pub(super) async fn offload<T: Send + 'static>(
    doing: &str,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, String> {
    offload_for(TIMEOUT, doing, work).await
}

async fn offload_for<T: Send + 'static>(
    limit: Duration,
    doing: &str,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, String> {
    let (answer, answered) = oneshot::channel();
    let started = thread::Builder::new().name("rule-pack".to_owned()).spawn(move || {
        // Elsewhere it would apply to the whole process. Without it, calls are only slower.
        #[cfg(target_os = "linux")]
        let _ = rustix::process::nice(NICE);
        // The caller may be gone.
        let _ = answer.send(work());
    });
    started.map_err(|error| format!("{doing} could not be started: {error}"))?;
    match timeout(limit, answered).await {
        Ok(answer) => answer.map_err(|_| format!("{doing} failed unexpectedly")),
        Err(_) => Err(format!("{doing} did not end within {} s", limit.as_secs())),
    }
}

/// What a pack changes for any host, in words.
pub(super) async fn foresee(active: Arc<RuleSet>, new: Arc<RuleSet>) -> Vec<String> {
    let compare = move || consequences_in_words(&active, &new, &compare_packs(&active, &new));
    let told = offload_for(COMPARISON_TIMEOUT, "comparing the packs", compare).await;
    told.unwrap_or_else(|why| vec![format!("{why}: run `sitectl rules diff DIR`")])
}

/// Decides a pack's invariants with the site's times and limits. Returns the warnings.
pub(super) fn prove(rules: &RuleSet) -> Result<Vec<Diagnostic>, RejectedPack> {
    let proofs = Proofs::unless_shipped(rules);
    proofs.check(rules).map_err(|violated| RejectedPack {
        why: format!("the pack violates {} of its invariants", violated.diagnostics.len()),
        faults: draw_faults(&violated, false),
    })?;
    Ok(proofs.warnings())
}

/// Loads a pack, runs its own tests, and decides its invariants. Returns it with its warnings.
pub(super) async fn examine(
    files: &[PackFile],
    options: &LoadOptions,
) -> Result<(RuleSet, Vec<Diagnostic>), RejectedPack> {
    let (files, options) = (files.to_vec(), options.clone());
    let examined = offload("loading and testing the pack", move || {
        let rules = compile(&files, &options).map_err(|faults| {
            let why = format!("the pack has {} fault{}", faults.len(), if faults.len() == 1 { "" } else { "s" });
            RejectedPack { why, faults }
        })?;
        let failing = failing_tests(&files).unwrap_or_else(|faults| faults);
        if failing.is_empty() {
            return prove(&rules).map(|warnings| (rules, warnings));
        }
        Err(RejectedPack { why: format!("{} of the pack's own tests fail", failing.len()), faults: failing })
    });
    examined.await.unwrap_or_else(|why| Err(RejectedPack { why, faults: Vec::new() }))
}
