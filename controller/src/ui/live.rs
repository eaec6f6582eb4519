//! Keeps a page current: renders it again and again, as server-sent events.

use std::{
    convert::Infallible,
    sync::Arc,
    time::{Duration, Instant},
};

use axum::response::{IntoResponse, Response, Sse, sse::Event};
use futures_util::stream::unfold;

use super::{admission::Visitor, pacing::pause_after, route::Route, viewer::Ui};

/// Sends the page's content until the browser leaves. One whose login ends gets the refusal instead.
pub(super) fn stream(ui: Arc<Ui>, visitor: Visitor, route: Route) -> Response {
    let events = unfold((ui, visitor, route, Duration::ZERO), |(ui, visitor, route, pause)| async move {
        tokio::time::sleep(pause).await;
        let began = Instant::now();
        let view = ui.view(&visitor, &route).await;
        let content = ui.frame(&route.address(), view.is_ok()).content(view.as_deref());
        Some((Ok::<_, Infallible>(Event::default().data(content)), (ui, visitor, route, pause_after(began.elapsed()))))
    });
    Sse::new(events).into_response()
}
