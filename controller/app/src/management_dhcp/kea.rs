//! Commands to Kea's DHCPv4 server, over its control socket. Each has a connection of its own.

use std::{io, net::Ipv4Addr, path::PathBuf, time::Duration};

use fleet::Lease;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::UnixStream,
};
use types::{Timestamp, one_line};

use super::lease_time::kind_of;

const QUERY_TIMEOUT: Duration = Duration::from_secs(10);
/// Kea parses every reservation, and reads its lease file again.
const CONFIG_TIMEOUT: Duration = Duration::from_secs(600);
const LEASES_PER_PAGE: usize = 1_000;
/// Limit for an answer. A page of leases has less than a MiB.
const MAX_ANSWER_BYTES: u64 = 16 << 20;

const SOCKET_ACCESS: &str = "the controller has to be in Kea's group, and that group has to be able to write to the \
    socket: see docs/boot.md";

/// Result codes of commands.
const SUCCESS: u8 = 0;
const UNSUPPORTED: u8 = 2;
const EMPTY: u8 = 3;

/// Why a command failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum KeaError {
    #[error("Kea does not answer at {socket}: {cause}")]
    Unreachable { socket: String, cause: String },
    #[error("Kea refuses `{command}`: {text}")]
    Refused { command: &'static str, text: String },
    #[error("Kea does not know `{0}`; the commands for leases need its hook library libdhcp_lease_cmds.so")]
    Unsupported(&'static str),
    #[error("Kea's answer to `{command}` is invalid: {cause}")]
    Invalid { command: &'static str, cause: serde_json::Error },
}

/// A Kea server, by its control socket.
#[derive(Debug)]
pub(super) struct Kea(pub(super) PathBuf);

#[derive(Deserialize)]
struct Answer {
    result: u8,
    #[serde(default)]
    text: String,
    #[serde(default)]
    arguments: Value,
}

#[derive(Deserialize)]
struct LeasePage {
    #[serde(default)]
    leases: Vec<KeaLease>,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct KeaLease {
    ip_address: Ipv4Addr,
    #[serde(default)]
    hw_address: String,
    /// The client's last transaction, in seconds since the epoch.
    cltt: u64,
    valid_lft: u64,
    /// 0 unless it is declined, reclaimed or released.
    state: u8,
}

impl KeaLease {
    fn assigned(&self) -> Option<Lease> {
        let mac = self.hw_address.parse().ok().filter(|_| self.state == 0)?;
        let renewed_at = Timestamp::from_micros(self.cltt.checked_mul(1_000_000)?);
        let expires_at = renewed_at.after(Duration::from_secs(self.valid_lft));
        Some(Lease { address: self.ip_address, mac, kind: kind_of(self.valid_lft), renewed_at, expires_at })
    }
}

impl Kea {
    /// The tag of the configuration that it runs.
    pub(super) async fn server_tag(&self) -> Result<String, KeaError> {
        Ok(self.query("server-tag-get", json!({})).await?["server-tag"].as_str().unwrap_or_default().to_owned())
    }

    /// How many leases it has given or renewed since its start.
    pub(super) async fn acks_sent(&self) -> Result<Option<u64>, KeaError> {
        Ok(self.query("statistic-get", json!({"name": "pkt4-ack-sent"})).await?["pkt4-ack-sent"][0][0].as_u64())
    }

    /// Why it cannot listen on some of its interfaces.
    pub(super) async fn socket_errors(&self) -> Result<Vec<String>, KeaError> {
        let status = self.query("status-get", json!({})).await?;
        let errors = status["sockets"]["errors"].as_array().into_iter().flatten();
        Ok(errors.filter_map(Value::as_str).map(one_line).collect())
    }

    /// All leases that clients hold.
    pub(super) async fn leases(&self) -> Result<Vec<Lease>, KeaError> {
        const COMMAND: &str = "lease4-get-page";
        let (mut all, mut from) = (Vec::new(), "start".to_owned());
        loop {
            let page = self.query(COMMAND, json!({"from": from, "limit": LEASES_PER_PAGE})).await?;
            let LeasePage { leases } =
                serde_json::from_value(page).map_err(|cause| KeaError::Invalid { command: COMMAND, cause })?;
            all.extend(leases.iter().filter_map(KeaLease::assigned));
            match leases.last().filter(|_| leases.len() == LEASES_PER_PAGE) {
                Some(last) => from = last.ip_address.to_string(),
                None => return Ok(all),
            }
        }
    }

    /// The configuration that it runs.
    pub(super) async fn config(&self) -> Result<String, KeaError> {
        let config = self.send("config-get", "{}", CONFIG_TIMEOUT).await?;
        Ok(json!({"Dhcp4": config["Dhcp4"]}).to_string())
    }

    /// Has it check a configuration, which changes nothing.
    pub(super) async fn test_config(&self, config: &str) -> Result<(), KeaError> {
        self.send("config-test", config, CONFIG_TIMEOUT).await.map(drop)
    }

    /// Has it load a configuration. If it refuses, it answers no client until it has loaded another.
    pub(super) async fn set_config(&self, config: &str) -> Result<(), KeaError> {
        self.send("config-set", config, CONFIG_TIMEOUT).await.map(drop)
    }

    async fn query(&self, command: &'static str, arguments: Value) -> Result<Value, KeaError> {
        self.send(command, &arguments.to_string(), QUERY_TIMEOUT).await
    }

    async fn send(&self, command: &'static str, arguments: &str, limit: Duration) -> Result<Value, KeaError> {
        let exchange = async {
            let mut stream = UnixStream::connect(&self.0).await?;
            let request = format!(r#"{{"command": "{command}", "arguments": {}}}"#, arguments.trim());
            stream.write_all(request.as_bytes()).await?;
            let mut answer = Vec::new();
            if stream.take(MAX_ANSWER_BYTES + 1).read_to_end(&mut answer).await? as u64 > MAX_ANSWER_BYTES {
                return Err(io::Error::other(format!("its answer has more than {MAX_ANSWER_BYTES} bytes")));
            }
            io::Result::Ok(answer)
        };
        let answer =
            tokio::time::timeout(limit, exchange).await.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
        let answer = answer.map_err(|error| KeaError::Unreachable {
            socket: self.0.display().to_string(),
            cause: match error.kind() {
                io::ErrorKind::PermissionDenied => format!("{error}; {SOCKET_ACCESS}"),
                _ => error.to_string(),
            },
        })?;
        let answer: Answer = serde_json::from_slice(&answer).map_err(|cause| KeaError::Invalid { command, cause })?;
        match answer.result {
            SUCCESS | EMPTY => Ok(answer.arguments),
            UNSUPPORTED => Err(KeaError::Unsupported(command)),
            _ => Err(KeaError::Refused { command, text: one_line(&answer.text) }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_answer_without_end_is_cut_off() {
        let dir = tempfile::tempdir().unwrap();
        let kea = Kea(dir.path().join("kea"));
        let socket = tokio::net::UnixListener::bind(&kea.0).unwrap();
        tokio::spawn(async move {
            let (mut stream, _) = socket.accept().await.unwrap();
            while stream.write_all(&[b' '; 8192]).await.is_ok() {}
        });
        let error = kea.set_config("{}").await.unwrap_err().to_string();
        assert!(error.contains("its answer has more than 16777216 bytes"), "{error}");
    }
}
