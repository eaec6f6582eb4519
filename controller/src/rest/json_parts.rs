//! Writes a response as JSON, a long list in parts.
//!
//! A decoded message takes many times the memory of an encoded one. So a list stays encoded, and its entries are decoded
//! one by one as the client reads them.

use hyper::body::Bytes;
use prost::encoding::{WireType, decode_key, decode_varint};
use prost_reflect::{DynamicMessage, MessageDescriptor, SerializeOptions};

use super::failure::Failure;

/// As in `sitectl -o json`: the names of the .proto files, numbers as numbers, and also the fields that are empty.
const JSON: SerializeOptions =
    SerializeOptions::new().use_proto_field_name(true).stringify_64_bit_integers(false).skip_default_fields(false);

/// A part ends with the entry that takes it to this size. A message of up to this size is not split.
const PART_BYTES: usize = 64 << 10;

/// A list has its entries in the field with this number, so they come first when it is encoded.
const LIST_FIELD: u32 = 1;

pub(super) fn to_json(message: &DynamicMessage) -> Result<String, Failure> {
    let mut writer = serde_json::Serializer::new(Vec::new());
    message.serialize_with_options(&mut writer, &JSON).map_err(Failure::internal)?;
    String::from_utf8(writer.into_inner()).map_err(Failure::internal)
}

/// The JSON of a long list, as far as it is not written yet.
pub(super) struct JsonParts {
    /// The message without its entries.
    pub(super) other_fields: DynamicMessage,
    entry: MessageDescriptor,
    entries: Bytes,
    before_next_entry: String,
    after_last_entry: String,
}

impl JsonParts {
    /// Returns `None` unless the message is a long list.
    pub(super) fn of(message: MessageDescriptor, encoded: &Bytes) -> Option<Self> {
        let list = message.get_field(LIST_FIELD)?;
        let entry = list.kind().as_message()?.clone();
        let mut rest = encoded.as_ref();
        while let Some((_, after)) = split_entry(rest) {
            rest = after;
        }
        let entries = encoded.slice(..encoded.len() - rest.len());
        if !list.is_list() || entries.len() <= PART_BYTES {
            return None;
        }
        let other_fields = DynamicMessage::decode(message, rest).ok()?;
        let before_next_entry = format!("{{\"{}\":[", list.name());
        let after_last_entry = format!("{}\n", to_json(&other_fields).ok()?.strip_prefix(&before_next_entry)?);
        Some(Self { other_fields, entry, entries, before_next_entry, after_last_entry })
    }

    /// Returns the next part, or `None` after the last.
    pub(super) fn next_part(&mut self) -> Result<Option<String>, Failure> {
        let mut part = String::new();
        while part.len() < PART_BYTES {
            let Some((entry, rest)) = split_entry(&self.entries) else {
                part += &std::mem::take(&mut self.after_last_entry);
                break;
            };
            part += &std::mem::replace(&mut self.before_next_entry, ",".to_owned());
            part += &to_json(&DynamicMessage::decode(self.entry.clone(), entry).map_err(Failure::internal)?)?;
            self.entries = self.entries.slice_ref(rest);
        }
        Ok(if part.is_empty() { None } else { Some(part) })
    }
}

/// Returns the entry at the start of an encoded list, and what follows it.
fn split_entry(mut encoded: &[u8]) -> Option<(&[u8], &[u8])> {
    if decode_key(&mut encoded).ok()? != (LIST_FIELD, WireType::LengthDelimited) {
        return None;
    }
    let length = usize::try_from(decode_varint(&mut encoded).ok()?).ok()?;
    encoded.split_at_checked(length)
}

#[cfg(test)]
mod tests {
    use prost::Message as _;
    use proto::tenants::{SshKey, SshKeys};

    use super::*;

    #[test]
    fn the_parts_are_small_and_make_the_same_text_as_the_whole() {
        let pool = prost_reflect::DescriptorPool::decode(proto::DESCRIPTORS).unwrap();
        let message = pool.get_message_by_name("tenants.SshKeys").unwrap();
        let key = SshKey { public_key: "é\"]".repeat(1_000), ..Default::default() };
        for (count, token) in [(17, ""), (28, "next"), (100, "")] {
            let list = SshKeys { ssh_keys: vec![key.clone(); count], next_page_token: token.to_owned() };
            let encoded = Bytes::from(list.encode_to_vec());
            let mut parts = JsonParts::of(message.clone(), &encoded).unwrap();
            let parts = Vec::from_iter(std::iter::from_fn(|| parts.next_part().unwrap()));
            assert!(parts.iter().all(|part| part.len() < 2 * PART_BYTES));
            assert_eq!(
                parts.concat(),
                to_json(&DynamicMessage::decode(message.clone(), encoded).unwrap()).unwrap() + "\n"
            );
        }
        assert!(JsonParts::of(message, &Bytes::new()).is_none());
    }
}
