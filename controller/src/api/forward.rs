//! Connects the methods of tonic's service traits with the handlers, which are plain `async` functions.
//!
//! The methods have the lifetime bounds of `#[async_trait]`. Under such bounds, rustc does not remember that a type is
//! `Send`, so each method would prove that again for all of `Operations`. A method therefore only forwards, and the
//! future is boxed in a function without bounds.

/// Implements the method `$call` of a service by the function of that name that is in scope.
macro_rules! forward_to_handler {
    ($service:ty, $call:ident, $request:ty, $response:ty) => {
        fn $call<'service, 'future>(
            &'service self,
            request: tonic::Request<$request>,
        ) -> $crate::api::forward::Answer<'future, $response>
        where
            'service: 'future,
            Self: 'future,
        {
            fn boxed(
                service: &$service,
                request: tonic::Request<$request>,
            ) -> $crate::api::forward::Answer<'_, $response> {
                Box::pin($call(service, request))
            }
            boxed(self, request)
        }
    };
}
pub(super) use forward_to_handler;

/// The future that a method of a service returns.
pub(super) type Answer<'a, T> = futures_util::future::BoxFuture<'a, Result<tonic::Response<T>, tonic::Status>>;
