//! Cuts the messages of failed calls, which may repeat whatever a client has sent.

use tonic::{Status, codegen::http};

use super::truncate::truncate;

/// Limit for a word, such as a name, in characters.
const MAX_WORD_CHARS: usize = 256;
/// Clients accept no more bytes of headers by default. A longer message is cut to fit [`TRUNCATED_CHARS`].
const MAX_MESSAGE_BYTES: usize = 16 << 10;
const TRUNCATED_CHARS: usize = 2_000;

/// The response, with its error's message cut if that is too long.
pub(super) fn with_short_error<B>(mut response: http::Response<B>) -> http::Response<B> {
    let is_long = response.headers().get(Status::GRPC_MESSAGE).is_some_and(|message| message.len() > MAX_WORD_CHARS);
    if is_long && let Some(status) = Status::from_header_map(response.headers()) {
        // Fails only for a text that is no header's value, and messages are percent-encoded.
        let _ = Status::new(status.code(), shortened(status.message())).add_header(response.headers_mut());
    }
    response
}

/// Keeps both ends of words and of the message, since the cause often follows the name.
pub(crate) fn shortened(message: &str) -> String {
    let tail = MAX_WORD_CHARS / 4;
    let words = message.split_inclusive(char::is_whitespace);
    let words: String = words.map(|word| truncate(word, MAX_WORD_CHARS - tail, tail)).collect();
    if words.len() > MAX_MESSAGE_BYTES { truncate(&words, TRUNCATED_CHARS / 2, TRUNCATED_CHARS / 4) } else { words }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answered(message: &str) -> Status {
        let response = with_short_error(Status::not_found(message).into_http::<()>());
        Status::from_header_map(response.headers()).unwrap()
    }

    #[test]
    fn a_long_name_is_cut_and_the_cause_is_kept() {
        for (name, max_chars) in [("é".repeat(100_000), 300), ("é ".repeat(100_000), TRUNCATED_CHARS)] {
            let status = answered(&format!("host `{name}` is unknown"));
            let message = status.message();
            assert_eq!(status.code(), tonic::Code::NotFound);
            assert!(message.starts_with("host `é") && message.ends_with("` is unknown"), "{message}");
            assert!(message.chars().count() <= max_chars, "{message}");
        }
    }

    #[test]
    fn a_long_explanation_is_kept() {
        let message = "a fault\n  in a line ".repeat(500);
        assert_eq!(answered(&message).message(), message);
    }
}
