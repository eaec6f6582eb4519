//! The InfiniBand lab: the real controller and `fabric-agent` on Debian's OpenSM, whose fabric `ibsim` simulates.

mod bench;
mod cables;
mod play;
mod site;
mod subnet;
mod takeover;
mod ufm;

use anyhow::Result;

use crate::{netns, sandbox::Run};

/// What the lab does.
#[derive(clap::Args)]
pub(crate) struct Plan {
    /// Draws the sequence of steps
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// How often each kind of step comes
    #[arg(long, default_value_t = 1)]
    rounds: usize,
    /// Measures at 1,024 ports instead
    #[arg(long)]
    bench: bool,
    /// Has a second OpenSM take over instead
    #[arg(long)]
    takeover: bool,
    /// Moves cables and replaces adapters instead
    #[arg(long)]
    cables: bool,
}

impl Plan {
    pub(crate) fn in_sandbox(&self) -> Run {
        let mut arguments =
            vec!["inside-infiniband".into(), format!("--seed={}", self.seed), format!("--rounds={}", self.rounds)];
        arguments.extend(self.bench.then(|| "--bench".into()));
        if self.cables {
            arguments.push("--cables".into());
        }
        if self.takeover {
            arguments.push("--takeover".into());
        }
        Run { name: "infiniband", arguments, emulated: false, interactive: false }
    }

    /// True if everything is as it should be.
    pub(crate) fn run(&self) -> Result<bool> {
        netns::run("ip link set lo up", "")?;
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        runtime.block_on(async {
            if self.cables {
                return cables::play().await.map(|()| true);
            }
            if self.takeover {
                return takeover::play().await.map(|()| true);
            }
            if self.bench { bench::measure().await.map(|()| true) } else { play::play(self.seed, self.rounds).await }
        })
    }
}
