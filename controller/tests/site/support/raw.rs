//! Calls any rpc of the descriptors.

use std::time::Duration;

use prost::bytes::{Buf as _, BufMut as _};
use prost_reflect::MethodDescriptor;
use tonic::{
    Request, Status,
    client::Grpc,
    codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder},
    transport::Channel,
};

/// Passes messages on as they are encoded.
struct Raw;

impl Codec for Raw {
    type Encode = Vec<u8>;
    type Decode = Vec<u8>;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for Raw {
    type Item = Vec<u8>;
    type Error = Status;

    fn encode(&mut self, message: Vec<u8>, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.put_slice(&message);
        Ok(())
    }
}

impl Decoder for Raw {
    type Item = Vec<u8>;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Vec<u8>>, Status> {
        Ok(Some(buffer.copy_to_bytes(buffer.remaining()).to_vec()))
    }
}

/// The first message of the response, as text. A stream may have none.
pub(crate) async fn raw_call(
    channel: &Channel,
    rpc: &MethodDescriptor,
    request: Request<Vec<u8>>,
) -> Result<String, Status> {
    let path = format!("/{}/{}", rpc.parent_service().full_name(), rpc.name());
    let mut grpc = Grpc::new(channel.clone());
    grpc.ready().await.unwrap();
    let mut messages = grpc.server_streaming(request, path.parse().unwrap(), Raw).await?.into_inner();
    let limit = Duration::from_secs(if rpc.is_server_streaming() { 1 } else { 100 });
    let first = tokio::time::timeout(limit, messages.message()).await.unwrap_or(Ok(None))?;
    Ok(String::from_utf8_lossy(&first.unwrap_or_default()).into_owned())
}
