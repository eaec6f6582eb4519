//! A thread of the generator, with connections of its own.

use std::net::Ipv4Addr;

use anyhow::Result;
use tokio::{
    runtime::{Builder, Handle},
    sync::oneshot,
};
use tonic::transport::{Channel, Endpoint};

/// Its tasks end when it is dropped.
pub(super) struct Lane {
    pub(super) runtime: Handle,
    endpoint: Endpoint,
    _stop: oneshot::Sender<()>,
}

impl Lane {
    pub(super) fn start(name: &str, endpoint: Endpoint) -> Result<Self> {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let handle = runtime.handle().clone();
        let (stop, stopped) = oneshot::channel();
        std::thread::Builder::new().name(name.to_owned()).spawn(move || runtime.block_on(stopped))?;
        Ok(Self { runtime: handle, endpoint, _stop: stop })
    }

    /// Opens a connection from a random loopback address, since the controller limits the calls of one address.
    pub(super) async fn connect(&self) -> Result<Channel> {
        let source = Ipv4Addr::new(127, fastrand::u8(128..255), fastrand::u8(..), fastrand::u8(..));
        let endpoint = self.endpoint.clone().local_address(Some(source.into()));
        Ok(self.runtime.spawn(async move { endpoint.connect().await }).await??)
    }
}
