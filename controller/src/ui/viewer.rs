//! Loads a page for a visitor.

use axum::response::{Html, IntoResponse as _, Response};
use tonic::Status;

use super::{
    admission::{Admission, Operator, Visitor},
    forms::Forms,
    frame::{self, Frame},
    pages,
    route::{Route, SIGN_IN_PATH, link},
    sources::PageSources,
    view::View,
};
use crate::access::CodeFlow;

/// The state of the page's server.
pub(super) struct Ui {
    pub(super) sources: PageSources,
    pub(super) admission: Admission,
    /// It is `None` unless people can sign in at an OIDC issuer.
    pub(super) code_flow: Option<CodeFlow>,
    /// It is `None` while actions are off.
    pub(super) forms: Option<Forms>,
}

impl Ui {
    /// A page, if the visitor may still see it and this controller still knows the site.
    pub(super) async fn view(&self, visitor: &Visitor, route: &Route) -> Result<Box<dyn View>, Status> {
        self.admission.admit(visitor)?;
        self.check_lead()?;
        let may_act = self.forms.is_some() && self.admission.operator(visitor).is_ok();
        pages::load(&self.sources, route, may_act).await
    }

    /// Returns the open forms and the visitor as an operator, if that visitor can act now.
    pub(super) fn for_action(&self, visitor: &Visitor) -> Result<(&Forms, Operator), Status> {
        self.admission.admit(visitor)?;
        let off = || Status::permission_denied("This site's web UI only reads: `ui_actions` is not set.");
        let forms = self.forms.as_ref().ok_or_else(off)?;
        let operator = self.admission.operator(visitor)?;
        self.check_lead()?;
        Ok((forms, operator))
    }

    fn check_lead(&self) -> Result<(), Status> {
        if self.sources.store.lead().is_held() {
            return Ok(());
        }
        Err(Status::unavailable("This controller has lost its lock on the database: another may be active."))
    }

    /// Returns the frame of a page. The site's name is only for those who are admitted.
    pub(super) fn frame(&self, page: &str, is_admitted: bool) -> Frame<'_> {
        Frame {
            site_name: self.sources.site_name.as_deref().filter(|_| is_admitted),
            sign_in: self.code_flow.as_ref().map(|flow| sign_in_address(flow, page)),
        }
    }

    /// Returns the page of a refusal. A sign-in from there leads to `page`.
    pub(super) fn refusal(&self, page: &str, refusal: &Status) -> Response {
        (frame::http_status(refusal), Html(self.frame(page, false).refusal(refusal))).into_response()
    }
}

/// Returns the address that signs a browser in, and then shows a page. It has the host name that the issuer knows, because
/// the attempt's cookie has to be there when the browser comes back.
fn sign_in_address(flow: &CodeFlow, page: &str) -> String {
    flow.own_address(&link(SIGN_IN_PATH, &[("to", page)]))
}
