//! Loads a page for a visitor.

use tonic::Status;

use super::{
    admission::{Admission, Visitor},
    pages,
    route::Route,
    sources::PageSources,
    view::View,
};

/// The state of the page's server.
pub(super) struct Ui {
    pub(super) sources: PageSources,
    pub(super) admission: Admission,
}

impl Ui {
    /// A page, if the visitor may still see it and this controller still knows the site.
    pub(super) async fn view(&self, visitor: &Visitor, route: &Route) -> Result<Box<dyn View>, Status> {
        self.admission.admit(visitor)?;
        if !self.sources.store.lead().is_held() {
            return Err(Status::unavailable(
                "This controller has lost its lock on the database: another may be active.",
            ));
        }
        pages::load(&self.sources, route).await
    }
}
