//! The configuration file.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::{Context as _, Result, ensure};
use kube::config::{KubeConfigOptions, Kubeconfig};
use serde::Deserialize;
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Endpoint, Identity};

const MAX_BYTES: u64 = 1 << 20;
const TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Settings {
    controller: String,
    tls: Option<Tls>,
    /// If absent: that of the environment, or of the pod.
    kubeconfig: Option<PathBuf>,
    pub(crate) namespace: String,
    #[serde(default)]
    pub(crate) node_labels: BTreeMap<String, String>,
    pub(crate) physical_functions: Option<u8>,
    #[serde(skip)]
    directory: PathBuf,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Tls {
    ca: PathBuf,
    cert: PathBuf,
    key: PathBuf,
}

impl Settings {
    pub(crate) fn load(file: &Path) -> Result<Self> {
        let read = || {
            let settings: Self = toml::from_str(&types::read_document(file, MAX_BYTES)?)?;
            let scheme = if settings.tls.is_some() { "https://" } else { "http://" };
            ensure!(
                settings.controller.starts_with(scheme),
                "controller: is https://… with [tls], and http://… without"
            );
            Ok(Self { directory: file.parent().unwrap_or(file).to_owned(), ..settings })
        };
        read().with_context(|| file.display().to_string())
    }

    /// It connects at the first call, and again when the connection is lost.
    pub(crate) fn controller(&self) -> Result<Channel> {
        let mut endpoint = Endpoint::from_shared(self.controller.clone()).context("controller")?;
        if let Some(Tls { ca, cert, key }) = &self.tls {
            let read = |file| fs::read(self.directory.join(file)).with_context(|| format!("cannot read {file:?}"));
            let tls = ClientTlsConfig::new().ca_certificate(Certificate::from_pem(read(ca)?));
            endpoint = endpoint.tls_config(tls.identity(Identity::from_pem(read(cert)?, read(key)?))).context("tls")?;
        }
        Ok(endpoint.connect_timeout(TIMEOUT).timeout(TIMEOUT).connect_lazy())
    }

    pub(crate) async fn kubernetes(&self) -> Result<kube::Client> {
        let config = match &self.kubeconfig {
            Some(file) => {
                let read = Kubeconfig::read_from(self.directory.join(file)).context("kubeconfig")?;
                kube::Config::from_custom_kubeconfig(read, &KubeConfigOptions::default()).await?
            }
            None => kube::Config::infer().await?,
        };
        Ok(kube::Client::try_from(config)?)
    }
}
