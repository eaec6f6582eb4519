//! Reads a JSON body in little memory.
//!
//! An object takes most of a kilobyte as a `DynamicMessage`. So the entries of a request's own lists of messages, such
//! as its hosts, are encoded one by one, and each of them, like the rest of the body, may have only so many values.

use std::{collections::BTreeMap, fmt};

use prost::{
    Message as _,
    encoding::{WireType, encode_key, encode_varint},
};
use prost_reflect::{DynamicMessage, MessageDescriptor};
use serde::de::{
    DeserializeSeed, Deserializer, Error as _, IntoDeserializer as _, MapAccess, SeqAccess, Visitor,
    value::MapAccessDeserializer,
};

use super::failure::Failure;

/// Limit for a list of messages. Every call has a lower one.
const MAX_ENTRIES: usize = 20_000;

/// About what an object and any other value take in a `DynamicMessage`.
const OBJECT_BYTES: usize = 768;
const VALUE_BYTES: usize = 128;
/// Limit for those that exist at once.
const MAX_TREE_BYTES: usize = 16 << 20;

/// The message of a request.
pub(super) struct Message {
    /// All fields but the lists of messages.
    pub(super) fields: DynamicMessage,
    /// Those by their number, encoded.
    lists: BTreeMap<u32, Vec<u8>>,
}

impl Message {
    pub(super) fn empty(input: MessageDescriptor) -> Self {
        Self { fields: DynamicMessage::new(input), lists: BTreeMap::new() }
    }

    pub(super) fn from_json(input: MessageDescriptor, json: &[u8]) -> Result<Self, Failure> {
        let (mut reader, mut track) = (serde_json::Deserializer::from_slice(json), serde_path_to_error::Track::new());
        let message = serde_path_to_error::Deserializer::new(&mut reader, &mut track).deserialize_map(Request(input));
        message.and_then(|message| reader.end().map(|()| message)).map_err(|error| {
            let path = track.path();
            let place = if path.iter().next().is_some() { path.to_string() } else { "the body".to_owned() };
            let cause = error.to_string();
            // serde repeats a value of the wrong type, which may be a password.
            match cause.rsplit_once(", expected ").filter(|_| cause.starts_with("invalid ")) {
                Some((_, expected)) => Failure::invalid_at(&place, format_args!("expected {expected}")),
                None => match cause.strip_prefix("unrecognized field name '").and_then(|rest| rest.split_once('\'')) {
                    Some((name, _)) if place == "the body" => Failure::invalid_at(&place, &cause).with_field(name),
                    _ => Failure::invalid_at(&place, cause),
                },
            }
        })
    }

    /// As gRPC sends it: not compressed, after its length.
    pub(super) fn framed(self) -> Result<Vec<u8>, Failure> {
        let length = self.fields.encoded_len() + self.lists.values().map(Vec::len).sum::<usize>();
        let mut frame = Vec::with_capacity(5 + length);
        frame.push(0);
        frame.extend(u32::try_from(length).map_err(Failure::internal)?.to_be_bytes());
        self.fields.encode(&mut frame).map_err(Failure::internal)?;
        self.lists.into_values().for_each(|list| frame.extend_from_slice(&list));
        Ok(frame)
    }
}

/// About the most that [`Message::from_json`] holds at once, besides the body's texts.
///
/// # Errors
/// If that is too much.
pub(super) fn tree_bytes(json: &[u8]) -> Result<usize, Failure> {
    let (mut rest, mut entry, mut largest_entry) = (0, 0, 0);
    let (mut depth, mut is_in_list, mut follows_entry) = (0_usize, false, false);
    let mut bytes = json.iter();
    while let Some(&byte) = bytes.next() {
        let is_in_entry = is_in_list && depth > 2;
        let cost = match byte {
            b'"' => {
                while let Some(&inner) = bytes.next().filter(|inner| **inner != b'"') {
                    if inner == b'\\' {
                        bytes.next();
                    }
                }
                continue;
            }
            b'{' | b'[' => {
                depth += 1;
                if depth == 2 {
                    is_in_list = byte == b'[';
                }
                if byte == b'{' { OBJECT_BYTES } else { VALUE_BYTES }
            }
            b'}' | b']' => {
                depth = depth.saturating_sub(1);
                follows_entry = is_in_entry && depth == 2;
                if follows_entry {
                    entry = 0;
                }
                continue;
            }
            b',' if std::mem::take(&mut follows_entry) => continue,
            b',' => VALUE_BYTES,
            _ => continue,
        };
        *(if is_in_list && depth > 2 { &mut entry } else { &mut rest }) += cost;
        largest_entry = largest_entry.max(entry);
        if rest + largest_entry > MAX_TREE_BYTES {
            return Err(Failure::invalid("the body: a list or a map has too many entries"));
        }
    }
    Ok(rest + largest_entry)
}

/// Reads the outermost object.
struct Request(MessageDescriptor);

impl<'de> Visitor<'de> for Request {
    type Value = Message;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a map")
    }

    fn visit_map<A: MapAccess<'de>>(self, object: A) -> Result<Message, A::Error> {
        let mut lists = BTreeMap::new();
        let others = WithoutLists { object, input: &self.0, lists: &mut lists };
        let fields = DynamicMessage::deserialize(self.0.clone(), MapAccessDeserializer::new(others))?;
        Ok(Message { fields, lists })
    }
}

/// An object without its lists of messages, which go to `lists`.
struct WithoutLists<'a, A> {
    object: A,
    input: &'a MessageDescriptor,
    lists: &'a mut BTreeMap<u32, Vec<u8>>,
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for WithoutLists<'_, A> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, A::Error> {
        while let Some(key) = self.object.next_key::<String>()? {
            let field = self.input.get_field_by_json_name(&key).or_else(|| self.input.get_field_by_name(&key));
            let list = field.filter(|field| field.is_list()).and_then(|field| {
                let entry = field.kind().as_message()?.clone();
                Some(List { number: field.number(), entry })
            });
            let Some(list) = list else { return seed.deserialize(key.into_deserializer()).map(Some) };
            let number = list.number;
            self.lists.extend(self.object.next_value_seed(list)?.map(|encoded| (number, encoded)));
        }
        Ok(None)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, A::Error> {
        self.object.next_value_seed(seed)
    }
}

/// Encodes a list of messages; `None` for null.
struct List {
    number: u32,
    entry: MessageDescriptor,
}

impl<'de> DeserializeSeed<'de> for List {
    type Value = Option<Vec<u8>>;

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<Self::Value, D::Error> {
        json.deserialize_option(self)
    }
}

impl<'de> Visitor<'de> for List {
    type Value = Option<Vec<u8>>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }

    fn visit_none<E>(self) -> Result<Self::Value, E> {
        Ok(None)
    }

    fn visit_some<D: Deserializer<'de>>(self, json: D) -> Result<Self::Value, D::Error> {
        json.deserialize_seq(self)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut entries: A) -> Result<Self::Value, A::Error> {
        let mut encoded = Vec::new();
        for _ in 0..=MAX_ENTRIES {
            let Some(entry) = entries.next_element_seed(self.entry.clone())? else { return Ok(Some(encoded)) };
            encode_key(self.number, WireType::LengthDelimited, &mut encoded);
            encode_varint(entry.encoded_len() as u64, &mut encoded);
            entry.encode(&mut encoded).map_err(A::Error::custom)?;
        }
        Err(A::Error::custom("has too many entries"))
    }
}
