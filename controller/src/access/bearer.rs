//! Reads the token of a request from its header `authorization` (RFC 6750, section 2.1). No error repeats any of it.

use store::TokenSecret;
use tonic::{
    Status,
    codegen::http::{HeaderMap, header::AUTHORIZATION},
};

use crate::listen::{PeerInfo, is_of_this_machine};

/// The token that a request has, if it has the header.
pub(super) fn bearer_token<'a>(
    headers: &'a HeaderMap,
    peer: Option<&PeerInfo>,
    has_tls: bool,
) -> Result<Option<&'a str>, Status> {
    let mut values = headers.get_all(AUTHORIZATION).into_iter();
    let Some(value) = values.next() else { return Ok(None) };
    if !has_tls && !peer.is_some_and(is_of_this_machine) {
        return Err(Status::unauthenticated(
            "beyond loopback, a token needs TLS: revoke this one, which was sent unencrypted",
        ));
    }
    match (value.to_str().ok().and_then(|value| value.split_once(' ')), values.next()) {
        (Some((scheme, token)), None) if scheme.eq_ignore_ascii_case("bearer") => Ok(Some(token.trim())),
        _ => Err(Status::unauthenticated("the request needs exactly one header `Authorization: Bearer TOKEN`")),
    }
}

/// Whether a request has something that looks like one of this product's tokens.
pub(super) fn has_api_token(headers: &HeaderMap) -> bool {
    let mut values = headers.get_all(AUTHORIZATION).into_iter();
    values.any(|value| value.to_str().is_ok_and(|value| value.contains(TokenSecret::PREFIX)))
}

#[cfg(test)]
mod tests {
    use tonic::Code;

    use super::*;

    #[test]
    fn a_token_is_read_from_one_header_and_never_in_the_clear_beyond_loopback() {
        let (taken, refused) = (Ok(Some("secret".to_owned())), Err(Code::Unauthenticated));
        for (values, address, has_tls, expected) in [
            (&[][..], "192.0.2.1:9", false, &Ok(None)),
            (&["Bearer secret"], "192.0.2.1:9", true, &taken),
            (&["Bearer secret"], "192.0.2.1:9", false, &refused),
            (&["bearer  secret"], "127.0.0.1:9", false, &taken),
            (&["Bearer secret"], "[::ffff:127.0.0.1]:9", false, &taken),
            (&["secret"], "127.0.0.1:9", true, &refused),
            (&["Basic secret"], "127.0.0.1:9", true, &refused),
            (&["Bearer secret", "Bearer secret"], "127.0.0.1:9", true, &refused),
        ] {
            let headers: HeaderMap = values.iter().map(|value| (AUTHORIZATION, value.parse().unwrap())).collect();
            let peer = PeerInfo { address: address.parse().unwrap(), names: None };
            let found = bearer_token(&headers, Some(&peer), has_tls).map(|token| token.map(str::to_owned));
            assert!(found.as_ref().err().is_none_or(|status| !status.message().contains("secret")));
            assert_eq!(&found.map_err(|status| status.code()), expected, "{values:?} from {address}");
        }
    }
}
