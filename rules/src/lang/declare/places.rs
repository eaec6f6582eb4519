//! Declares what a pack offers to sites: `place`, its marks `site_steps` and `withholdings`, `lacks`, `callable` and
//! `replaceable`.

use rhai::{Array, Dynamic, Engine, EvalAltResult, FnPtr, ImmutableString, Map, NativeCallContext};

use super::{
    arms::argument,
    declarations::{Collector, Declarations, Named, PlaceDecl, Use, VerbDecl, call_place, guard, texts, used},
    states::Chain,
};
use crate::ir::site::ON_REFUSAL;

/// The place of a chain.
#[derive(Clone, Copy)]
struct PlaceChain(usize);

impl Declarations {
    fn change_place(&mut self, chain: PlaceChain, change: impl FnOnce(&mut PlaceDecl)) -> PlaceChain {
        if let Some(place) = self.places.get_mut(chain.0) {
            change(&mut place.value);
        }
        chain
    }

    /// Changes the mark of a place that ends the chain, with its offers and whether it is only for requests.
    fn change_mark(
        &mut self,
        ctx: &NativeCallContext,
        chain: Chain,
        change: impl FnOnce(&mut Vec<Named<Use>>, &mut bool),
    ) -> Chain {
        let mut is_misplaced = false;
        self.arm(ctx, chain, |arm| match &mut arm.verb {
            VerbDecl::SiteSteps { offers, only_requests, .. } => change(offers, only_requests),
            _ => is_misplaced = true,
        });
        if is_misplaced {
            let message = format!("`{}` is for the mark of a place", ctx.fn_name());
            self.diagnostics.error("misplaced-verb", &call_place(ctx), message, "put it after `site_steps`");
        }
        chain
    }

    fn add_offer(&mut self, ctx: &NativeCallContext, chain: Chain, what: &str, steps: &str) -> Chain {
        let offer = Named { name: what.into(), place: call_place(ctx), value: used(ctx, steps) };
        self.change_mark(ctx, chain, |offers, _| offers.push(offer))
    }

    /// Returns the names that a verb is given as a text or a list of texts.
    fn names(&mut self, ctx: &NativeCallContext, names: Dynamic) -> Vec<Use> {
        let Some(names) = texts(names) else {
            let message = format!("`{}` takes a name or a list of them", ctx.fn_name());
            self.diagnostics.error("type", &call_place(ctx), message, "put each name in quotes");
            return Vec::new();
        };
        names.iter().map(|name| used(ctx, name)).collect()
    }
}

pub(super) fn register(collector: &Collector, engine: &mut Engine) {
    places(collector, engine);
    marks(collector, engine);
    functions(collector, engine);
}

fn places(collector: &Collector, engine: &mut Engine) {
    engine.register_type_with_name::<PlaceChain>("place");
    let to = collector.clone();
    engine.register_fn("place", move |ctx: NativeCallContext, name: &str| {
        let mut to = to.lock();
        to.reserve()?.places.push(Named { name: name.into(), place: call_place(&ctx), value: PlaceDecl::default() });
        Ok::<_, Box<EvalAltResult>>(PlaceChain(to.places.len() - 1))
    });
    collector.on_with(engine, "when", |to, ctx, chain: PlaceChain, closure: FnPtr| {
        to.change_place(chain, |place| place.conditions.push(guard(ctx, closure)))
    });
    collector.on_with(engine, "remembers_until", |to, ctx, chain: PlaceChain, states: Dynamic| {
        let states = to.names(ctx, states);
        to.change_place(chain, |place| place.remembers_until.extend(states))
    });
    collector.on_with(engine, "counts_again_after", |to, ctx, chain: PlaceChain, states: Dynamic| {
        let states = to.names(ctx, states);
        to.change_place(chain, |place| place.counts_again_after.extend(states))
    });
    collector.on(engine, "repeats", |to, _, chain: PlaceChain| to.change_place(chain, |place| place.repeats = true));
    collector.on(engine, "shared_with_tenants", |to, _, chain: PlaceChain| {
        to.change_place(chain, |place| place.is_shared_with_tenants = true)
    });
    collector
        .on(engine, "periodic", |to, _, chain: PlaceChain| to.change_place(chain, |place| place.is_periodic = true));
    collector.on(engine, "aside", |to, _, chain: PlaceChain| to.change_place(chain, |place| place.is_aside = true));
    let to = collector.clone();
    engine.register_fn("lacks", move |ctx: NativeCallContext, places: Array, facts: Array, hint: &str| {
        let mut to = to.lock();
        let facts = to.names(&ctx, facts.into());
        for place in to.names(&ctx, places.into()) {
            for fact in &facts {
                let value = Named { name: fact.name.clone(), place: fact.place.clone(), value: hint.to_owned() };
                to.reserve()?.lacks.push(Named { name: place.name.clone(), place: place.place.clone(), value });
            }
        }
        Ok::<_, Box<EvalAltResult>>(())
    });
    let to = collector.clone();
    engine.register_fn("lacks", move |ctx: NativeCallContext, chain: PlaceChain, fact: &str, hint: &str| {
        let fact = Named { name: fact.into(), place: call_place(&ctx), value: hint.to_owned() };
        to.lock().change_place(chain, |place| place.lacks.push(fact))
    });
    collector.on_with(engine, "example", |to, ctx, chain: PlaceChain, facts: Map| {
        let facts = facts.into_iter().map(|(fact, value)| Some((fact.to_string(), argument(value)?)));
        let Some(facts) = facts.collect() else {
            let message = "the value of a fact is true or false, a number, a text or a list of texts";
            to.diagnostics.error("type", &call_place(ctx), message, "write `#{ \"state.path\": \"Ready\" }`");
            return chain;
        };
        to.change_place(chain, |place| place.example = facts)
    });
}

fn marks(collector: &Collector, engine: &mut Engine) {
    let to = collector.clone();
    engine.register_fn("site_steps", move |ctx: NativeCallContext, chain: Chain, place: &str| {
        to.lock().add_arm(
            &ctx,
            chain,
            VerbDecl::SiteSteps { place: used(&ctx, place), offers: Vec::new(), only_requests: false },
        )
    });
    let to = collector.clone();
    engine.register_fn("withholdings", move |ctx: NativeCallContext, chain: Chain| {
        to.lock().add_arm(&ctx, chain, VerbDecl::Withholdings)
    });
    let to = collector.clone();
    engine.register_fn("offers", move |ctx: NativeCallContext, chain: Chain, what: &str, steps: ImmutableString| {
        to.lock().add_offer(&ctx, chain, what, &steps)
    });
    collector.on_with(engine, "on_refusal", |to, ctx, chain: Chain, steps: ImmutableString| {
        to.add_offer(ctx, chain, ON_REFUSAL, &steps)
    });
    collector.on(engine, "only_requests", |to, ctx, chain: Chain| {
        to.change_mark(ctx, chain, |_, only_requests| *only_requests = true)
    });
}

fn functions(collector: &Collector, engine: &mut Engine) {
    type NameList = fn(&mut Declarations) -> &mut Vec<Use>;
    let lists: [(&str, NameList); 2] = [("callable", |to| &mut to.callable), ("replaceable", |to| &mut to.replaceable)];
    for (verb, list) in lists {
        let to = collector.clone();
        engine.register_fn(verb, move |ctx: NativeCallContext, names: Dynamic| {
            let mut to = to.lock();
            let names = to.names(&ctx, names);
            list(to.reserve()?).extend(names);
            Ok::<_, Box<EvalAltResult>>(())
        });
    }
}
