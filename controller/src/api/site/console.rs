//! `OpenHostConsole` and `OpenInstanceConsole`: stream what a viewer sees.

use app::{consoles::Viewer, ops::Reason};
use proto::site::ConsoleOutput;
use tokio::sync::{mpsc, watch};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

use super::host_watch::LAST_MESSAGE_TIMEOUT;
use crate::{
    access::Admission,
    api::call::site_status,
    listen::{general_reason, with_reason},
};

/// What a client of a console reads.
pub(super) type ConsoleStream = tonic::codegen::BoxStream<ConsoleOutput>;

pub(super) fn stream(mut viewer: Viewer, admission: Admission, mut stop: watch::Receiver<bool>) -> ConsoleStream {
    let (sender, receiver) = mpsc::channel(4);
    tokio::spawn(async move {
        let forward = async {
            let mut next = ConsoleOutput { ticket: viewer.ticket().to_owned(), data: Vec::new() };
            loop {
                // A client that has disconnected is noticed below.
                let _ = sender.send(Ok(next)).await;
                match viewer.next().await {
                    Ok(data) => next = ConsoleOutput { ticket: String::new(), data },
                    Err(error) => return site_status(error),
                }
            }
        };
        let end = tokio::select! {
            end = forward => end,
            refusal = admission.lost() => {
                let reason = general_reason(refusal.code());
                with_reason(refusal, reason.as_str())
            }
            () = sender.closed() => return,
            // If the sender is gone, this never ends the stream.
            true = async { stop.wait_for(|stopped| *stopped).await.is_ok() } => {
                with_reason(Status::aborted("the controller stops"), Reason::TryAgain.as_str())
            }
        };
        drop(viewer);
        let _ = sender.send_timeout(Err(end), LAST_MESSAGE_TIMEOUT).await;
    });
    Box::pin(ReceiverStream::new(receiver))
}
