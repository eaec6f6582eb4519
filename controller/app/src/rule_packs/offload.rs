//! Loads, tests and tries a pack on a thread of its own, within a time limit. For this module.
//!
//! Advice gives way to all other work. What an activation needs does not, because the pack may be an urgent correction.

use std::{sync::Arc, thread, time::Duration};

use rules::{LoadOptions, RuleSet};
use store::PackFile;
use tokio::{sync::oneshot, time::timeout};

use super::{
    baseline::Baseline,
    consequences::{consequences_in_words, site_changes_in_words},
    draw::draw_faults,
    files::{compile, failing_tests},
    proofs::{Proofs, compare_packs},
};

/// Time limit for most work. The thread may continue, but ends because the size of packs is limited.
pub(super) const TIMEOUT: Duration = Duration::from_secs(60);
/// Time limit for the steps that an activation cannot do without. A busy machine must not make a good pack look faulty.
pub(super) const ACTIVATION_TIMEOUT: Duration = Duration::from_secs(300);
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

/// Runs long work at low priority.
pub(super) async fn offload<T: Send + 'static>(
    doing: &str,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, String> {
    offload_for(TIMEOUT, doing, giving_way(work)).await
}

/// Makes work lower the priority of its thread for good.
fn giving_way<T>(work: impl FnOnce() -> T) -> impl FnOnce() -> T {
    move || {
        // Elsewhere it would apply to the whole process. Without it, calls are only slower.
        #[cfg(target_os = "linux")]
        let _ = rustix::process::nice(NICE);
        work()
    }
}

/// Runs long work on a separate thread, so that neither the runtime nor a shutdown waits for it. `doing` names it in
/// errors.
pub(super) async fn offload_for<T: Send + 'static>(
    limit: Duration,
    doing: &str,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, String> {
    let (answer, answered) = oneshot::channel();
    let started = thread::Builder::new().name("rule-pack".to_owned()).spawn(move || {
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
    let compare = move || {
        let of_site = site_changes_in_words(&active, &new).filter(|lines| !lines.is_empty());
        of_site.unwrap_or_else(|| consequences_in_words(&active, &new, &compare_packs(&active, &new)))
    };
    let told = offload_for(COMPARISON_TIMEOUT, "comparing the packs", giving_way(compare)).await;
    told.unwrap_or_else(|why| vec![format!("{why}: run `sitectl rules diff DIR`")])
}

/// Proves a pack with the site's times and limits, compared with `active`. Without that, no violation counts as new.
pub(super) async fn prove(
    rules: &Arc<RuleSet>,
    active: Option<Arc<RuleSet>>,
    exempt_rules: &[String],
    limit: Duration,
) -> Result<Proofs, RejectedPack> {
    let rules = Arc::clone(rules);
    let exempt_rules = exempt_rules.to_vec();
    examine_apart(limit, move || {
        let baseline = active.as_deref().map_or(Baseline::Itself, Baseline::Pack);
        let proofs = Proofs::against(&rules, baseline, &exempt_rules);
        proofs.check(&rules).map_err(|violated| RejectedPack {
            why: format!(
                "the pack violates {} of its invariants and the interlocks' conditions",
                violated.diagnostics.len()
            ),
            faults: draw_faults(&violated, false),
        })?;
        Ok(proofs)
    })
    .await
}

/// Loads a pack, and runs its own tests.
pub(super) async fn examine(files: &[PackFile], options: &LoadOptions) -> Result<RuleSet, RejectedPack> {
    let files = files.to_vec();
    let options = options.clone();
    examine_apart(ACTIVATION_TIMEOUT, move || {
        let rules = compile(&files, &options).map_err(|faults| {
            let why = format!("the pack has {} fault{}", faults.len(), if faults.len() == 1 { "" } else { "s" });
            RejectedPack { why, faults }
        })?;
        let failing = failing_tests(&files, &rules, &options);
        if failing.is_empty() {
            return Ok(rules);
        }
        Err(RejectedPack { why: format!("{} of the pack's own tests fail", failing.len()), faults: failing })
    })
    .await
}

async fn examine_apart<T: Send + 'static>(
    limit: Duration,
    work: impl FnOnce() -> Result<T, RejectedPack> + Send + 'static,
) -> Result<T, RejectedPack> {
    let examined = offload_for(limit, "loading and testing the pack", work).await;
    examined.unwrap_or_else(|why| Err(RejectedPack { why, faults: Vec::new() }))
}
