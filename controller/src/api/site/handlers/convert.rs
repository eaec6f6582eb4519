//! The conversions that the handlers share.

use app::ops::{DetailedError, OpError};
use tonic::{Response, Status};

use crate::api::call::site_status;

pub(super) type SiteResult<T> = Result<Response<T>, Status>;

pub(super) fn respond<T>(result: Result<T, OpError>) -> SiteResult<T> {
    result.map(Response::new).map_err(site_status)
}

pub(super) fn reasoned<T>(result: Result<T, DetailedError>) -> SiteResult<T> {
    result.map(Response::new).map_err(site_status)
}
