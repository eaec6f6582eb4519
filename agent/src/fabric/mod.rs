//! `fabric-agent`: gives an InfiniBand fabric the partitions that the controller wants, and reports what it reads.
//!
//! ```text
//! stepped                   only for simulations: single passes
//! keeper                    one pass after the other
//! opensm, ufm, simulated    the subnet managers
//! partitions_file           renders OpenSM's file, and proves it
//! hangup                    which processes may be signalled
//! ledger                    what was read of each port, and which is next
//! link                      what the controller can be asked
//! manager                   what a subnet manager can do
//! wanted                    what the controller wants
//! settings                  the configuration file
//! limits                    the MTU and the rate of partitions
//! ```

mod hangup;
mod keeper;
mod ledger;
mod limits;
mod link;
mod manager;
mod opensm;
mod partitions_file;
mod settings;
#[cfg(feature = "simulated")]
mod simulated;
#[cfg(feature = "simulated")]
mod stepped;
mod ufm;
mod ufm_systems;
mod wanted;

use anyhow::Context as _;

use self::{keeper::Keeper, opensm::OpenSm, ufm::Ufm};
use crate::{controller::FabricLink, state::StateDirLock};

pub use settings::FabricSettings;
#[cfg(feature = "simulated")]
pub use stepped::SteppedAgent;

fn link_of(settings: &FabricSettings) -> FabricLink {
    let FabricSettings { controller, tls, rpc, period, .. } = settings.clone();
    FabricLink::new(controller, tls, rpc, period.poll)
}

/// Runs passes until `stop` is ready. `alive` is called after each.
///
/// # Errors
/// If it cannot start. Faults of the fabric are reported to the controller.
pub async fn run(settings: FabricSettings, alive: impl Fn(), stop: impl Future<Output = ()>) -> anyhow::Result<()> {
    settings.log.start()?;
    let state_dir = settings.state_dir.display();
    let lock = StateDirLock::take(&settings.state_dir)
        .with_context(|| format!("cannot use the state directory {state_dir}"))?;
    let _lock = lock.with_context(|| format!("another fabric-agent runs with the state directory {state_dir}"))?;
    tracing::info!("fabric-agent {} for {}", env!("CARGO_PKG_VERSION"), settings.controller.join(", "));
    match &settings.ufm {
        Some(ufm) => {
            Keeper::new(settings.period, Ufm::new(ufm.clone(), settings.partitions))
                .run(link_of(&settings), alive, stop)
                .await
        }
        None => {
            let opensm =
                OpenSm::open(settings.opensm.clone().unwrap_or_default(), settings.partitions, &settings.state_dir)?;
            Keeper::new(settings.period, opensm).run(link_of(&settings), alive, stop).await;
        }
    }
    Ok(())
}

/// Runs the agent on a fabric in memory, which has every port that the controller at this URL lists. A port is down while
/// the directory `down` has a file with its GUID as the name.
///
/// # Errors
/// If the URL is invalid.
#[cfg(feature = "simulated")]
pub async fn simulate(
    controller: &str,
    down: std::path::PathBuf,
    stop: impl Future<Output = ()>,
) -> anyhow::Result<()> {
    let text = format!("controller = '{controller}'\nperiod = {{poll_secs = 0.1, survey_secs = 1}}\n[opensm]");
    let settings = FabricSettings::parse(&text).map_err(anyhow::Error::msg)?;
    Keeper::new(settings.period, simulated::Simulated::new(down)).run(link_of(&settings), || (), stop).await;
    Ok(())
}
