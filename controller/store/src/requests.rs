//! Requests to a host's lifecycle, until they are done or withdrawn.

use std::{collections::BTreeMap, fmt, str::FromStr};

use proto::MachineId;
use serde::{Deserialize, Serialize, de::IntoDeserializer};

use super::{
    Parts, Result, Tx,
    error::failed,
    row::{Row, micros, to_json},
};
use crate::Timestamp;

/// A request to a host's lifecycle, until it is done or withdrawn.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Request {
    /// What is requested.
    pub kind: RequestKind,
    /// When it was requested.
    pub at: Timestamp,
    /// Who requested it; empty if that is not known.
    pub author: String,
    /// Details.
    pub arguments: BTreeMap<String, String>,
}

/// Kinds of requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RequestKind {
    /// Delete the host's records in any state.
    ForceDelete,
    /// Take the host out of management.
    Decommission,
    /// Update the host's firmware.
    HostReprovision,
    /// Install the DPUs again.
    DpuReprovision,
    /// Restart a reprovisioning of DPUs.
    DpuReprovisionRestart,
    /// Validate the machine.
    MachineValidation,
    /// Verify the bill of materials.
    BomValidation,
    /// Carry out a power or BMC operation.
    Maintenance,
    /// Restart the host's lifecycle.
    Reset,
    /// Retry what failed.
    Retry,
    /// Converge a newly chosen boot interface.
    BootConfiguration,
    /// A manual firmware update is done.
    ManualUpgradeDone,
    /// Boot once into the tenant's iPXE script.
    CustomIpxe,
}

/// As it is sent and stored.
impl fmt::Display for RequestKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl FromStr for RequestKind {
    type Err = serde::de::value::Error;

    fn from_str(text: &str) -> std::result::Result<Self, Self::Err> {
        Self::deserialize(text.into_deserializer())
    }
}

impl Request {
    /// The value of an argument.
    #[must_use]
    pub fn argument(&self, name: &str) -> Option<&str> {
        self.arguments.get(name).map(String::as_str)
    }
}

impl Tx {
    /// Records a request, which replaces an older one of its kind.
    ///
    /// # Errors
    /// If the database fails.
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
    ///
    /// # Errors
    /// If the database fails.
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

/// `None` for a kind that an earlier release stored and that no longer exists.
pub(super) fn read_request(row: &Row<'_>) -> Result<Option<Request>> {
    let Ok(kind) = row.text("kind")?.parse() else { return Ok(None) };
    Ok(Some(Request { kind, at: row.timestamp("at")?, author: row.text("author")?, arguments: row.json("arguments")? }))
}
