//! The fleet configuration, and how far its rollout has come.

use app::rollout::dpus_on_target;
use maud::{Markup, html};
use proto::site::{FleetConfig, GetRolloutRequest, Rollout, site_server::Site as _};
use tonic::Status;
use types::Timestamp;

use crate::{
    api::as_viewer,
    ui::{
        command::Command,
        parts::{ago, badge, bar, clipped, table},
        sources::PageSources,
        view::View,
    },
};

pub(super) async fn load(sources: &PageSources) -> Result<Rollout, Status> {
    Ok(sources.site.get_rollout(as_viewer(GetRolloutRequest {})).await?.into_inner())
}

impl View for Rollout {
    fn title(&self) -> String {
        "Rollout".to_owned()
    }

    fn html(&self, now: Timestamp) -> Markup {
        let digest = |digest: &str, otherwise: &str| {
            html! {
                @if digest.is_empty() { (otherwise) } @else { code { (digest.get(..12).unwrap_or(digest)) } }
            }
        };
        let row = |(role, config): (&str, &FleetConfig)| {
            html! {
                td { (role) }
                td.number { (config.number) }
                td { (digest(&config.agent_sha256, "as installed")) }
                td { (digest(&config.templates_sha256, "built in")) }
            }
        };
        let target = self.target.as_ref().filter(|target| Some(*target) != self.active.as_ref());
        let configs = self.active.iter().map(|one| ("active", one)).chain(target.map(|one| ("target", one)));
        let is_back = matches!(self.state.as_str(), "rolling_back" | "rolled_back");
        let tone = if is_back || self.overdue_dpus > 0 { "bad" } else { "good" };
        let on_target = dpus_on_target(self);
        let (is_running, is_paused) = (self.state == "running", self.state == "paused");
        let list = |title: &str, lines: &[String]| {
            html! {
                @if !lines.is_empty() { section { h2 { (title) } ul { @for line in lines { li { (clipped(line, 600)) } } } } }
            }
        };
        html! {
            section {
                (table(&["Configuration", "Number", "Agent", "Templates"], configs.map(row), "The site has no network settings."))
            }
            section {
                @if self.state.is_empty() {
                    p { "The site has had no rollout." }
                } @else {
                    p {
                        (badge(tone, &self.state.replace('_', " "))) " Stage " (self.stage) ", " (on_target) " of "
                        (self.dpus) " DPUs. Begun by " (self.author) " " (ago(&self.began_at, now)) "."
                    }
                    (bar(tone, on_target.into(), self.dpus.into(), None))
                    @if let Some(number) = self.restores { p { "This is a rollback to configuration " (number) "." } }
                    @if !self.reason.is_empty() { p { "Because " (clipped(&self.reason, 600)) } }
                }
                @if is_running { (Command::new("rollout pause").html("Begin no further stage")) }
                @if is_paused { (Command::new("rollout resume").html("Go on")) }
                @if self.restores.is_none() && (is_running || is_paused || self.state == "done") {
                    (Command::new("rollout rollback").html("Go back"))
                }
                (Command::new("rollout list").html("List the configurations"))
                @if !is_running && !is_paused {
                    (Command::new("rollout plan").option("site-file", "site.yaml").html("See what an edit would change"))
                }
            }
            (list("Worse", &self.worse))
            (list("Not confirmed", &self.unconfirmed))
            (list("Waiting for", &self.waiting))
            (list("Changes", &self.changes))
        }
    }
}
