//! Reads the one message of a gRPC call, and passes it on only if there is room to decode it.

use std::sync::Arc;

use futures_util::stream;
use http_body_util::{BodyExt as _, StreamBody};
use hyper::{
    Uri,
    body::{Bytes, Frame},
};
use tonic::{Status, body::Body};

use super::{FREE_BYTES, MAX_BODY_BYTES, buffer::Buffer, lists, room::Room};
use crate::priority::CurrentShare;

/// A flag for compression, and the message's length.
pub(crate) const HEADER_BYTES: usize = 5;

/// The body of a call to `method`. It reads nothing until the service asks for it.
pub(crate) fn bounded(body: Body, method: &Uri, room: Arc<Room>) -> Body {
    // The services of health and reflection take only tiny messages, and the latter takes a stream of them.
    if method.path().starts_with("/grpc.") {
        return body;
    }
    let method = method.clone();
    Body::new(StreamBody::new(stream::once(async move { message(body, method, room).await.map(Frame::data) })))
}

async fn message(body: Body, method: Uri, room: Arc<Room>) -> Result<Bytes, Status> {
    let framed = read(body, &room).await?;
    if framed.len() <= FREE_BYTES {
        return Ok(framed.into());
    }
    let examine = move || {
        let lists = lists::decoded_bytes(method.path(), framed.get(HEADER_BYTES..).unwrap_or_default())?;
        // tonic copies the message, and prost its texts.
        room.take(2 * framed.len() + lists, framed.len())?;
        Ok(Bytes::from(framed))
    };
    CurrentShare::get().compute(examine).await.map_err(|error| Status::internal(error.to_string()))?
}

/// The first message with its header. tonic would decode further ones, too, only to drop them.
async fn read(mut body: Body, room: &Room) -> Result<Vec<u8>, Status> {
    let (mut buffer, mut announced) = (Buffer::new(room), None);
    while let Some(frame) = body.frame().await {
        let Ok(chunk) = frame?.into_data() else { continue };
        if announced.is_none_or(|length| buffer.bytes().len() < length) {
            buffer.push(&chunk, announced)?;
            announced = framed_length(buffer.bytes());
        }
        if announced.is_some_and(|length| length > HEADER_BYTES + MAX_BODY_BYTES) {
            // The service refuses it by its header, and names its own limit.
            announced = Some(HEADER_BYTES);
            break;
        }
    }
    let mut framed = buffer.into_bytes();
    // A client that gives a call up ends its body early. tonic would count that as an internal error.
    let Some(length) = announced.filter(|length| *length <= framed.len()) else {
        return Err(Status::invalid_argument("the request has ended before its message"));
    };
    framed.truncate(length);
    Ok(framed)
}

/// The length of the first message with its header, once that has arrived.
fn framed_length(bytes: &[u8]) -> Option<usize> {
    let [_, length @ ..] = *bytes.first_chunk::<HEADER_BYTES>()?;
    Some(usize::try_from(u32::from_be_bytes(length)).unwrap_or(usize::MAX).saturating_add(HEADER_BYTES))
}
