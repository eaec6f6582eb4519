//! The pages of a form: its two steps, and its result. Pure.

use maud::{Markup, html};
use tonic::Status;

use crate::ui::{
    forms::{Form, MAX_REASON_CHARS},
    parts::message,
    proposal::Proposal,
    route::{ACTION_PATH, link},
};

/// Asks for the reason. `fault` says why the form was not taken.
pub(super) fn first_step(secret: &str, form: &Form, fault: Option<&str>) -> Markup {
    let proposal = &form.proposal;
    html! {
        @if let Some(fault) = fault { p.notice.bad { (fault) } }
        section {
            p { (proposal.action.effect()) }
            @if let Some(harm) = &proposal.harm { p.notice.late { (harm) } }
            (delay(proposal))
            form.action method="post" action=(target(proposal)) {
                input type="hidden" name="form" value=(secret);
                label { span { "Reason" } input name="reason" required maxlength=(MAX_REASON_CHARS) autofocus; }
                button { @if proposal.harm.is_some() { "Continue" } @else { (proposal.action.label()) } }
                (way_back(proposal, "Cancel"))
            }
            p.muted { "The audit log will have this change under the name " (form.operator) "." }
        }
    }
}

/// Asks for agreement to the harm.
pub(super) fn second_step(secret: &str, form: &Form, harm: &str, reason: &str) -> Markup {
    let proposal = &form.proposal;
    html! {
        section {
            p.notice.bad { (harm) }
            (delay(proposal))
            p { "Nothing has changed yet. Your reason: " (reason) }
            form.action method="post" action=(target(proposal)) {
                input type="hidden" name="form" value=(secret);
                input type="hidden" name="reason" value=(reason);
                input type="hidden" name="agreed" value="true";
                (way_back(proposal, "Cancel"))
                button.harmful { "Agree: " (proposal.action.label()) }
            }
        }
    }
}

pub(super) fn result(proposal: &Proposal, result: &Result<String, Status>, is_repeat: bool) -> Markup {
    html! {
        @if is_repeat { p { "This form was sent before, and has done nothing now. This was the answer then:" } }
        @if result.is_ok() { (delay(proposal)) }
        @match result {
            Ok(done) => { p.notice.used id="result" { (message(done, done.len())) } }
            Err(refusal) => { p.notice.bad id="result" { "Refused: " (message(refusal.message(), 2_000)) } }
        }
        p { (way_back(proposal, &format!("Back to {}", proposal.name))) }
    }
}

fn delay(proposal: &Proposal) -> Markup {
    html! { @if let Some(why) = proposal.delay { p.notice.bad { (message(why, why.len())) } } }
}

/// The address names the host, so that an operator whose session has ended comes back to it after a sign-in.
fn target(proposal: &Proposal) -> String {
    link(ACTION_PATH, &[("host", &proposal.name)])
}

fn way_back(proposal: &Proposal, text: &str) -> Markup {
    html! { a.button href=(link("/hosts", &[("name", &proposal.name)])) { (text) } }
}
