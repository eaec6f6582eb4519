//! The states of a pack as a drawing, with the hosts that are in them. For `sitectl rules graph` and the web page. Pure.
//!
//! A [`StateMap`] has the boxes and arrows, and can be written for Graphviz and Mermaid. A [`MapLayout`] gives them
//! places, which takes long and depends only on the pack, and draws them as SVG with the counts of the moment.

mod counts;
mod layout;
mod svg;
mod text;

use rules::{Graph, GraphArm, StateKind, StatePath};

pub use counts::{StateCount, StateCounts};
pub use layout::MapLayout;
pub use svg::MAP_STYLE;

/// The box that the arrows of rules for any state come from. No state can have this name.
const ANY_STATE: &str = "any state";
/// Characters of a condition that are written on an arrow.
const SHORT_LABEL: usize = 40;

/// Which states a map has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MapScope<'a> {
    /// Every state.
    All,
    /// One box for each top state, such as `Assigned`.
    Tops,
    /// The states within this one, and the top states that they lead to.
    Within(&'a str),
}

/// Boxes for states, and arrows for the arms between them.
#[derive(Debug, Clone)]
pub struct StateMap {
    nodes: Vec<Node>,
    edges: Vec<Edge>,
    /// The box in which new hosts start.
    initial: Option<usize>,
    of_tops: bool,
}

#[derive(Debug, Clone)]
struct Node {
    path: String,
    /// The path without what all states of the map have in common.
    label: String,
    /// `None` if it stands for several states.
    kind: Option<StateKind>,
}

/// All arms from one box to another.
#[derive(Debug, Clone)]
struct Edge {
    from: usize,
    to: usize,
    /// One for each arm; empty for an arm that has none.
    conditions: Vec<String>,
    /// Each of them follows a failure, or leads to a state that needs an operator.
    is_failure: bool,
}

impl StateMap {
    /// The map of a pack's graph. It is empty if the scope has no state.
    #[must_use]
    pub fn new(graph: &Graph, scope: MapScope<'_>) -> Self {
        let mut map = Self { nodes: Vec::new(), edges: Vec::new(), initial: None, of_tops: scope == MapScope::Tops };
        let states = || graph.states.iter().filter(|state| scope.has(&state.path));
        for state in states() {
            map.node(graph, scope, &state.path);
        }
        map.initial = scope.has(&graph.initial).then(|| map.node(graph, scope, &graph.initial));
        for state in states() {
            map.add_arms(graph, scope, &state.path, &state.arms);
        }
        for rule in graph.any_state.iter().filter(|rule| rule.states.iter().any(|state| scope.has(state))) {
            map.add_arms(graph, scope, ANY_STATE, &rule.arms);
        }
        map
    }

    /// Whether it has no box.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.nodes.is_empty()
    }

    /// The box of a state, which is added if it is new.
    fn node(&mut self, graph: &Graph, scope: MapScope<'_>, state: &str) -> usize {
        let whole = StatePath::from(state);
        let is_own_box = scope != MapScope::Tops && scope.has(state);
        let path = if is_own_box { state } else { whole.top() };
        if let Some(known) = self.nodes.iter().position(|node| node.path == path) {
            return known;
        }
        let label = match scope {
            MapScope::Within(top) => path.strip_prefix(top).and_then(|rest| rest.strip_prefix('/')).unwrap_or(path),
            MapScope::All | MapScope::Tops => path,
        };
        let has_others =
            graph.states.iter().any(|other| other.path != path && StatePath::from(&*other.path).is_within(path));
        let kind = kind_of(graph, path).filter(|_| is_own_box || !has_others);
        self.nodes.push(Node { path: path.to_owned(), label: label.to_owned(), kind });
        self.nodes.len() - 1
    }

    fn add_arms(&mut self, graph: &Graph, scope: MapScope<'_>, state: &str, arms: &[GraphArm]) {
        let mut gates = Vec::new();
        for arm in arms {
            gates.extend(arm.gate.as_deref());
            // Where rules for any state lead out of the scope, they do so on every map.
            for target in arm.to.iter().chain(&arm.also_to).filter(|target| state != ANY_STATE || scope.has(target)) {
                let (from, to) = (self.node(graph, scope, state), self.node(graph, scope, target));
                let failed =
                    arm.actions.iter().find(|action| action.on_failure == *target && arm.to.as_ref() != Some(target));
                let condition =
                    failed.map_or_else(|| condition(arm, &gates), |action| format!("{} fails", action.name));
                let is_failure = failed.is_some()
                    || arm.records.iter().any(|effect| effect.starts_with("records "))
                    || kind_of(graph, target) == Some(StateKind::WaitsForOperator);
                match self.edges.iter_mut().find(|edge| (edge.from, edge.to) == (from, to)) {
                    Some(edge) => {
                        edge.is_failure &= is_failure;
                        if !edge.conditions.contains(&condition) {
                            edge.conditions.push(condition);
                        }
                    }
                    None if from == to => {}
                    None => self.edges.push(Edge { from, to, conditions: vec![condition], is_failure }),
                }
            }
        }
    }
}

impl MapScope<'_> {
    fn has(self, state: &str) -> bool {
        match self {
            Self::All | Self::Tops => true,
            Self::Within(top) => StatePath::from(state).is_within(top),
        }
    }
}

impl Node {
    fn is_any_state(&self) -> bool {
        self.path == ANY_STATE
    }

    /// The hosts in its states; `None` if they are not counted.
    fn count(&self, counts: Option<&StateCounts>) -> Option<StateCount> {
        let counts = counts.filter(|_| !self.is_any_state())?;
        Some(if self.kind.is_some() { counts.of(&self.path) } else { counts.within(&self.path) })
    }
}

impl Edge {
    /// The beginning of its first condition, and how many others it has.
    fn label(&self, most: usize) -> String {
        let first = self.conditions.first().map_or("", String::as_str);
        let mut label = types::first_chars(first, most);
        if label.len() < first.len() {
            label.push('…');
        }
        match self.conditions.len() {
            0 | 1 => label,
            _ if label.is_empty() => label,
            all => format!("{label} (+{})", all - 1),
        }
    }
}

fn kind_of(graph: &Graph, path: &str) -> Option<StateKind> {
    graph.states.iter().find(|state| state.path == path).map(|state| state.kind)
}

/// An arm's guards without their parameters, and the gates that a host has passed before it.
fn condition(arm: &GraphArm, gates: &[&str]) -> String {
    let body = |guard: &String| {
        let (not, closure) = guard.strip_prefix("not ").map_or((false, guard.as_str()), |closure| (true, closure));
        let body =
            closure.strip_prefix('|').and_then(|rest| rest.split_once('|')).map_or(closure, |(_, body)| body.trim());
        match not {
            true => format!("!({body})"),
            false if arm.guards.len() > 1 && body.contains("||") => format!("({body})"),
            false => body.to_owned(),
        }
    };
    let guards = arm.guards.iter().map(body).collect::<Vec<_>>().join(" && ");
    match (guards.is_empty(), gates.join(", ")) {
        (_, gates) if gates.is_empty() => guards,
        (true, gates) => format!("past {gates}"),
        (false, gates) => format!("{guards}, past {gates}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PACK: &str = r#"
        initial("Top/A");
        action("restart");
        gate("synced", |h| h.instance.present).waits("not yet");
        any_state("reset").except("End").go("End").when(|h| h.requests.force_delete);
        state("Top/A").no_sla().pass("synced").go("Top/B").does("restart").or_go("Failed");
        state("Top/B").no_sla().go("End").unless(|h| h.requests.reset || h.host.name == "<b>").wait("b");
        state("Failed").waits_for_operator().no_sla().go("Top/A").when(|h| h.requests.retry).wait("failed");
        state("End").terminal().no_sla().wait("end");
    "#;

    fn map(scope: MapScope<'_>) -> StateMap {
        let files = [("a.rhai".to_owned(), PACK.to_owned())];
        StateMap::new(&rules::load_files(files, &rules::LoadOptions::default()).unwrap().graph(), scope)
    }

    fn counts() -> StateCounts {
        let mut counts = StateCounts::default();
        for (state, trouble) in
            [("Top/A", None), ("Top/A", Some(crate::status::trouble::Trouble::AboveLimit)), ("Top/B", None)]
        {
            counts.add(state, trouble);
        }
        counts
    }

    #[test]
    fn mermaid_has_conditions_failures_and_counts() {
        assert_eq!(
            map(MapScope::All).mermaid(Some(&counts())),
            r##"flowchart TD
    start((" ")) --> s0
    s0["Top/A (2, 1 over time limit)"]
    style s0 fill:#fff1c2,color:#000
    s1["Top/B (1)"]
    style s1 fill:#dcebff,color:#000
    s2["Failed (0)"]
    s3(["End (0)"])
    s4(["any state"])
    s0 -->|"past synced"| s1
    s0 -.->|"restart fails"| s2
    linkStyle 2 stroke:#b3261e
    s1 -->|"!(h.requests.reset #124;#124; h.host.name == #34;#60;b…"| s3
    s2 -->|"h.requests.retry"| s0
    s4 -->|"h.requests.force_delete"| s3"##
        );
    }

    #[test]
    fn dot_has_one_top_state_and_where_it_leads() {
        assert_eq!(
            map(MapScope::Within("Top")).dot(None),
            r##"digraph states {
    node [shape=box, style="rounded,filled", fillcolor=white];
    "Top/A" [label="A", penwidth=2];
    "Top/B" [label="B"];
    "Failed" [label="Failed", color="#b3261e"];
    "End" [label="End", peripheries=2];
    "Top/A" -> "Top/B" [label="past synced", tooltip="past synced"];
    "Top/A" -> "Failed" [label="restart fails", tooltip="restart fails", color="#b3261e", style=dashed];
    "Top/B" -> "End" [label="!(h.requests.reset || h.host.name == \"<b…", tooltip="!(h.requests.reset || h.host.name == \"<b>\")"];
}"##
        );
        assert!(map(MapScope::Within("To")).is_empty());
    }

    #[test]
    fn svg_sums_the_states_of_a_top_state_and_escapes_conditions() {
        let svg = MapLayout::new(map(MapScope::Tops), true).file(Some(&counts()));
        for part in ["<title>Top (3, 1 over time limit)</title>", ">restart fails</text>", "&quot;&lt;b&gt;&quot;"] {
            assert!(svg.contains(part), "no {part} in {svg}");
        }
        assert!(!svg.contains("Top/A") && !svg.contains("<b>"), "{svg}");
        let svg = MapLayout::new(map(MapScope::Within("Top")), true).file(None);
        assert!(svg.contains(">→ B: past synced</text>") && svg.contains(">→ Failed: restart fails</text>"), "{svg}");
    }
}
