//! `sitectl rules graph`.

use app::{MapLayout, MapScope, StateCounts, StateMap};

use super::pack::{Pack, no_state};
use crate::{
    active_rules::active_rules,
    connect::{Controller, ControllerArgs},
    failure::Failure,
    output::Format,
};

#[derive(clap::Args)]
#[command(
    after_help = "The drawing is --output mermaid (the default), dot or svg. SVG has only the top states unless one is \
    chosen.\n--output json has states, limits, and every arm's target, guards and actions.\n\n\
    Example:\n  sitectl rules graph --site --top Assigned -o svg > assigned.svg"
)]
pub(crate) struct Graph {
    #[command(flatten)]
    pack: Pack,
    /// Only this top-level state, e.g. Assigned, and the states that follow it
    #[arg(long)]
    top: Option<String>,
    /// Draws the controller's active pack instead of a directory, with the hosts in each state and their problems
    #[arg(long)]
    site: bool,
    /// Shows the controller's hosts in the states of the directory's pack
    #[arg(long, conflicts_with = "site")]
    live: bool,
    /// The same as `--output mermaid` or `svg`, unless `--output` asks for something else
    #[arg(long, value_enum, hide = true)]
    draw: Option<Drawing>,
}

#[derive(Clone, Copy, clap::ValueEnum)]
enum Drawing {
    Mermaid,
    Svg,
}

impl Graph {
    pub(super) async fn run(self, controller: &ControllerArgs, format: Format) -> Result<String, Failure> {
        let format =
            if matches!((self.draw, format), (Some(Drawing::Svg), Format::Table)) { Format::Svg } else { format };
        let mut controller = if self.site || self.live { Some(controller.connect().await?) } else { None };
        let rules = match &mut controller {
            Some(controller) if self.site => active_rules(controller).await?,
            _ => self.pack.load()?,
        };
        let scope = match &self.top {
            Some(top) => MapScope::Within(top),
            // Placing hundreds of states would take minutes, and the result would be unreadable.
            None if format == Format::Svg => MapScope::Tops,
            None => MapScope::All,
        };
        let whole = rules.graph();
        let map = StateMap::new(&whole, scope);
        if map.is_empty() {
            let place = if self.site { "the controller".as_ref() } else { self.pack.name() };
            return Err(no_state(&rules, place, self.top.as_deref().unwrap_or_default()));
        }
        let counts = match &mut controller {
            Some(controller) => Some(count(controller).await?),
            None => None,
        };
        match format {
            Format::Svg => Ok(MapLayout::new(map, true).file(counts.as_ref())),
            Format::Dot => Ok(map.dot(counts.as_ref())),
            Format::Mermaid => Ok(map.mermaid(counts.as_ref())),
            _ => {
                let states = self.top.as_ref().map(|top| whole.top(top)).unwrap_or(whole);
                format.answer(&states, |_| map.mermaid(counts.as_ref()))
            }
        }
    }
}

async fn count(controller: &mut Controller) -> Result<StateCounts, Failure> {
    let mut counts = StateCounts::default();
    for host in controller.hosts("").await? {
        counts.add_host(&host);
    }
    Ok(counts)
}
