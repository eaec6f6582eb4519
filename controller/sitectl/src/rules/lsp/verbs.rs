//! The words of the rule language, each with its form and a line about it.

/// Forms and meanings.
pub(super) type Vocabulary = &'static [(&'static str, &'static str)];

/// The word of a form.
pub(super) fn name(form: &str) -> &str {
    form.split('(').next().unwrap_or(form)
}

/// Words that begin a statement or an expression.
pub(super) const ALONE: Vocabulary = &[
    ("extends(\"0.7.0\")", "The release whose shipped rules a site's directory extends."),
    ("based_on(\"0.7.0\")", "The release whose shipped rules a whole pack is a copy of. An upgrade writes it."),
    ("enforces_reservations()", "Has the controller refuse a host with the label `reserved` to other tenants."),
    ("site_step(\"name\")", "A step of the site at one of the pack's places."),
    ("withhold(\"reason\", |h| …)", "Keeps hosts from tenants."),
    ("alert(\"Probe\", [\"Class\"], \"message\")", "An alert of the hosts for which its `when` holds."),
    ("place(\"name\")", "A place at which a site can add steps."),
    ("lacks([\"place\"], [\"area.fact\"], \"hint\")", "Facts that say nothing at these places, or in a `withhold`."),
    ("callable([\"function\"])", "The functions that a site's directory can call."),
    ("replaceable([\"function\"])", "The functions that a site's directory can call or replace."),
    ("pins_firmware(|h| …)", "The hosts that get no automatic update."),
    ("state(\"Path\")", "A state of the host. Its arms are read top to bottom; the first that applies decides."),
    ("dpu_state(\"Path\")", "A state that each DPU has separately."),
    ("any_state(\"name\")", "Arms that are tried before those of a state."),
    ("steps(\"name\")", "A list of arms that several states use."),
    ("initial(\"Path\")", "The state in which new hosts start."),
    ("gate(\"name\", |h| …)", "A condition that hosts wait for."),
    ("never(\"What must not happen\")", "An invariant, which is proved for every host before the pack is active."),
    ("timeout(\"name\", minutes(2))", "A time that a site can override. In a guard, with the name alone: its value."),
    ("limit(\"name\", 3)", "A number that a site can override. In a guard, with the name alone: its value."),
    ("action(\"name\", #{ argument: \"text\" })", "Declares an action of the controller, with its arguments."),
    ("probe(\"Id\")", "Declares a probe of health reports."),
    ("classification(\"Name\")", "Declares a classification of alerts."),
    ("source(\"name*\")", "Declares who reports health."),
    ("failure_cause(\"Name\")", "Declares a cause of failures."),
    ("counter(\"name\")", "Declares a counter."),
    ("note(\"name\", [\"value\"])", "Declares a note with its values."),
    ("report(\"name\")", "A health report of the host, composed of parts."),
    ("dpu_report(\"name\")", "A health report of each DPU, composed of parts."),
    (
        "purpose(\"name\", [\"Path\", \"Group/*\"])",
        "Tells the controller what states, probes or classifications are for.",
    ),
    ("judged_by(\"report\")", "The report whose alerts count for `prevents`."),
    ("no_sla_while(|h| …)", "Suspends time limits."),
    ("tenant_sees(\"Word\", |h| …)", "The status that a tenant sees, from the first line that holds."),
    ("scout_task(\"clean\", |h| …)", "The work of the discovery image, from the first line that holds."),
    ("console(\"recorded\", |h| …)", "When the serial console is recorded, or open to its `tenant`."),
    ("infiniband_member(|h| …)", "When a host is in the InfiniBand partitions of its instance."),
    ("boots(\"discovery\", |h| …)", "What a host boots from the boot service, from the first line that holds."),
    ("seconds(30)", "A time."),
    ("minutes(30)", "A time."),
    ("hours(2)", "A time."),
    ("days(1)", "A time."),
    ("version_at_least(version, \"24.10\")", "Compares versions of firmware by their numbers."),
];

/// Verbs that continue a declaration.
pub(super) const CHAINED: Vocabulary = &[
    ("at(\"before_hand_over\")", "Of a step: its place."),
    ("passes_when(|h| …)", "Of a step: the host waits until this holds."),
    ("orders(\"site.name\", #{ name: |h| … })", "Of a step: the host waits until this work order is done."),
    ("asks_for(\"validation\")", "Of a step: work that an operator could request."),
    ("times(2)", "Of a step: how often it asks."),
    ("passes_at_limit()", "Of a step: the host goes on when the time limit is reached."),
    ("once()", "Of a step: it is done only once for each host."),
    ("every(days(30))", "Of a step: how often it runs. Hosts take turns for what it asks for."),
    ("site_steps(\"place\")", "Inserts the site's steps of this place."),
    ("offers(\"what\", \"steps\")", "What a site's step can ask for here, and the steps that carry it out."),
    ("on_refusal(\"steps\")", "The steps that follow here if the order of a site's step is refused."),
    ("only_requests()", "Only the site's steps that ask for one of the offers stand here."),
    ("periodic()", "Of a place: a step here can have `every`."),
    ("withholdings()", "Inserts an arm for each `withhold` line."),
    ("remembers_until([\"Prefix\"])", "Of a place: what a step has done counts until the host enters these states."),
    ("counts_again_after([\"Prefix\"])", "Of a place: a step that counts also begins anew in these states."),
    ("repeats()", "Of a place: a step begins anew once it has not applied for a while."),
    ("shared_with_tenants()", "Of a place: work orders here have to be harmless."),
    ("lacks(\"area.fact\", \"hint\")", "Of a place: a fact that says nothing here."),
    ("example(#{ \"state.path\": \"Path\" })", "Of a place: the facts from which its tests start."),
    ("enters(\"Path\")", "Of an invariant: a move into this state or group."),
    ("allocates()", "Of an invariant: that the host is offered to tenants."),
    ("boots(\"discovery\")", "Of an invariant: that the host boots this."),
    ("sla(minutes(30))", "The time limit of a state or a step; `|h| …` computes a state's."),
    ("no_sla()", "The state has no time limit."),
    ("terminal()", "The end of a host's lifecycle."),
    ("waits_for_operator()", "A host leaves only when an operator acts."),
    ("legacy()", "No rule leads here; for hosts that an older release left in this state."),
    ("deprecated()", "No longer to be used."),
    ("entry()", "Hosts get here by other means than an arm."),
    ("barrier()", "No DPU leaves before all are here; the arms are evaluated once, for the host."),
    ("aside()", "Of a state: barriers do not wait for a DPU here. Of a place: its steps hold nothing up."),
    ("go(\"Path\")", "An arm that moves the host; in a `dpu_state` that is not a barrier, the DPU alone."),
    ("host_go(\"Path\")", "An arm that moves the whole host, in whatever states its DPUs are."),
    ("pass(\"gate\")", "Continues with the next arm if the gate is open, else waits with its reason."),
    ("or_fail()", "A closed gate is an error."),
    ("wait(\"reason\")", "An arm that stays; people see the reason."),
    ("fail(\"reason\")", "An arm that stays and reports an error."),
    ("delete()", "An arm that deletes the host's records."),
    ("steps(\"name\")", "Inserts the arms of these steps."),
    ("when(|h| …)", "The arm, or the part of a report, applies only if this holds."),
    ("unless(|h| …)", "The arm applies only if this does not hold."),
    ("does(\"action\", #{ name: value })", "Carried out before the move is committed, or while waiting."),
    ("ignoring_failure()", "The preceding action may fail."),
    ("or_go(\"Path\")", "Where to go if the preceding action fails."),
    ("first_dpu(|h, d| …)", "The arm applies if this holds for some DPU; its actions are for the first such."),
    ("each_dpu(|h, d| …)", "The arm applies if this holds for some DPU; its actions are for each such."),
    ("for_dpus(|h, d| …)", "Only these DPUs enter the `dpu_state`."),
    ("others(\"Path\")", "Where the DPUs go that `for_dpus` leaves out."),
    ("count(\"counter\")", "Adds one when the arm is taken, or the step runs."),
    ("reset(\"counter\")", "Sets the counter to 0 when the arm is taken."),
    ("note(\"note\", \"value\")", "Stores a value for later arms; `\"\"` removes it."),
    ("cause(\"Cause\")", "Records a failure."),
    ("clears_failure()", "Clears the recorded failure."),
    ("may_interrupt(\"why\")", "The arm's actions may interrupt tenants unasked, beyond the budget."),
    ("may_retire(\"why\")", "The arm may decommission or delete free hosts unasked, within the budget."),
    ("within([\"Prefix\"])", "The states that a rule for any state applies to, or a work order's time limit."),
    ("except(\"Prefix\")", "States that a rule does not apply to, or sources that a part of a report leaves out."),
    ("waits(\"reason\")", "The reason of a host that waits at the gate or the step."),
    ("kept_for_good()", "The counter is kept in all states, until an arm or an operator resets it."),
    ("kept_for(days(30))", "The counter is kept in all states, and forgets each count after this time."),
    ("kept_in([\"Prefix\"])", "The states between which a counter or note is kept."),
    ("interrupts()", "The action stops a tenant's system or network for a while."),
    ("destroys()", "The action costs a tenant data or the host."),
    ("prevents(\"allocation\")", "What alerts of this class prevent: `allocation`, `release` or `readiness`."),
    ("detail(\"text\")", "What the tenant is told beside the status."),
    ("replaced_by(\"source\")", "If this source is present, it replaces the whole report."),
    ("with(\"source\")", "Merges this source with the rest."),
    ("with_dpus(\"dpu_report\")", "Merges that report of each DPU."),
    ("alert(\"Probe\", [\"Class\"], \"message\")", "An alert that the rules raise themselves."),
    ("or_alert(\"Probe\", [\"Class\"], \"message\")", "The alert that is used if the part is missing."),
    ("only(\"name*\")", "The sources that the part takes."),
    ("unclassified_when(|h| …)", "The part's alerts then count without their classifications."),
];

/// Methods of a host or DPU.
pub(super) const OF_RECORDS: Vocabulary = &[
    ("counter(\"name\")", "The value of a counter."),
    ("note(\"name\")", "The value of a note."),
    ("done(\"action\")", "The action was done since the state was entered."),
    ("failed(\"action\")", "Its last try since the state was entered has failed."),
    ("running(\"action\")", "It has begun, and its result is unknown."),
    ("tries(\"action\")", "How often it was tried since the state was entered."),
    ("action_age(\"action\")", "Seconds since its last try; absent without one."),
];

pub(super) const OF_REPORTS: Vocabulary = &[
    ("has_class(\"Class\")", "Some alert has this classification."),
    ("has_probe(\"Probe\")", "Some alert is of this probe."),
    ("has_alert(\"Probe\", \"Class\")", "Some alert is of this probe and has this classification."),
    ("alerts", "The number of alerts."),
    ("missing", "None of its parts is present."),
];

pub(super) const OF_LISTS: Vocabulary = &[
    ("all(|x| …)", "It holds for each."),
    ("any(|x| …)", "It holds for at least one."),
    ("count(|x| …)", "For how many it holds."),
    ("len()", "How many there are."),
    ("is_empty()", "There is none."),
];

pub(super) const OF_TEXTS: Vocabulary = &[
    ("contains(\"x\")", "The text has this in it."),
    ("starts_with(\"x\")", "The text begins with this."),
    ("ends_with(\"x\")", "The text ends with this."),
    ("within(\"Path\")", "The path is this state or one below it."),
    ("to_lower()", "The text in small letters."),
    ("to_upper()", "The text in capital letters."),
    ("len()", "Its length."),
    ("is_empty()", "The text is empty."),
];

/// Members of facts that can be absent or unknown.
pub(super) const OF_UNKNOWNS: Vocabulary =
    &[("or(default)", "Its value, or this one if it has none."), ("known", "Whether it has a value.")];

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn all_verbs_of_the_language_are_described() {
        let mut described: BTreeSet<&str> = ALONE.iter().chain(CHAINED).map(|(form, _)| name(form)).collect();
        // A function of guards.
        described.remove("version_at_least");
        assert_eq!(Vec::from_iter(described), rules::verbs());
    }
}
