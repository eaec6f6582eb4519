//! Requests to a host's lifecycle, until they are done or withdrawn.

use fleet::{Request, RequestKind};
use proto::MachineId;

use crate::{
    error::{Result, failed},
    sql::{Row, micros, to_json},
    writer::{Parts, Tx},
};

impl Tx {
    /// Records a request, which replaces an older one of its kind.
    pub async fn put_request(&mut self, host: &MachineId, request: &Request) -> Result<()> {
        sqlx::query(
            "INSERT INTO requests (host_id, kind, at, arguments, author) VALUES ($1, $2, $3, $4, $5) \
             ON CONFLICT (host_id, kind) DO UPDATE SET at = excluded.at, arguments = excluded.arguments, \
             author = excluded.author",
        )
        .bind(host.as_str())
        .bind(request.kind.to_string())
        .bind(micros(request.at))
        .bind(to_json("arguments", &request.arguments)?)
        .bind(&request.author)
        .execute(self.changing_only(host, Parts::REQUESTS))
        .await
        .map_err(failed("recording a request"))?;
        Ok(())
    }

    /// Removes a request that is done or withdrawn. Returns whether there was one.
    pub async fn remove_request(&mut self, host: &MachineId, kind: RequestKind) -> Result<bool> {
        let done = sqlx::query("DELETE FROM requests WHERE host_id = $1 AND kind = $2")
            .bind(host.as_str())
            .bind(kind.to_string())
            .execute(self.changing_only(host, Parts::REQUESTS))
            .await
            .map_err(failed("removing a request"))?;
        Ok(done.rows_affected() > 0)
    }
}

/// `None` for a kind from schema 5 that no longer exists.
pub(crate) fn read_request(row: &Row<'_>) -> Result<Option<Request>> {
    let Ok(kind) = row.text("kind")?.parse() else { return Ok(None) };
    Ok(Some(Request { kind, at: row.timestamp("at")?, author: row.text("author")?, arguments: row.json("arguments")? }))
}
