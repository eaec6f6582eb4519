//! Generates the references of states, purposes, facts and actions.

use std::fmt::Write as _;

use anyhow::{Result, anyhow};
use rules::{FactType, GraphArm, GraphState, Purpose, PurposeKind, RuleSet, StateKind};

use crate::generated::{header, is_current, names, row};

pub(crate) fn shipped() -> Result<RuleSet> {
    rules::load_pack(&testbed::workspace().join("rules/managed_host")).map_err(|error| anyhow!("{error}"))
}

fn duration(seconds: u64) -> String {
    let units = [(3_600, "h"), (60, "min")];
    let (size, unit) = units.into_iter().find(|(size, _)| seconds.is_multiple_of(*size)).unwrap_or((1, "s"));
    format!("{} {unit}", seconds / size)
}

/// Without repetitions, in the order of first appearance.
fn distinct<'a>(all: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    all.fold(Vec::new(), |mut seen, one| {
        if !seen.contains(&one) {
            seen.push(one);
        }
        seen
    })
}

fn targets(arms: &[GraphArm]) -> String {
    names(distinct(arms.iter().flat_map(|arm| arm.to.iter().chain(&arm.also_to)).map(String::as_str)))
}

fn reasons(arms: &[GraphArm]) -> String {
    distinct(arms.iter().filter_map(|arm| arm.reason.as_deref())).join("; ")
}

fn state_row(state: &GraphState) -> String {
    let kind = match state.kind {
        StateKind::Normal => "",
        StateKind::Terminal => " (terminal)",
        StateKind::WaitsForOperator => " (waits for an operator)",
        StateKind::Legacy => " (legacy)",
        StateKind::Deprecated => " (deprecated)",
    };
    let name = format!("`{}`{}{kind}", state.path, if state.of_dpu { " (per DPU)" } else { "" });
    let without = if state.sla_computed { "computed" } else { "none" };
    let limit = state.sla_seconds.map_or(without.to_owned(), |seconds| duration(seconds.unsigned_abs()));
    row(&[&name, &limit, &reasons(&state.arms), &targets(&state.arms)])
}

fn top_state(state: &GraphState) -> &str {
    state.path.split('/').next().unwrap_or_default()
}

#[test]
fn the_reference_of_states_is_current() -> Result<()> {
    let graph = shipped()?.graph();
    let tops = distinct(graph.states.iter().map(top_state));
    let contents: Vec<_> = tops.iter().map(|top| format!("[{top}](#{})", top.to_lowercase())).collect();
    let mut page = format!(
        "# Host states\n\n\
        The states of the shipped rules. A new host starts in `{}`. [Concepts](../concepts.md#the-lifecycle-of-a-host)\n\
        has the overview, and `sitectl rules graph --site` draws the rules that your site runs.\n\n{}\n",
        graph.initial,
        contents.join(" · "),
    );
    for top in tops {
        write!(page, "\n## {top}\n{}", header(&["State", "Time limit", "Reasons for staying", "Next states"]))?;
        page.extend(graph.states.iter().filter(|state| top_state(state) == top).map(state_row));
    }
    page += "\n## Rules for any state\n\nThese are evaluated before a state's own arms.\n";
    page += &header(&["Rule", "Reasons for staying", "Next states"]);
    for rule in &graph.any_state {
        page += &row(&[&format!("`{}`", rule.name), &reasons(&rule.arms), &targets(&rule.arms)]);
    }
    is_current("states.md", "rules/managed_host", &page)
}

#[test]
fn the_reference_of_purposes_is_current() -> Result<()> {
    let mut page = "# Purposes\n\n\
        What a pack can tell the controller with [`purpose`](../rule-language.md#purposes). The default counts in a pack\n\
        that does not declare the purpose.\n"
        .to_owned();
    for kind in [PurposeKind::State, PurposeKind::Probe, PurposeKind::Classification] {
        write!(page, "\n## Of a {}\n{}", kind.name(), header(&["Purpose", "Meaning", "Default"]))?;
        for purpose in Purpose::all().filter(|purpose| purpose.kind() == kind) {
            page += &row(&[&names([purpose.name()]), purpose.meaning(), &names(purpose.defaults())]);
        }
    }
    is_current("purposes.md", "rules/src/ir/purpose.rs", &page)
}

#[test]
fn the_reference_of_facts_is_current() -> Result<()> {
    let facts = rules::fact_dictionary();
    let mut page = "# Facts\n\n\
        What [guards](../rule-language.md#guards) can read: `h.AREA.NAME` for a host, `d.NAME` for a DPU.\n\
        `sitectl rules facts` prints the same list. A fact is *unknown* until its supplier has reported it, and a host waits\n\
        for an unknown fact that it needs. A fact that can be *absent* needs `.or(default)` or `.known`.\n"
        .to_owned();
    for area in distinct(facts.iter().map(|fact| fact.area)) {
        write!(page, "\n## {area}\n{}", header(&["Fact", "Type", "Meaning", "Supplied by"]))?;
        for fact in facts.iter().filter(|fact| fact.area == area) {
            let kind = if let FactType::Word(words) = fact.kind { names(words) } else { fact.kind.to_string() };
            let or = match (fact.optional, fact.reported) {
                (true, _) => ", or absent",
                (_, true) => ", or unknown",
                _ => "",
            };
            let name = format!("`{area}.{}`", fact.name);
            page += &row(&[&name, &format!("{kind}{or}"), fact.meaning, &fact.supplier.to_string()]);
        }
    }
    is_current("facts.md", "rules/src/ir/snapshot", &page)
}

#[test]
fn the_reference_of_actions_is_current() -> Result<()> {
    let mut page = "# Actions\n\n\
        What an arm can name in [`.does(…)`](../rule-language.md#arms). `sitectl rules actions` prints the same list. An\n\
        argument with `?` is optional. An action of a service becomes a [work order](../work-orders.md).\n\
        [Interlocks](../interlocks.md) go by its impact on a tenant. *Harmless* means that it neither interrupts nor destroys:\n\
        some such actions [are held too](details-operation.md#what-counts-as-harm), such as unlocking a host in use.\n"
        .to_owned();
    page += &header(&["Action", "Done by", "Impact", "Time limit", "Arguments", "Facts that are unknown afterwards"]);
    for action in controller::action_dictionary() {
        let arguments = action.arguments.as_ref().map_or_else(|| "any".to_owned(), names);
        let (name, limit) = (format!("`{}`", action.name), duration(action.limit_seconds));
        page += &row(&[&name, action.done_by, action.impact, &limit, &arguments, &names(&action.makes_stale)]);
    }
    is_current("actions.md", "controller/app/src/act/registry.rs", &page)
}
