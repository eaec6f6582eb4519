//! The forms by which an operator changes one host.
//!
//! # Invariant
//!
//! A form acts at most once, for the operator who has opened it, and only on the host as that operator was shown it.
//!
//! # The failure that it prevents
//!
//! A phone sends a form twice, or much later, when the host has another tenant. Another site's page sends one with the
//! operator's cookie or certificate.
//!
//! # Order of steps
//!
//! 1. A link on the host's page opens a form. The controller keeps its [`Proposal`] under a secret that only this page has.
//! 2. The form is sent with a reason. If it harms a tenant, the answer is a second form that asks for agreement.
//! 3. The proposal is made again. If that differs from the one that was shown, nothing happens.
//! 4. The operation that `sitectl` calls carries it out, and checks the host once more in its transaction.
//! 5. The result stays with the form, and is the answer to each repeat.

mod carry_out;
mod html;

use std::{
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use axum::{
    Extension,
    body::Body,
    extract::State,
    http::{HeaderMap, StatusCode, Uri},
    response::{Html, IntoResponse as _, Response},
};
use maud::Markup;
use tonic::{Code, Status};
use types::Timestamp;

use super::{
    admission::{Operator, Visitor},
    forms::{Form, MAX_REASON_CHARS},
    frame::http_status,
    proposal::{Action, Proposal},
    route::{Filters, link},
    viewer::Ui,
};
use crate::listen::PeerInfo;

const MAX_FORM_BYTES: usize = 16 * 1024;
const FORM_PATIENCE: Duration = Duration::from_secs(10);

/// A page that answers a form.
struct Answer {
    status: StatusCode,
    title: String,
    content: Markup,
}

impl Answer {
    fn new(status: StatusCode, proposal: &Proposal, content: Markup) -> Self {
        Self { status, title: proposal.title(), content }
    }
}

/// Shows the form for the action that the address names.
pub(super) async fn open_form(
    State(ui): State<Arc<Ui>>,
    Extension(peer): Extension<PeerInfo>,
    uri: Uri,
    headers: HeaderMap,
) -> Response {
    let answer = opened(&ui, &Visitor::new(peer, &headers), &Filters::of(&uri)).await;
    respond(&ui, &uri, answer)
}

async fn opened(ui: &Ui, visitor: &Visitor, query: &Filters) -> Result<Answer, Status> {
    let (forms, operator) = ui.for_action(visitor)?;
    let action = Action::read(query).ok_or_else(|| Status::not_found("There is no such action."))?;
    let proposal = Proposal::make(&ui.sources, query.get("host"), action).await?;
    let (secret, form) = forms.open(&operator.name, proposal, Timestamp::now());
    Ok(Answer::new(StatusCode::OK, &form.proposal, html::first_step(&secret, &form, None)))
}

/// Takes a form that a browser has sent.
pub(super) async fn take_form(
    State(ui): State<Arc<Ui>>,
    Extension(peer): Extension<PeerInfo>,
    uri: Uri,
    headers: HeaderMap,
    body: Body,
) -> Response {
    let answer = taken(&ui, &Visitor::new(peer, &headers), &headers, body).await;
    respond(&ui, &uri, answer)
}

async fn taken(ui: &Arc<Ui>, visitor: &Visitor, headers: &HeaderMap, body: Body) -> Result<Answer, Status> {
    if headers.get("sec-fetch-site").is_some_and(|site| site != "same-origin") {
        return Err(Status::permission_denied("This form was sent by another site's page. Nothing has changed."));
    }
    let (forms, operator) = ui.for_action(visitor)?;
    let fields = read_fields(body).await?;
    let secret = fields.get("form");
    let form = forms.find(secret, &operator.name, Timestamp::now()).ok_or_else(|| {
        Status::permission_denied("This form has expired, or is not yours, so it has not acted now. Open it again.")
    })?;
    let reason = types::one_line(fields.get("reason"));
    let is_repeat = form.result.initialized();
    if !is_repeat {
        if reason.is_empty() || reason.chars().count() > MAX_REASON_CHARS {
            let fault = format!("Give a reason, of at most {MAX_REASON_CHARS} characters.");
            let content = html::first_step(secret, &form, Some(&fault));
            return Ok(Answer::new(StatusCode::BAD_REQUEST, &form.proposal, content));
        }
        let has_agreed = form.has_asked.load(Ordering::Relaxed) && fields.get("agreed") == "true";
        if let Some(harm) = &form.proposal.harm
            && !has_agreed
        {
            form.has_asked.store(true, Ordering::Relaxed);
            return Ok(Answer::new(StatusCode::OK, &form.proposal, html::second_step(secret, &form, harm, &reason)));
        }
    }
    let result = act_once(Arc::clone(ui), Arc::clone(&form), operator, reason).await;
    let status = match &result {
        Ok(_) => StatusCode::OK,
        Err(refusal) if [Code::FailedPrecondition, Code::Aborted].contains(&refusal.code()) => StatusCode::CONFLICT,
        Err(refusal) => http_status(refusal),
    };
    Ok(Answer::new(status, &form.proposal, html::result(&form.proposal, &result, is_repeat)))
}

async fn read_fields(body: Body) -> Result<Filters, Status> {
    match tokio::time::timeout(FORM_PATIENCE, axum::body::to_bytes(body, MAX_FORM_BYTES)).await {
        Ok(Ok(bytes)) => Ok(Filters::parse(&bytes)),
        _ => Err(Status::invalid_argument("The form is too long, or did not arrive whole. Nothing has changed.")),
    }
}

/// Returns the result of a form, which is carried out only the first time. That has its own task, because a browser that
/// sends a form again closes the first connection, which would end the work at any point.
async fn act_once(ui: Arc<Ui>, form: Arc<Form>, operator: Operator, reason: String) -> Result<String, Status> {
    let task = tokio::spawn(async move {
        let act = || Box::pin(carry_out::carry_out(&ui.sources, &form.proposal, &operator, &reason));
        form.result.get_or_init(act).await.clone()
    });
    task.await.map_err(|error| Status::internal(error.to_string()))?
}

/// A visitor who has to sign in first comes back to the host's page.
fn respond(ui: &Ui, uri: &Uri, answer: Result<Answer, Status>) -> Response {
    let page = link("/hosts", &[("name", Filters::of(uri).get("host"))]);
    match answer {
        Ok(Answer { status, title, content }) => {
            (status, Html(ui.frame(&page, true).still_document(&title, &content))).into_response()
        }
        Err(refusal) => ui.refusal(&page, &refusal),
    }
}
