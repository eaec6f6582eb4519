//! Drivers `boot`, `metrics` and `ui`.

use std::{io, os::fd::AsFd as _};

use app::drivers::{Driver, PassError, Schedule, StaticDriver};
use futures_util::{FutureExt as _, future::BoxFuture};
use tokio::net::TcpListener;

/// A server that is started again on the same socket if it ends. Clients wait in the socket's queue meanwhile.
pub(in crate::serve) fn server<F: Future<Output = io::Result<()>> + Send + 'static>(
    name: &'static str,
    listener: TcpListener,
    serve: impl Fn(TcpListener) -> F + Send + 'static,
) -> Box<dyn Driver> {
    Box::new(Server { name, listener, serve: Box::new(move |listener| serve(listener).boxed()) })
}

struct Server {
    name: &'static str,
    listener: TcpListener,
    serve: Box<dyn Fn(TcpListener) -> BoxFuture<'static, io::Result<()>> + Send>,
}

impl StaticDriver for Server {
    fn name(&self) -> &'static str {
        self.name
    }

    fn schedule(&self) -> Schedule {
        Schedule::SERVER
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        let listener =
            self.listener.as_fd().try_clone_to_owned().and_then(|socket| TcpListener::from_std(socket.into()));
        (self.serve)(listener.map_err(PassError::other)?).await.map_err(PassError::other)?;
        Err(PassError::other("the server has ended"))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};

    use app::drivers::Runner;

    use super::*;

    #[tokio::test]
    async fn a_server_that_panics_accepts_again_on_its_address() {
        static HAS_PANICKED: AtomicBool = AtomicBool::new(false);
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let client = tokio::net::TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (accepted, mut peers) = tokio::sync::mpsc::unbounded_channel();
        let mut runner = Runner::default();
        runner.start(server("ui", listener, move |listener| {
            let accepted = accepted.clone();
            async move {
                assert!(HAS_PANICKED.swap(true, Ordering::Relaxed), "the first time");
                accepted.send(listener.accept().await?.1).unwrap();
                std::future::pending().await
            }
        }));
        assert_eq!(peers.recv().await.unwrap(), client.local_addr().unwrap());
        let status = &runner.board().all()["ui"];
        assert_eq!(
            (status.state.name(), &*status.last_error.as_ref().unwrap().1),
            ("running", "panicked: the first time")
        );
    }
}
