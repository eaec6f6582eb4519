//! `DiscoverHosts`: runs discovery, and streams its progress.

use app::ops::{Caller, OpError};
use proto::site::{DiscoverHostsRequest, DiscoveryProgress};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

use super::service::SiteService;
use crate::{access::Admission, api::call::site_status};

/// Messages that wait for a slow client. Further progress is dropped.
const BUFFER_SIZE: usize = 64;

/// What a client of `DiscoverHosts` reads.
pub(super) type DiscoveryStream = tonic::codegen::BoxStream<DiscoveryProgress>;

impl SiteService {
    pub(super) fn discover(
        &self,
        caller: Caller,
        admission: Admission,
        request: DiscoverHostsRequest,
    ) -> Result<DiscoveryStream, OpError> {
        let explorer = self.explorer.clone();
        let explorer =
            explorer.ok_or_else(|| OpError::FailedPrecondition("this controller calls no BMCs".to_owned()))?;
        let (sender, receiver) = mpsc::channel(BUFFER_SIZE);
        let (mut stop, steps) = (self.stop.clone(), sender.clone());
        let progress = move |step: &str, done: usize, total: usize| {
            let [done, total] = [done, total].map(|count| u32::try_from(count).unwrap_or(u32::MAX));
            let _ = steps.try_send(Ok(DiscoveryProgress { step: step.to_owned(), done, total, report: None }));
        };
        tokio::spawn(async move {
            let last = tokio::select! {
                report = explorer.discover(&caller, &request, &progress) => report.map_err(site_status),
                refusal = admission.lost() => Err(refusal),
                () = sender.closed() => return,
                // If the sender is gone, this never ends the stream.
                true = async { stop.wait_for(|stopped| *stopped).await.is_ok() } => {
                    Err(Status::unavailable("the controller is stopping"))
                }
            };
            let last = last.map(|report| DiscoveryProgress { report: Some(report), ..DiscoveryProgress::default() });
            let _ = sender.send(last).await;
        });
        Ok(Box::pin(ReceiverStream::new(receiver)))
    }
}
