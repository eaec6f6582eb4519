//! Cuts the messages of failed calls, which may repeat whatever a client has sent.

use tonic::{Status, codegen::http};

/// Limit for a word, such as a name, in characters.
const LONGEST_WORD: usize = 256;
/// Clients accept no more bytes of headers by default. A longer message is cut to [`CUT_MESSAGE`] characters.
const LONGEST_MESSAGE: usize = 16 << 10;
const CUT_MESSAGE: usize = 2_000;

/// The response, with its error's message cut if that is too long.
pub(super) fn with_short_error<B>(mut response: http::Response<B>) -> http::Response<B> {
    let is_long = response.headers().get(Status::GRPC_MESSAGE).is_some_and(|message| message.len() > LONGEST_WORD);
    if is_long && let Some(status) = Status::from_header_map(response.headers()) {
        // Fails only for a text that is no header's value, and messages are percent-encoded.
        let _ = Status::new(status.code(), shortened(status.message())).add_header(response.headers_mut());
    }
    response
}

fn shortened(message: &str) -> String {
    let words: String = message.split_inclusive(char::is_whitespace).map(|word| cut(word, LONGEST_WORD)).collect();
    if words.len() > LONGEST_MESSAGE { cut(&words, CUT_MESSAGE) } else { words }
}

/// Keeps both ends, since the cause often follows the name.
fn cut(text: &str, most: usize) -> String {
    let length = text.chars().count();
    if length <= most {
        return text.to_owned();
    }
    let (start, end) = (text.chars().take(most / 2), text.chars().skip(length - most / 4));
    start.chain(['…']).chain(end).collect()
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
        for (name, most) in [("é".repeat(100_000), 300), ("é ".repeat(100_000), CUT_MESSAGE)] {
            let status = answered(&format!("host `{name}` is unknown"));
            let message = status.message();
            assert_eq!(status.code(), tonic::Code::NotFound);
            assert!(message.starts_with("host `é") && message.ends_with("` is unknown"), "{message}");
            assert!(message.chars().count() <= most, "{message}");
        }
    }

    #[test]
    fn a_long_explanation_is_kept() {
        let message = "a fault\n  in a line ".repeat(500);
        assert_eq!(answered(&message).message(), message);
    }
}
