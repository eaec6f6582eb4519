//! Declares names: gates, probes, causes, actions, timeouts, limits, counters, notes, and the purposes of names.

use rhai::{Array, Dynamic, Engine, EvalAltResult, FnPtr, ImmutableString, Map, NativeCallContext};

use super::declarations::{Collector, Declarations, GateDecl, Named, Use, call_place, guard, texts, used};
use crate::ir::{
    members::UNITS,
    signature::{ArgumentType, Impact},
};

/// The gate of a chain.
#[derive(Clone, Copy)]
struct GateChain(usize);

/// The action of a chain.
#[derive(Clone, Copy)]
struct ActionChain(usize);

/// The counter or note of a chain.
#[derive(Clone, Copy)]
enum KeptChain {
    Counter(usize),
    Note(usize),
}

pub(super) fn register(collector: &Collector, engine: &mut Engine) {
    gates(collector, engine);
    plain(collector, engine);
    actions(collector, engine);
    numbers(collector, engine);
    kept(collector, engine);
    purposes(collector, engine);
}

fn purposes(collector: &Collector, engine: &mut Engine) {
    let to = collector.clone();
    engine.register_fn("purpose", move |ctx: NativeCallContext, name: &str, patterns: Dynamic| {
        let mut to = to.lock();
        let place = call_place(&ctx);
        match texts(patterns) {
            Some(value) => to.reserve()?.purposes.push(Named { name: name.into(), place, value }),
            None => to.diagnostics.error(
                "type",
                &place,
                "`purpose` takes a name or a list of them",
                "put each name in quotes",
            ),
        }
        Ok::<_, Box<EvalAltResult>>(())
    });
}

fn gates(collector: &Collector, engine: &mut Engine) {
    engine.register_type_with_name::<GateChain>("gate");
    let to = collector.clone();
    engine.register_fn("gate", move |ctx: NativeCallContext, name: &str, closure: FnPtr| {
        let gate = GateDecl { guard: guard(&ctx, closure), waits: None };
        let mut to = to.lock();
        to.reserve()?.gates.push(Named { name: name.into(), place: call_place(&ctx), value: gate });
        Ok::<_, Box<EvalAltResult>>(GateChain(to.gates.len() - 1))
    });
    collector.on_with(engine, "waits", |to, ctx, chain: GateChain, reason: ImmutableString| {
        let before = to.gates.get_mut(chain.0).and_then(|gate| gate.value.waits.replace(reason.to_string()));
        if before.is_some() {
            to.diagnostics.error("duplicate", &call_place(ctx), "the gate has a reason already", "keep one of them");
        }
        chain
    });
}

fn plain(collector: &Collector, engine: &mut Engine) {
    type NameList = fn(&mut Declarations) -> &mut Vec<Use>;
    let lists: [(&str, NameList); 3] =
        [("probe", |to| &mut to.probes), ("source", |to| &mut to.sources), ("failure_cause", |to| &mut to.causes)];
    for (verb, list) in lists {
        let to = collector.clone();
        engine.register_fn(verb, move |ctx: NativeCallContext, name: &str| {
            let name = used(&ctx, name);
            list(to.lock().reserve()?).push(name);
            Ok::<_, Box<EvalAltResult>>(())
        });
    }
}

fn actions(collector: &Collector, engine: &mut Engine) {
    engine.register_type_with_name::<ActionChain>("action");
    let to = collector.clone();
    engine.register_fn("action", move |ctx: NativeCallContext, name: &str| {
        let mut to = to.lock();
        to.actions.push(Named { name: name.into(), place: call_place(&ctx), value: Vec::new() });
        ActionChain(to.actions.len() - 1)
    });
    let to = collector.clone();
    engine.register_fn("action", move |ctx: NativeCallContext, name: &str, types: Map| {
        let mut to = to.lock();
        let mut signature = Vec::new();
        for (argument, kind) in types {
            let kind = match kind.is_array() {
                true => texts(kind).filter(|words| !words.is_empty()).map(ArgumentType::OneOf).ok_or_else(String::new),
                false => ArgumentType::named(&kind.to_string()).ok_or_else(|| kind.to_string()),
            };
            match kind {
                Ok(kind) => signature.push((argument.as_str().into(), kind)),
                Err(other) => to.diagnostics.unknown("type", &call_place(&ctx), "type", &other, ArgumentType::NAMES),
            }
        }
        to.actions.push(Named { name: name.into(), place: call_place(&ctx), value: signature });
        ActionChain(to.actions.len() - 1)
    });
    collector.on_with(engine, "within", |to, ctx, chain: ActionChain, seconds: i64| {
        if let Some(action) = to.actions.get(chain.0) {
            to.order_limits.push(Named { name: action.name.clone(), place: call_place(ctx), value: seconds });
        }
        chain
    });
    for impact in [Impact::Interrupts, Impact::Destroys] {
        collector.on(engine, impact.name(), move |to, _, chain: ActionChain| {
            if let Some(action) = to.actions.get(chain.0) {
                let declared = to.impacts.entry(action.name.clone()).or_insert(impact);
                *declared = impact.max(*declared);
            }
            chain
        });
    }
}

fn numbers(collector: &Collector, engine: &mut Engine) {
    type NumberList = fn(&mut Declarations) -> &mut Vec<Named<i64>>;
    let lists: [(&str, NumberList); 2] = [("timeout", |to| &mut to.timeouts), ("limit", |to| &mut to.limits)];
    for (verb, list) in lists {
        let to = collector.clone();
        engine.register_fn(verb, move |ctx: NativeCallContext, name: &str, value: i64| {
            let mut to = to.lock();
            list(to.reserve()?).push(Named { name: name.into(), place: call_place(&ctx), value });
            if value < 0 {
                let message = format!("{verb} `{name}` is below zero");
                to.diagnostics.error("negative", &call_place(&ctx), message, "use a number from 0 on");
            }
            Ok::<_, Box<EvalAltResult>>(())
        });
    }
    for (unit, seconds) in UNITS {
        engine.register_fn(unit, move |n: i64| n.saturating_mul(seconds));
    }
}

fn kept(collector: &Collector, engine: &mut Engine) {
    engine.register_type_with_name::<KeptChain>("counter or note");
    let to = collector.clone();
    engine.register_fn("counter", move |ctx: NativeCallContext, name: &str| {
        let mut to = to.lock();
        to.counters.push(Named { name: name.into(), place: call_place(&ctx), value: Vec::new() });
        KeptChain::Counter(to.counters.len() - 1)
    });
    let to = collector.clone();
    engine.register_fn("note", move |ctx: NativeCallContext, name: &str, values: Array| {
        let mut to = to.lock();
        let values = texts(values.into()).unwrap_or_else(|| {
            to.diagnostics.error(
                "type",
                &call_place(&ctx),
                "the values of a note are texts",
                "write `[\"one\", \"other\"]`",
            );
            Vec::new()
        });
        to.notes.push(Named { name: name.into(), place: call_place(&ctx), value: (values, Vec::new()) });
        KeptChain::Note(to.notes.len() - 1)
    });
    collector.on(engine, "kept_for_good", |to, ctx, chain: KeptChain| {
        if let KeptChain::Counter(counter) = chain {
            to.lasting_counters.insert(counter);
        } else {
            let message = "only a counter can be kept for good";
            to.diagnostics.error("misplaced-verb", &call_place(ctx), message, "use a counter, or `.kept_in(…)`");
        }
        chain
    });
    collector.on_with(engine, "kept_for", |to, ctx, chain: KeptChain, seconds: i64| {
        if let KeptChain::Counter(number) = chain
            && let Some(counter) = to.counters.get(number)
        {
            to.counter_spans.push(Named { name: counter.name.clone(), place: call_place(ctx), value: seconds });
            to.lasting_counters.insert(number);
        } else {
            let message = "only a counter can be kept for a time";
            to.diagnostics.error("misplaced-verb", &call_place(ctx), message, "use a counter, or `.kept_in(…)`");
        }
        chain
    });
    let keep = |to: &Collector, ctx: &NativeCallContext, chain: KeptChain, paths: Dynamic| {
        let mut to = to.lock();
        let Some(paths) = texts(paths) else {
            let hint = "write `\"State\"` or `[\"State\", \"Other/State\"]`";
            to.diagnostics.error("type", &call_place(ctx), "`kept_in` takes a state path or a list of them", hint);
            return chain;
        };
        let paths = paths.iter().map(|path| used(ctx, path));
        match chain {
            KeptChain::Counter(counter) => to.counters.get_mut(counter).map(|counter| counter.value.extend(paths)),
            KeptChain::Note(note) => to.notes.get_mut(note).map(|note| note.value.1.extend(paths)),
        };
        chain
    };
    let to = collector.clone();
    engine.register_fn("kept_in", move |ctx: NativeCallContext, chain: KeptChain, path: &str| {
        keep(&to, &ctx, chain, path.into())
    });
    let to = collector.clone();
    engine.register_fn("kept_in", move |ctx: NativeCallContext, chain: KeptChain, paths: Array| {
        keep(&to, &ctx, chain, paths.into())
    });
}
