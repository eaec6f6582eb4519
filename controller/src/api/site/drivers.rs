//! Lists the drivers.

use app::drivers::{DriverBoard, DriverStatus};
use proto::site;

pub(super) fn list(board: &DriverBoard) -> site::ListDriversResponse {
    let view = |(name, status): (&str, DriverStatus)| {
        let (last_error_at, last_error) =
            status.last_error.map(|(at, text)| (at.to_string(), text)).unwrap_or_default();
        site::Driver {
            name: name.to_owned(),
            state: status.state.name().to_owned(),
            last_run_at: status.last_run_at.map(|at| at.to_string()).unwrap_or_default(),
            overdue_secs: status.overdue.as_secs(),
            failures: status.failures,
            last_error,
            last_error_at,
        }
    };
    site::ListDriversResponse { drivers: board.all().into_iter().map(view).collect() }
}
