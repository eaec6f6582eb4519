//! Declares `never`, with its events and conditions.

use rhai::{Dynamic, Engine, EvalAltResult, FnPtr, NativeCallContext};

use super::declarations::{
    Collector, Declarations, EventDecl, InvariantDecl, Named, Use, call_place, guard, texts, used,
};
use crate::ir::{guard::Polarity, invariant::Event, signature::Impact};

type Naming = fn(Use) -> EventDecl;

/// The invariant of a chain.
#[derive(Clone, Copy)]
struct InvariantChain(usize);

impl Declarations {
    fn invariant(&mut self, chain: InvariantChain, change: impl FnOnce(&mut InvariantDecl)) -> InvariantChain {
        if let Some(invariant) = self.invariants.get_mut(chain.0) {
            change(&mut invariant.value);
        }
        chain
    }
}

pub(super) fn register(collector: &Collector, engine: &mut Engine) {
    engine.register_type_with_name::<InvariantChain>("invariant");
    let to = collector.clone();
    engine.register_fn("never", move |ctx: NativeCallContext, name: &str| {
        let mut to = to.lock();
        to.reserve()?.invariants.push(Named {
            name: name.into(),
            place: call_place(&ctx),
            value: InvariantDecl::default(),
        });
        Ok::<_, Box<EvalAltResult>>(InvariantChain(to.invariants.len() - 1))
    });
    for (verb, polarity) in [("when", Polarity::When), ("unless", Polarity::Unless)] {
        collector.on_with(engine, verb, move |to, ctx, chain: InvariantChain, closure: FnPtr| {
            to.invariant(chain, |invariant| invariant.conditions.push((guard(ctx, closure), polarity)))
        });
    }
    let named: [(&str, Naming); 3] =
        [("does", EventDecl::Does), ("enters", EventDecl::Enters), ("boots", EventDecl::Boots)];
    for (verb, event) in named {
        collector.on_with(engine, verb, move |to, ctx, chain: InvariantChain, names: Dynamic| {
            let names = texts(names).unwrap_or_else(|| {
                to.diagnostics.error(
                    "type",
                    &call_place(ctx),
                    format!("`{verb}` takes a text or a list of texts"),
                    "put each name in quotes",
                );
                Vec::new()
            });
            to.invariant(chain, |invariant| invariant.events.extend(names.iter().map(|name| event(used(ctx, name)))))
        });
    }
    for event in [Event::DoesAtLeast(Impact::Interrupts), Event::DoesAtLeast(Impact::Destroys), Event::Allocates] {
        collector.on(engine, &event.describe(), move |to, _, chain: InvariantChain| {
            to.invariant(chain, |invariant| invariant.events.push(EventDecl::Plain(event.clone())))
        });
    }
}
