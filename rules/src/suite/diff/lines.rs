//! The declarations of a pack as lines of text, one for each part that can change on its own. For the comparison.

use std::{collections::BTreeMap, fmt};

use crate::ir::{
    decision::{Action, OnFailure},
    duration::with_units,
    expr::Expr,
    guard::{Polarity, Selection},
    health::Source,
    invariant::Invariant,
    pack::{Arm, ComputedArgument, DeclaredState, Pack, Retained, StateKind, Verb},
    site::{SHIPPED_DIR, STEP_OVERDUE, STEP_RECORDS, STEP_REFUSED},
};

/// Declarations of one kind, by name.
pub(super) type Declared = BTreeMap<String, Vec<Line>>;

/// A part of a declaration: `go`, `Ready`, and the arm's conditions and actions.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Line {
    /// Empty if the line is replaced only as a whole.
    pub(super) verb: &'static str,
    pub(super) object: String,
    pub(super) details: Vec<String>,
}

impl Line {
    fn new(verb: &'static str, object: impl ToString) -> Self {
        Self { verb, object: object.to_string(), details: Vec::new() }
    }

    fn text(text: impl ToString) -> Self {
        Self::new("", text)
    }

    pub(super) fn head(&self) -> String {
        format!("{} {}", self.verb, self.object).trim().to_owned()
    }

    pub(super) fn is_arm(&self) -> bool {
        matches!(self.verb, "go" | "host_go" | "pass" | "wait" | "fail" | "delete" | "boots")
    }
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(format!("{} {}", self.head(), self.details.join(", ")).trim_end())
    }
}

type Describe = fn(&Pack) -> Declared;

/// All kinds of declarations but states and invariants.
pub(super) const OTHERS: [(&str, Describe); 25] = [
    ("step", |pack| {
        grouped(pack.site.steps.iter().flat_map(|step| step.summary.iter().map(|line| (&step.name, Line::text(line)))))
    }),
    ("rule for any state", |pack| {
        grouped(pack.arms.iter().filter_map(|one| Some((one.rule.as_ref()?, arm(one, pack)))))
    }),
    ("gate", |pack| {
        grouped(pack.gates.iter().flat_map(|gate| {
            let reason = Line::new("reason", format!("\"{}\"", gate.reason));
            [(&gate.name, Line::text(format!("open when {}", gate.guard.text))), (&gate.name, reason)]
        }))
    }),
    ("what tenants see as", |pack| {
        grouped(pack.views.tenant.iter().flat_map(|view| {
            let detail = (!view.detail.is_empty()).then(|| Line::new("detail", format!("\"{}\"", view.detail)));
            std::iter::once(when(&view.guard.text)).chain(detail).map(|line| (view.state.name(), line))
        }))
    }),
    ("what the discovery image is told:", |pack| {
        grouped(pack.views.scout.iter().map(|view| (view.task.name(), when(&view.guard.text))))
    }),
    // One list, since the order of the lines matters.
    ("boot choice of", |pack| {
        grouped(pack.views.boots.iter().map(|view| {
            let line =
                Line { details: vec![format!("when {}", view.guard.text)], ..Line::new("boots", view.target.name()) };
            ("hosts", line)
        }))
    }),
    ("console", |pack| grouped(pack.views.consoles.iter().map(|(used, guard)| (used.name(), when(&guard.text))))),
    ("InfiniBand", |pack| grouped(pack.views.infiniband_members.iter().map(|guard| ("member", when(&guard.text))))),
    ("firmware", |pack| grouped(pack.views.pins.iter().map(|guard| ("pinned", when(&guard.text))))),
    ("enforcement of", |pack| names(pack.enforces_reservations.then_some("reservations").into_iter())),
    ("what alerts prevent:", |pack| {
        grouped(pack.views.prevents.iter().map(|(what, class)| (what.name(), Line::text(format!("by {class}")))))
    }),
    ("report that judges", |pack| {
        let report = pack.views.judged_by.and_then(|number| pack.reports.reports.get(number));
        grouped(report.into_iter().map(|report| ("alerts", Line::new("is", &report.name))))
    }),
    ("no_sla_while", |pack| {
        let guards = pack.no_sla_while.iter();
        grouped(guards.map(|guard| ("time limits", Line::text(format!("do not count when {}", guard.text)))))
    }),
    ("report", |pack| {
        let parts = pack.reports.reports.iter().flat_map(|report| report.parts.iter().map(move |part| (report, part)));
        let parts = parts.filter(|(_, part)| !matches!(&part.source, Source::Alert(alert) if [STEP_OVERDUE, STEP_REFUSED].contains(&&*alert.id)));
        grouped(parts.map(|(report, part)| (&report.name, Line::text(part.describe(&pack.reports)))))
    }),
    ("counter", counters),
    ("note", |pack| kept(&pack.notes)),
    ("function", functions),
    ("timeout", |pack| grouped(pack.timeouts().map(|(name, seconds)| (name, Line::new("is", with_units(seconds)))))),
    ("limit", |pack| grouped(pack.limits().map(|(name, limit)| (name, Line::new("is", limit))))),
    ("probe", |pack| names(pack.probes())),
    ("classification", |pack| names(pack.classifications())),
    ("action", |pack| names(pack.actions())),
    ("impact of", |pack| grouped(pack.impacts.iter().map(|(name, impact)| (name, Line::new("is", impact.name()))))),
    ("time limit of", |pack| {
        grouped(pack.site.order_limits.iter().map(|(name, limit)| (name, Line::new("is", with_units(*limit)))))
    }),
    ("arguments of", |pack| {
        let all = pack.actions.iter().flat_map(|(action, arguments)| arguments.iter().map(move |one| (action, one)));
        grouped(all.map(|(action, (name, kind))| (action, Line::text(format!("{name} is {}", kind.describe())))))
    }),
];

/// These are the kinds among [`OTHERS`] that a site's directory can change, apart from its alerts.
pub(super) const OF_SITES: [&str; 9] =
    ["step", "counter", "function", "timeout", "limit", "action", "impact of", "time limit of", "arguments of"];

/// A site's lines that [`states`] and [`OTHERS`] show as arms and as parts of a report.
pub(super) const SITE_LINES: [(&str, Describe); 2] = [
    ("withhold", |pack| {
        grouped(pack.site.withholdings.iter().map(|(reason, guard)| (format!("\"{reason}\""), when(&guard.text))))
    }),
    ("alert", |pack| {
        grouped(pack.site.alerts.iter().flat_map(|(alert, guard)| {
            let words = format!("\"{}\" [{}]", alert.message, alert.classifications.join(", "));
            [(&alert.id, Line::text(words)), (&alert.id, when(&guard.text))]
        }))
    }),
];

fn counters(pack: &Pack) -> Declared {
    let mut declared = kept(&pack.counters);
    declared.extend(grouped(pack.counter_spans().map(|(name, span)| (name, Line::new("kept for", with_units(span))))));
    declared
}

pub(super) fn invariants(pack: &Pack) -> Declared {
    grouped(pack.invariants.iter().flat_map(|invariant| {
        let events = invariant.events.iter().map(|event| Line::text(event.describe()));
        let conditions = invariant.conditions.iter().map(|(guard, polarity)| match polarity {
            Polarity::When => when(&guard.text),
            Polarity::Unless => Line::text(format!("unless {}", guard.text)),
        });
        events.chain(conditions).map(|line| (invariant_name(invariant), line))
    }))
}

/// Returns the name of an invariant in quotes, because it is a sentence.
pub(super) fn invariant_name(invariant: &Invariant) -> String {
    format!("\"{}\"", invariant.name)
}

fn grouped(lines: impl Iterator<Item = (impl ToString, Line)>) -> Declared {
    let mut declared = Declared::new();
    for (name, line) in lines {
        declared.entry(name.to_string()).or_default().push(line);
    }
    declared
}

fn names<'a>(names: impl Iterator<Item = &'a str>) -> Declared {
    names.map(|name| (name.to_owned(), Vec::new())).collect()
}

fn when(guard: &str) -> Line {
    Line::text(format!("when {guard}"))
}

fn kept(kept: &[Retained]) -> Declared {
    let kept = Vec::from_iter(kept.iter().filter(|kept| !kept.name.starts_with(STEP_RECORDS)));
    let prefixes = kept.iter().flat_map(|kept| kept.within.iter().map(move |prefix| (&kept.name, prefix)));
    let mut declared = names(kept.iter().map(|kept| &*kept.name));
    declared.extend(grouped(prefixes.map(|(name, prefix)| (name, Line::text(format!("kept in {prefix}"))))));
    let lasting = kept.iter().filter(|kept| kept.for_good);
    declared.extend(grouped(lasting.map(|kept| (&kept.name, Line::text("kept for good".to_owned())))));
    declared
}

/// Names of the rules for any state, in the order in which they are tried.
pub(super) fn rule_names(pack: &Pack) -> Vec<&str> {
    let mut names: Vec<&str> = pack.arms.iter().filter_map(|arm| arm.rule.as_deref()).collect();
    names.dedup();
    names
}

/// The answer of a view's line, and the text of its guard.
pub(super) type ViewLine<'p> = (&'static str, &'p str);

/// The views that [`OTHERS`] groups by their answers, with their lines in the order in which they are tried.
pub(super) fn ordered_views(pack: &Pack) -> [(&'static str, Vec<ViewLine<'_>>); 2] {
    let tenant = pack.views.tenant.iter().map(|view| (view.state.name(), &*view.guard.text));
    let scout = pack.views.scout.iter().map(|view| (view.task.name(), &*view.guard.text));
    [("what tenants see", tenant.collect()), ("what the discovery image is told", scout.collect())]
}

/// The states that a rule for any state applies to.
pub(super) fn scope<'p>(pack: &'p Pack, rule: &str) -> Vec<&'p str> {
    let first = pack.arms.iter().position(|arm| arm.rule.as_deref() == Some(rule));
    let states = pack.states.iter().filter(|state| first.is_some_and(|arm| state.any_arms.contains(&arm)));
    states.map(|state| state.path.as_str()).collect()
}

pub(super) fn states(pack: &Pack) -> Declared {
    let lines = |state: &DeclaredState| {
        let limit = match state.sla.as_ref().map(|sla| (&sla.text, &sla.expr)) {
            Some((Some(text), _)) => text.to_string(),
            Some((None, Expr::Int(seconds))) => with_units(*seconds),
            _ => "none".to_owned(),
        };
        let flags = [
            (state.of_dpu, "a state of each DPU"),
            (state.barrier, "a barrier"),
            (state.aside, "aside"),
            (state.entry, "an entry"),
            (state.kind == StateKind::Terminal, "terminal"),
            (state.kind == StateKind::WaitsForOperator, "waits for an operator"),
            (state.kind == StateKind::Legacy, "legacy"),
            (state.kind == StateKind::Deprecated, "deprecated"),
        ];
        let flags = flags.into_iter().filter(|(is_set, _)| *is_set).map(|(_, flag)| Line::text(flag));
        // A site's step is shown as its author has written it, and not as its arms.
        let arms = state.arms.iter().filter_map(|number| pack.arms.get(*number)).filter(|one| one.step.is_none());
        let arms = arms.map(|one| arm(one, pack));
        flags.chain([Line::new("time limit", limit)]).chain(arms).collect()
    };
    pack.states.iter().map(|state| (state.path.to_string(), lines(state))).collect()
}

fn arm(arm: &Arm, pack: &Pack) -> Line {
    let state = |number: usize| pack.states.get(number).map_or("", |state| state.path.as_str());
    let line = match &arm.verb {
        Verb::Go(to) => Line::new("go", state(*to)),
        Verb::HostGo(to) => Line::new("host_go", state(*to)),
        Verb::Pass { gate, .. } => Line::new("pass", pack.gates.get(*gate).map_or("", |gate| &gate.name)),
        Verb::Wait(reason) => Line::new("wait", format!("\"{reason}\"")),
        Verb::Fail(reason) => Line::new("fail", format!("\"{reason}\"")),
        Verb::Delete => Line::new("delete", ""),
    };
    let conditions = arm.conditions.iter().map(|(guard, polarity)| match polarity {
        Polarity::When => format!("when {}", guard.text),
        Polarity::Unless => format!("unless {}", guard.text),
    });
    let mut details: Vec<String> = conditions.collect();
    details.extend(matches!(arm.verb, Verb::Pass { or_fail: true, .. }).then(|| "fails if closed".to_owned()));
    details.extend(arm.select.iter().map(|(guard, selection)| match selection {
        Selection::First => format!("for the first DPU with {}", guard.text),
        Selection::Each => format!("for each DPU with {}", guard.text),
    }));
    if let Some((guard, others)) = &arm.split {
        details.push(format!("only DPUs with {}", guard.text));
        details.extend(others.map(|others| format!("the others go to {}", state(others))));
    }
    details.extend(arm.actions.iter().map(action));
    details.extend(arm.computed.iter().map(ComputedArgument::describe));
    details.extend(arm.resets.iter().map(|counter| format!("resets {counter}")));
    details.extend(arm.counts.iter().map(|counter| format!("counts {counter}")));
    details.extend(arm.notes.iter().map(|(note, value)| format!("notes {note} = \"{value}\"")));
    details.extend(arm.cause.iter().map(|cause| format!("records {cause}")));
    details.extend(arm.clears_failure.then(|| "clears the failure".to_owned()));
    details.extend(arm.may_interrupt.iter().map(|why| format!("may interrupt tenants ({why})")));
    details.extend(arm.may_retire.iter().map(|why| format!("may retire free hosts ({why})")));
    Line { details, ..line }
}

fn action(action: &Action) -> String {
    let arguments: Vec<String> = action.args.iter().map(|(name, value)| format!("{name}: {value}")).collect();
    let arguments = if arguments.is_empty() { String::new() } else { format!(" ({})", arguments.join(", ")) };
    match &action.on_failure {
        OnFailure::Stay => format!("does {}{arguments}", action.name),
        OnFailure::Ignore => format!("does {}{arguments} which may fail", action.name),
        OnFailure::Go(state) => format!("does {}{arguments} or goes to {state}", action.name),
    }
}

/// Source texts of functions.
fn functions(rules: &Pack) -> Declared {
    let mut functions = BTreeMap::new();
    // A site's function replaces the shipped one, so it has to come later.
    let mut files = Vec::from_iter(&rules.sources);
    files.sort_by_key(|(file, _)| !file.starts_with(SHIPPED_DIR));
    for (_, text) in files {
        let starts = text.match_indices("\nfn ").map(|(at, _)| at + 1).chain(text.starts_with("fn ").then_some(0));
        for start in starts {
            let rest = &text[start..];
            let Some(name) = rest.strip_prefix("fn ").and_then(|rest| rest.split('(').next()) else { continue };
            let whole = rest.get(..body_end(rest)).unwrap_or(rest);
            functions.insert(name.to_owned(), vec![Line::text(whole.split_whitespace().collect::<Vec<_>>().join(" "))]);
        }
    }
    functions
}

/// The end of a function's body.
fn body_end(text: &str) -> usize {
    let (mut depth, mut quoted, mut escaped) = (0_usize, false, false);
    for (at, letter) in text.char_indices() {
        match letter {
            _ if escaped => escaped = false,
            '\\' if quoted => escaped = true,
            '"' => quoted = !quoted,
            '{' if !quoted => depth += 1,
            '}' if !quoted && depth <= 1 => return at + 1,
            '}' if !quoted => depth -= 1,
            _ => {}
        }
    }
    text.len()
}
