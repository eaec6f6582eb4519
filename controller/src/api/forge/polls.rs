//! Sends answers to polls as the bytes that were encoded when they last changed. The generated server would need the
//! message, and encode it again. Also sends notifications, for which it would keep a buffer of 8 KiB for each stream.

use std::{
    convert::Infallible,
    future::ready,
    sync::Arc,
    task::{Context, Poll},
};

use prost::bytes::{BufMut as _, Bytes};
use proto::forge::{
    ManagedHostNetworkConfigRequest, NetworkConfigNotification, NetworkConfigWatchRequest, forge_server::ForgeServer,
};
use tonic::{
    Request, Response, Status,
    body::Body,
    codec::{BufferSettings, Codec, EncodeBuf, Encoder},
    codegen::{BoxFuture, http},
    server::{Grpc, NamedService},
};
use tonic_prost::{ProstDecoder, ProstEncoder};
use tower::Service;

use super::service::ForgeService;
use crate::{access::WATCH_CONFIG, api::call::Callers as _};

const POLL: &str = "/forge.Forge/GetManagedHostNetworkConfig";

/// Limit for messages from machines and tenants. Reports have limits for each field, and an instance's config for 128
/// KiB.
const MAX_MESSAGE_BYTES: usize = 2 << 20;

/// Limit for the request of a stream, which has an id and a tag.
const MAX_WATCH_BYTES: usize = 1 << 10;

/// The site protocol on the wire.
#[derive(Clone)]
pub(crate) struct ForgeWire {
    service: Arc<ForgeService>,
    other_calls: ForgeServer<ForgeService>,
}

impl ForgeWire {
    pub(crate) fn new(service: ForgeService) -> Self {
        let service = Arc::new(service);
        let other_calls = ForgeServer::from_arc(Arc::clone(&service)).max_decoding_message_size(MAX_MESSAGE_BYTES);
        Self { service, other_calls }
    }
}

impl NamedService for ForgeWire {
    const NAME: &str = ForgeServer::<ForgeService>::NAME;
}

impl Service<http::Request<Body>> for ForgeWire {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<Self::Response, Infallible>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        if request.uri().path() == WATCH_CONFIG {
            let service = Arc::clone(&self.service);
            let watch = tower::service_fn(move |request: Request<NetworkConfigWatchRequest>| {
                ready(service.notifications(request).map(Response::new))
            });
            return Box::pin(async move {
                Ok(Grpc::new(SmallBuffers)
                    .max_decoding_message_size(MAX_WATCH_BYTES)
                    .server_streaming(watch, request)
                    .await)
            });
        }
        if request.uri().path() != POLL {
            return self.other_calls.call(request);
        }
        let service = Arc::clone(&self.service);
        Box::pin(async move {
            let service = &*service;
            let poll = tower::service_fn(|request: Request<ManagedHostNetworkConfigRequest>| async move {
                service.network_config(&service.caller_of(&request), request.get_ref(), request.metadata()).await
            });
            Ok(Grpc::new(AsEncoded).max_decoding_message_size(MAX_MESSAGE_BYTES).unary(poll, request).await)
        })
    }
}

struct AsEncoded;

impl Codec for AsEncoded {
    type Encode = Bytes;
    type Decode = ManagedHostNetworkConfigRequest;
    type Encoder = Self;
    type Decoder = ProstDecoder<Self::Decode>;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self::Decoder {
        ProstDecoder::new(Default::default())
    }
}

impl Encoder for AsEncoded {
    type Item = Bytes;
    type Error = Status;

    fn encode(&mut self, answer: Bytes, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.put_slice(&answer);
        Ok(())
    }
}

struct SmallBuffers;

impl Codec for SmallBuffers {
    type Encode = NetworkConfigNotification;
    type Decode = NetworkConfigWatchRequest;
    type Encoder = ProstEncoder<Self::Encode>;
    type Decoder = ProstDecoder<Self::Decode>;

    fn encoder(&mut self) -> Self::Encoder {
        ProstEncoder::new(BufferSettings::new(16, 16))
    }

    fn decoder(&mut self) -> Self::Decoder {
        ProstDecoder::new(BufferSettings::new(MAX_WATCH_BYTES, MAX_WATCH_BYTES))
    }
}
