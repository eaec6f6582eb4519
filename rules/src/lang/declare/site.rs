//! Declares what a site adds to a pack: `extends`, `site_step`, `withhold` and `alert`.

use rhai::{Array, Engine, EvalAltResult, FnPtr, ImmutableString, Map, NativeCallContext};

use super::declarations::{Collector, Declarations, Named, SiteAlertDecl, StepDecl, call_place, guard, used};
use crate::ir::guard::Polarity;

/// The step of a chain.
#[derive(Clone, Copy)]
struct StepChain(usize);

/// The alert of a chain.
#[derive(Clone, Copy)]
struct AlertChain(usize);

impl Declarations {
    fn change_step(&mut self, chain: StepChain, change: impl FnOnce(&mut StepDecl)) -> StepChain {
        if let Some(step) = self.site_steps.get_mut(chain.0) {
            change(&mut step.value);
        }
        chain
    }

    /// Sets a part of which a step has only one.
    fn set_once<T>(
        &mut self,
        ctx: &NativeCallContext,
        chain: StepChain,
        part: fn(&mut StepDecl) -> &mut Option<T>,
        value: T,
    ) -> StepChain {
        let mut is_second = false;
        self.change_step(chain, |step| is_second = part(step).replace(value).is_some());
        if is_second {
            let message = format!("the step has `{}` already", ctx.fn_name());
            self.diagnostics.error("duplicate", &call_place(ctx), message, "keep one of them, or write two steps");
        }
        chain
    }
}

pub(super) fn register(collector: &Collector, engine: &mut Engine) {
    let to = collector.clone();
    engine.register_fn("extends", move |ctx: NativeCallContext, release: &str| {
        to.lock().reserve()?.extends.push(used(&ctx, release));
        Ok::<_, Box<EvalAltResult>>(())
    });
    let to = collector.clone();
    engine.register_fn("withhold", move |ctx: NativeCallContext, reason: &str, closure: FnPtr| {
        let line = Named { name: reason.into(), place: call_place(&ctx), value: guard(&ctx, closure) };
        to.lock().reserve()?.withholdings.push(line);
        Ok::<_, Box<EvalAltResult>>(())
    });
    steps(collector, engine);
    work(collector, engine);
    alerts(collector, engine);
}

fn steps(collector: &Collector, engine: &mut Engine) {
    engine.register_type_with_name::<StepChain>("step");
    let to = collector.clone();
    engine.register_fn("site_step", move |ctx: NativeCallContext, name: &str| {
        let mut to = to.lock();
        to.reserve()?.site_steps.push(Named { name: name.into(), place: call_place(&ctx), value: StepDecl::default() });
        Ok::<_, Box<EvalAltResult>>(StepChain(to.site_steps.len() - 1))
    });
    collector.on_with(engine, "at", |to, ctx, chain: StepChain, place: ImmutableString| {
        to.set_once(ctx, chain, |step| &mut step.at, used(ctx, &place))
    });
    for (verb, polarity) in [("when", Polarity::When), ("unless", Polarity::Unless)] {
        collector.on_with(engine, verb, move |to, ctx, chain: StepChain, closure: FnPtr| {
            to.change_step(chain, |step| step.conditions.push((guard(ctx, closure), polarity)))
        });
    }
    collector.on_with(engine, "waits", |to, ctx, chain: StepChain, reason: ImmutableString| {
        to.set_once(ctx, chain, |step| &mut step.reason, reason.to_string())
    });
    collector.on_with(engine, "sla", |to, ctx, chain: StepChain, seconds: i64| {
        to.set_once(ctx, chain, |step| &mut step.limit, (seconds, call_place(ctx)))
    });
    collector.on(engine, "passes_at_limit", |to, _, chain: StepChain| {
        to.change_step(chain, |step| step.passes_at_limit = true)
    });
    collector.on_with(engine, "every", |to, ctx, chain: StepChain, seconds: i64| {
        to.set_once(ctx, chain, |step| &mut step.every, (seconds, call_place(ctx)))
    });
    collector.on_with(engine, "may_interrupt", |to, ctx, chain: StepChain, why: ImmutableString| {
        to.set_once(ctx, chain, |step| &mut step.may_interrupt, used(ctx, &why))
    });
    collector.on(engine, "once", |to, _, chain: StepChain| to.change_step(chain, |step| step.is_once = true));
}

fn work(collector: &Collector, engine: &mut Engine) {
    collector.on_with(engine, "passes_when", |to, ctx, chain: StepChain, closure: FnPtr| {
        to.set_once(ctx, chain, |step| &mut step.passes_when, guard(ctx, closure))
    });
    collector.on_with(engine, "orders", |to, ctx, chain: StepChain, name: ImmutableString| {
        let order = to.called_action(ctx, &name, Map::new());
        to.set_once(ctx, chain, |step| &mut step.order, order)
    });
    let to = collector.clone();
    engine.register_fn("orders", move |ctx: NativeCallContext, chain: StepChain, name: &str, args: Map| {
        let mut to = to.lock();
        let order = to.called_action(&ctx, name, args);
        to.set_once(&ctx, chain, |step| &mut step.order, order)
    });
    collector.on_with(engine, "asks_for", |to, ctx, chain: StepChain, what: ImmutableString| {
        to.set_once(ctx, chain, |step| &mut step.asks_for, used(ctx, &what))
    });
    collector.on_with(engine, "count", |to, ctx, chain: StepChain, counter: ImmutableString| {
        to.set_once(ctx, chain, |step| &mut step.counts, used(ctx, &counter))
    });
    collector.on_with(engine, "times", |to, ctx, chain: StepChain, times: i64| {
        to.set_once(ctx, chain, |step| &mut step.times, (times, call_place(ctx)))
    });
}

fn alerts(collector: &Collector, engine: &mut Engine) {
    engine.register_type_with_name::<AlertChain>("alert");
    let to = collector.clone();
    engine.register_fn("alert", move |ctx: NativeCallContext, probe: &str, classes: Array, message: &str| {
        let mut to = to.lock();
        let alert = to.alert(&ctx, probe, classes, message);
        to.reserve()?.site_alerts.push(SiteAlertDecl { alert, when: None });
        Ok::<_, Box<EvalAltResult>>(AlertChain(to.site_alerts.len() - 1))
    });
    collector.on_with(engine, "when", |to, ctx, chain: AlertChain, closure: FnPtr| {
        let earlier = to.site_alerts.get_mut(chain.0).and_then(|alert| alert.when.replace(guard(ctx, closure)));
        if earlier.is_some() {
            let message = "the alert has a condition already";
            to.diagnostics.error("duplicate", &call_place(ctx), message, "join the two with `&&`");
        }
        chain
    });
}
