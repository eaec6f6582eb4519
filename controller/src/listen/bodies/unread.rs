//! Bounds the memory of responses that their client has not read yet.
//!
//! A list without a page size can be large, and stays in memory until it is sent. One such response always passes, so
//! that all that is stored stays readable. Further ones are refused until the client has read it.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use futures_util::{FutureExt as _, StreamExt as _, stream};
use http_body_util::{BodyExt as _, BodyStream, StreamBody};
use hyper::{Response, body::Bytes};
use tonic::{Status, body::Body};

use super::FREE_BYTES;
use crate::priority::{SHORTEST_WAIT, retry_after};

/// A tenant may leave this many bytes unread.
const MAX_OF_TENANT: usize = 32 << 20;
/// Any other client may leave this many bytes unread. All operators count as one client.
const MAX_OF_OTHERS: usize = 256 << 20;
/// A response of up to this size is never replaced by a refusal.
const SMALL_BYTES: usize = 256 << 10;

/// The unread bytes of each client. Clones share them.
#[derive(Debug, Clone, Default)]
pub(crate) struct Unread(Arc<Mutex<HashMap<Option<u64>, usize>>>);

impl Unread {
    pub(crate) fn of(&self, client: Option<u64>, is_tenant: bool) -> Outbox {
        Outbox { unread: self.clone(), client, is_tenant }
    }

    fn bytes(&self) -> MutexGuard<'_, HashMap<Option<u64>, usize>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The unread responses of one client.
#[derive(Debug, Clone)]
pub(crate) struct Outbox {
    unread: Unread,
    client: Option<u64>,
    is_tenant: bool,
}

impl Outbox {
    /// Makes a call, and counts its response until that is sent. A response is given up only if its call `only_reads`,
    /// since the client of a change has to learn that it was made.
    pub(crate) async fn count<E>(
        self,
        only_reads: bool,
        call: impl Future<Output = Result<Response<Body>, E>>,
    ) -> Result<Response<Body>, E> {
        // An operator's call is always made: it may be a quarantine.
        if self.is_tenant && self.is_full() {
            return Ok(refusal());
        }
        let (head, mut body) = call.await?.into_parts();
        if head.headers.contains_key(Status::GRPC_STATUS) {
            return Ok(Response::from_parts(head, body));
        }
        // A single message is ready at once. A stream makes its messages only as fast as its client reads them.
        let Some(Some(first)) = tokio::task::unconstrained(body.frame()).now_or_never() else {
            return Ok(Response::from_parts(head, body));
        };
        let length = first.as_ref().ok().and_then(|frame| frame.data_ref()).map_or(0, Bytes::len);
        if only_reads && length > SMALL_BYTES && self.is_full() {
            return Ok(refusal());
        }
        let first = first.map(|frame| frame.map_data(|message| self.hold(message)));
        let frames = stream::iter([first]).chain(BodyStream::new(body));
        Ok(Response::from_parts(head, Body::new(StreamBody::new(frames))))
    }

    fn is_full(&self) -> bool {
        let max = if self.is_tenant { MAX_OF_TENANT } else { MAX_OF_OTHERS };
        self.unread.bytes().get(&self.client).is_some_and(|bytes| *bytes >= max)
    }

    /// Counts a message until the last part of it is dropped.
    fn hold(self, message: Bytes) -> Bytes {
        if message.len() <= FREE_BYTES {
            return message;
        }
        *self.unread.bytes().entry(self.client).or_default() += message.len();
        Bytes::from_owner(Held { message, outbox: self })
    }
}

fn refusal() -> Response<Body> {
    retry_after(SHORTEST_WAIT, "large responses are still unread: read them first, or ask for smaller pages")
        .into_http()
}

struct Held {
    message: Bytes,
    outbox: Outbox,
}

impl AsRef<[u8]> for Held {
    fn as_ref(&self) -> &[u8] {
        &self.message
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        let mut unread = self.outbox.unread.bytes();
        let left = unread.remove(&self.outbox.client).unwrap_or_default().saturating_sub(self.message.len());
        if left > 0 {
            unread.insert(self.outbox.client, left);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use http_body_util::Full;

    use super::*;

    /// Returns the message of a call's response, or `None` if the call is refused.
    async fn call(outbox: &Outbox, only_reads: bool, bytes: usize) -> Option<Bytes> {
        let call = async { Ok::<_, Infallible>(Response::new(Body::new(Full::new(Bytes::from(vec![0; bytes]))))) };
        let Ok(response) = outbox.clone().count(only_reads, call).await;
        response.into_body().frame().await?.unwrap().into_data().ok()
    }

    #[tokio::test]
    async fn a_tenant_gets_any_response_and_has_to_read_it_before_the_next() {
        let unread = Unread::default();
        let tenant = unread.of(Some(1), true);
        let last_byte = call(&tenant, true, 2 * MAX_OF_TENANT).await.unwrap().slice(..1);
        assert!(call(&tenant, true, 1).await.is_none());
        assert!(call(&unread.of(Some(2), true), true, MAX_OF_TENANT).await.is_some());
        drop(last_byte);
        assert!(call(&tenant, true, MAX_OF_TENANT).await.is_some());
        assert!(unread.bytes().is_empty());
    }

    #[tokio::test]
    async fn operators_are_refused_only_further_large_lists() {
        let operators = Unread::default().of(None, false);
        let _unread = call(&operators, true, MAX_OF_OTHERS).await.unwrap();
        assert!(call(&operators, true, SMALL_BYTES + 1).await.is_none());
        assert!(call(&operators, true, SMALL_BYTES).await.is_some());
        assert!(call(&operators, false, SMALL_BYTES + 1).await.is_some());
    }
}
