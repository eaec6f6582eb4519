//! Calls whose requests are encoded in advance, and whose responses are not decoded. They cost the generator little.

use prost::{
    Message,
    bytes::{Buf as _, BufMut as _, Bytes},
};
use tonic::{
    Request, Status,
    client::Grpc,
    codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder},
    codegen::http::uri::PathAndQuery,
    metadata::AsciiMetadataValue,
    transport::Channel,
};

#[derive(Clone)]
pub(super) struct EncodedCall {
    pub(super) path: &'static str,
    message: Bytes,
}

impl EncodedCall {
    pub(super) fn new(path: &'static str, message: &impl Message) -> Self {
        Self { path, message: message.encode_to_vec().into() }
    }

    /// Returns the call with the fields that are set in another message of its type. Protobuf merges what is concatenated.
    pub(super) fn with(&self, fields: &impl Message) -> Self {
        Self { path: self.path, message: [&self.message[..], &fields.encode_to_vec()[..]].concat().into() }
    }

    pub(super) async fn send(&self, channel: &Channel, bearer: Option<&AsciiMetadataValue>) -> Result<(), Status> {
        let mut request = Request::new(self.message.clone());
        if let Some(bearer) = bearer {
            request.metadata_mut().insert("authorization", bearer.clone());
        }
        let mut grpc = Grpc::new(channel.clone()).max_decoding_message_size(usize::MAX);
        grpc.ready().await.map_err(|error| Status::unavailable(error.to_string()))?;
        grpc.unary(request, PathAndQuery::from_static(self.path), Discarding).await.map(drop)
    }
}

struct Discarding;

impl Codec for Discarding {
    type Encode = Bytes;
    type Decode = ();
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for Discarding {
    type Item = Bytes;
    type Error = Status;

    fn encode(&mut self, message: Bytes, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.put_slice(&message);
        Ok(())
    }
}

impl Decoder for Discarding {
    type Item = ();
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<()>, Status> {
        buffer.advance(buffer.remaining());
        Ok(Some(()))
    }
}
