//! Declares what a whole pack says about itself: `based_on` and `enforces_reservations`.

use rhai::{Engine, EvalAltResult, NativeCallContext};

use super::declarations::{Collector, call_place, used};

pub(super) fn register(collector: &Collector, engine: &mut Engine) {
    let to = collector.clone();
    engine.register_fn("based_on", move |ctx: NativeCallContext, release: &str| {
        to.lock().reserve()?.based_on.push(used(&ctx, release));
        Ok::<_, Box<EvalAltResult>>(())
    });
    let to = collector.clone();
    engine.register_fn("enforces_reservations", move |ctx: NativeCallContext| {
        to.lock().reserve()?.enforces_reservations.push(call_place(&ctx));
        Ok::<_, Box<EvalAltResult>>(())
    });
}
