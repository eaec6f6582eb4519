//! Draws a placed map as SVG. Its looks are in `map.css`, as a web page with a strict policy allows no inline styles.

use maud::{Markup, PreEscaped, html};
use rules::StateKind;

use super::{
    Edge,
    counts::{StateCount, StateCounts},
    layout::{Curve, MapLayout},
    text::caption,
};

/// The colours, light and dark, and the looks of a map.
pub const MAP_STYLE: &str = concat!(include_str!("colours.css"), include_str!("map.css"));

/// The address that a box links to, given its path and whether it stands for several states.
type Link<'a> = &'a dyn Fn(&str, bool) -> String;

impl MapLayout {
    /// An SVG file.
    #[must_use]
    pub fn file(&self, counts: Option<&StateCounts>) -> String {
        self.svg(counts, None).into_string()
    }

    /// An element for a page that has [`MAP_STYLE`].
    pub fn element(&self, counts: &StateCounts, link: Link<'_>) -> Markup {
        self.svg(Some(counts), Some(link))
    }

    fn svg(&self, counts: Option<&StateCounts>, link: Option<Link<'_>>) -> Markup {
        let (origin, end) = self.corners();
        let size = end.sub(origin);
        let view = format!("{:.0} {:.0} {:.0} {:.0}", origin.x, origin.y, size.x, size.y);
        html! {
            svg class="map" xmlns="http://www.w3.org/2000/svg" viewBox=(view)
                width=(size.x.round()) height=(size.y.round())
                role="group" aria-label="States and transitions" {
                @if link.is_none() { style { (PreEscaped(MAP_STYLE)) } }
                defs {
                    @for id in ["head", "failure-head"] {
                        marker id=(id) viewBox="0 0 8 8" refX="8" refY="4" markerWidth="8" markerHeight="8"
                            markerUnits="userSpaceOnUse" orient="auto-start-reverse" { path d="M0 0L8 4L0 8z" {} }
                    }
                }
                @for (edge, curve) in self.map.edges.iter().zip(&self.curves) { (self.arrow(edge, curve, true)) }
                @for label in &self.labels {
                    text.label.failure[label.is_failure] x=(label.at.x.round()) y=(label.at.y.round()) { (label.text) }
                }
                @for (place, node) in self.map.nodes.iter().enumerate() {
                    @let drawn = self.state(place, node.count(counts).as_ref());
                    @match link.filter(|_| !node.is_any_state()) {
                        Some(link) => { a href=(link(&node.path, node.kind.is_none())) { (drawn) } }
                        None => { (drawn) }
                    }
                }
            }
        }
    }

    fn arrow(&self, edge: &Edge, curve: &Curve, with_conditions: bool) -> Markup {
        let head = if edge.is_failure { "url(#failure-head)" } else { "url(#head)" };
        let [from, to] = [edge.from, edge.to].map(|node| &self.map.nodes[node].label);
        html! {
            path.arrow.failure[edge.is_failure].faint[curve.is_faint] d=(curve.path())
                marker-start=[curve.is_reversed.then_some(head)] marker-end=[(!curve.is_reversed).then_some(head)] {
                @if with_conditions {
                    title { (from) " → " (to) @for condition in &edge.conditions { "\n" (condition) } }
                }
            }
        }
    }

    /// A box, with copies of its arrows that show while it is pointed at.
    fn state(&self, place: usize, count: Option<&StateCount>) -> Markup {
        let (node, (from, to)) = (&self.map.nodes[place], self.boxes[place]);
        let tone = count.map_or("uncounted", StateCount::tone);
        let kind = match node.kind {
            Some(StateKind::WaitsForOperator) => "operator",
            Some(StateKind::Terminal) => "terminal",
            _ if node.is_any_state() => "any",
            _ if self.map.initial == Some(place) => "initial",
            _ => "",
        };
        let worst = count.and_then(|count| count.trouble_words().next());
        let others: u64 = count.map_or(0, |count| count.troubles.values().skip(1).sum());
        let line = (from.y + if worst.is_some() { 16.0 } else { 24.0 }).round();
        let (left, right) = ((from.x + 9.0).round(), (to.x - 9.0).round());
        let own = self.map.edges.iter().zip(&self.curves).filter(|(edge, _)| edge.from == place);
        html! {
            g class={ "state " (tone) " " (kind) } {
                title { (caption(node, count)) }
                @for (edge, curve) in own { (self.arrow(edge, curve, false)) }
                rect x=(from.x.round()) y=(from.y.round()) width=((to.x - from.x).round())
                    height=((to.y - from.y).round()) rx="6" {}
                text x=(left) y=(line) { (node.label) }
                @if let Some(count) = count { text class="count" x=(right) y=(line) { (count.hosts) } }
                @if let Some(worst) = &worst {
                    text class="troubles" x=(left) y=(line + 15.0) { (worst) @if others > 0 { ", " (others) " more" } }
                }
            }
        }
    }
}
