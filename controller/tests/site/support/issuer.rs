//! A real OpenID Connect issuer on loopback.

use std::{net::SocketAddr, process::Command};

use testbed::{Process, real::oidc_packages};

use super::eventually;

pub(crate) struct OidcIssuer {
    pub(crate) address: SocketAddr,
    pub(crate) process: Process,
    _dir: tempfile::TempDir,
}

impl OidcIssuer {
    /// `key` is `rsa` or `ec`. With the address of a web UI, people can sign in to that.
    pub(crate) async fn start(address: SocketAddr, key: &str, web_ui: Option<&str>) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let mut command = Command::new("node");
        command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/site/support/issuer.mjs")).arg(oidc_packages());
        command.args([&address.port().to_string(), key]).args(web_ui);
        let mut process = Process::new("issuer", command, dir.path().join("log"));
        process.start().unwrap();
        eventually("the issuer to listen", async || process.log().contains("listening")).await;
        Self { address, process, _dir: dir }
    }
}
