//! Proves that a change on trial leaves the DPU connected: the same uplinks are up and the controller responds.

use std::{collections::BTreeSet, time::Duration};

use types::steady_now;

use crate::{Settings, controller::Site, hbn::pause, health::established_uplinks};

/// Uplinks whose session is up before a change, and must be up after it.
pub(crate) async fn uplinks_up(settings: &Settings) -> BTreeSet<String> {
    if settings.hbn.confirm.is_zero() {
        return BTreeSet::new();
    }
    established_uplinks(settings).await
}

/// Waits until the DPU has reached the site as before for a while: the same uplinks are up and the controller responds.
/// One good sample proves little, as NVUE reports a change as applied before HBN has programmed it.
///
/// # Errors
/// What was missing last, when `time` has passed.
pub(crate) async fn prove(
    site: &mut Site,
    settings: &Settings,
    before: &BTreeSet<String>,
    time: Duration,
) -> Result<(), String> {
    const PAUSE: Duration = Duration::from_millis(500);
    let steady = settings.hbn.steady.min(settings.hbn.confirm / 4);
    let deadline = steady_now() + time;
    let mut good_since = None;
    loop {
        let sample = sample(site, settings, before).await;
        let now = steady_now();
        match sample {
            Ok(()) if now.saturating_duration_since(*good_since.get_or_insert(now)) >= steady => return Ok(()),
            Ok(()) => pause(steady / 5).await,
            // There is no time left for enough good samples.
            Err(why) if now + steady >= deadline => return Err(why),
            Err(_) => {
                good_since = None;
                pause(PAUSE.min(deadline.saturating_duration_since(now + steady))).await;
            }
        }
    }
}

async fn sample(site: &mut Site, settings: &Settings, before: &BTreeSet<String>) -> Result<(), String> {
    let up = if before.is_empty() { BTreeSet::new() } else { established_uplinks(settings).await };
    let missing: Vec<&str> = before.difference(&up).map(String::as_str).collect();
    if !missing.is_empty() {
        return Err(format!("no BGP session on {}", missing.join(", ")));
    }
    site.responds().await.map_err(|why| format!("the controller does not answer: {why}"))
}
