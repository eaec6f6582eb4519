//! The conversions that the handlers share.

use app::ops::{DetailedError, OpError, machine_id};
use proto::{MachineId, common};
use tonic::{Response, Status};

use crate::api::call::forge_status;

pub(super) type ForgeResult<T> = Result<Response<T>, Status>;

pub(super) fn respond<T>(result: Result<T, OpError>) -> ForgeResult<T> {
    result.map(Response::new).map_err(forge_status)
}

pub(super) fn reasoned<T>(result: Result<T, DetailedError>) -> ForgeResult<T> {
    result.map(Response::new).map_err(forge_status)
}

pub(super) fn parse_machine(field: &str, id: Option<&common::MachineId>) -> Result<MachineId, Status> {
    machine_id(field, id).map_err(forge_status)
}
