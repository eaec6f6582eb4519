//! A map in the languages of Graphviz and Mermaid, which place it themselves.

use rules::StateKind;

use super::{
    Node, SHORT_LABEL, StateMap,
    counts::{StateCount, StateCounts},
};

const RED: &str = "#b3261e";

impl StateMap {
    /// For Graphviz.
    #[must_use]
    pub fn dot(&self, counts: Option<&StateCounts>) -> String {
        let quoted =
            |text: &str| format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"));
        let mut lines = vec!["digraph states {".to_owned()];
        lines.push("node [shape=box, style=\"rounded,filled\", fillcolor=white];".to_owned());
        for (place, node) in self.nodes.iter().enumerate() {
            let count = node.count(counts);
            let mut looks = vec![format!("label={}", quoted(&caption(node, count.as_ref())))];
            looks.extend(count.as_ref().and_then(fill).map(|colour| format!("fillcolor=\"{colour}\"")));
            looks.extend((self.initial == Some(place)).then(|| "penwidth=2".to_owned()));
            looks.extend(match node.kind {
                Some(StateKind::WaitsForOperator) => Some(format!("color=\"{RED}\"")),
                Some(StateKind::Terminal) => Some("peripheries=2".to_owned()),
                _ => node.is_any_state().then(|| "shape=plaintext".to_owned()),
            });
            lines.push(format!("{} [{}];", quoted(&node.path), looks.join(", ")));
        }
        for edge in &self.edges {
            let [from, to] = [edge.from, edge.to].map(|node| quoted(&self.nodes[node].path));
            let (label, tooltip) = (quoted(&edge.label(SHORT_LABEL)), quoted(&edge.conditions.join("\n")));
            let failure = if edge.is_failure { format!(", color=\"{RED}\", style=dashed") } else { String::new() };
            lines.push(format!("{from} -> {to} [label={label}, tooltip={tooltip}{failure}];"));
        }
        lines.join("\n    ") + "\n}"
    }

    /// As a Mermaid flowchart: its state diagrams cannot colour an arrow.
    #[must_use]
    pub fn mermaid(&self, counts: Option<&StateCounts>) -> String {
        let mut lines = vec!["flowchart TD".to_owned()];
        lines.extend(self.initial.map(|node| format!("start((\" \")) --> s{node}")));
        for (place, node) in self.nodes.iter().enumerate() {
            let count = node.count(counts);
            let text = for_mermaid(&caption(node, count.as_ref()));
            let is_round = node.kind == Some(StateKind::Terminal) || node.is_any_state();
            lines.push(if is_round { format!("s{place}([{text}])") } else { format!("s{place}[{text}]") });
            lines
                .extend(count.as_ref().and_then(fill).map(|colour| format!("style s{place} fill:{colour},color:#000")));
        }
        // Arrows are styled by their number, and the one to the initial state counts.
        for (number, edge) in (usize::from(self.initial.is_some())..).zip(&self.edges) {
            let arrow = if edge.is_failure { "-.->" } else { "-->" };
            let label = Some(edge.label(SHORT_LABEL)).filter(|label| !label.is_empty());
            let label = label.map(|label| format!("|{}|", for_mermaid(&label))).unwrap_or_default();
            lines.push(format!("s{} {arrow}{label} s{}", edge.from, edge.to));
            lines.extend(edge.is_failure.then(|| format!("linkStyle {number} stroke:{RED}")));
        }
        lines.join("\n    ")
    }
}

/// A box's label with its counts: `Ready (40, 2 not allocatable)`.
pub(super) fn caption(node: &Node, count: Option<&StateCount>) -> String {
    let Some(count) = count else { return node.label.clone() };
    let numbers: Vec<_> = std::iter::once(count.hosts.to_string()).chain(count.trouble_words()).collect();
    format!("{} ({})", node.label, numbers.join(", "))
}

/// The light backgrounds of `colours.css`.
fn fill(count: &StateCount) -> Option<&'static str> {
    let colours = [("bad", "#ffe0dd"), ("late", "#fff1c2"), ("held", "#eee2ff"), ("used", "#dcebff")];
    colours.into_iter().find_map(|(tone, colour)| (tone == count.tone()).then_some(colour))
}

/// A quoted text, with codes for the characters that Mermaid would read as syntax, HTML or Markdown.
fn for_mermaid(text: &str) -> String {
    let coded = |letter: char| match letter {
        '"' | '#' | '&' | '<' | '>' | '|' | '`' | '*' | '\\' => format!("#{};", u32::from(letter)),
        letter => letter.to_string(),
    };
    format!("\"{}\"", text.chars().map(coded).collect::<String>())
}
