//! Estimates what the lists and maps of an encoded message take once it is decoded. An empty entry has two bytes on the
//! wire, and hundreds in memory.

use std::{collections::HashMap, sync::LazyLock};

use prost::encoding::{DecodeContext, WireType, decode_key, decode_varint, skip_field};
use prost_reflect::{DescriptorPool, FieldDescriptor, Kind, MessageDescriptor};
use tonic::Status;

/// Lists may take a base and a multiple of their message's length, up to a limit.
const BASE_BYTES: usize = 8 << 20;
const MULTIPLE: usize = 16;
const MAX_BYTES: usize = 64 << 20;
/// Limit for the entries of one message's own lists. Every call has a lower one.
const MAX_ENTRIES: usize = 100_000;

/// About what a field takes in its struct, without its text or entries.
const FIELD_BYTES: usize = 32;
/// The most that a number in a list takes. On the wire it has at least one byte.
const NUMBER_BYTES: usize = 8;

/// A field that is a list or a map, or has one in it. No request contains its own type.
struct Listed {
    field: FieldDescriptor,
    /// What each occurrence takes; nothing if the field is not repeated.
    entry_bytes: usize,
    inner: Vec<Listed>,
}

/// By the path of each method, the fields of its request.
static REQUESTS: LazyLock<Result<HashMap<String, Vec<Listed>>, String>> = LazyLock::new(|| {
    let pool = DescriptorPool::decode(proto::DESCRIPTORS).map_err(|error| error.to_string())?;
    let mut requests = HashMap::new();
    for service in pool.services() {
        for rpc in service.methods() {
            requests.insert(format!("/{}/{}", service.full_name(), rpc.name()), listed_in(&rpc.input()));
        }
    }
    Ok(requests)
});

fn listed_in(message: &MessageDescriptor) -> Vec<Listed> {
    let of_field = |field: FieldDescriptor| {
        let kind = field.kind();
        let entry_bytes = if is_repeated(&field) { value_bytes(&kind) } else { 0 };
        let inner = kind.as_message().map(listed_in).unwrap_or_default();
        (entry_bytes > 0 || !inner.is_empty()).then_some(Listed { field, entry_bytes, inner })
    };
    message.fields().filter_map(of_field).collect()
}

fn is_number(kind: &Kind) -> bool {
    !matches!(kind, Kind::String | Kind::Bytes | Kind::Message(_))
}

fn is_repeated(field: &FieldDescriptor) -> bool {
    field.is_list() || field.is_map()
}

/// A message's struct contains those of its single fields, even of absent ones.
fn value_bytes(kind: &Kind) -> usize {
    let of_field = |field: FieldDescriptor| if is_repeated(&field) { FIELD_BYTES } else { value_bytes(&field.kind()) };
    kind.as_message().map_or(FIELD_BYTES, |message| message.fields().map(of_field).sum())
}

/// The bytes that the lists in a request to the method at `path` take.
///
/// # Errors
/// If they are out of proportion to the message, or it is malformed: prost would notice that only after the lists.
pub(super) fn decoded_bytes(path: &str, message: &[u8]) -> Result<usize, Status> {
    let requests = REQUESTS.as_ref().map_err(Status::internal)?;
    let Some(fields) = requests.get(path).filter(|fields| !fields.is_empty()) else { return Ok(0) };
    let allowed = (BASE_BYTES + MULTIPLE * message.len()).min(MAX_BYTES);
    let mut left = allowed;
    spend(fields, message, &mut left)?;
    Ok(allowed - left)
}

fn spend(fields: &[Listed], mut message: &[u8], left: &mut usize) -> Result<(), Status> {
    let malformed = || Status::internal("failed to decode Protobuf message");
    let mut entries = 0;
    while !message.is_empty() {
        let (number, wire_type) = decode_key(&mut message).map_err(|_| malformed())?;
        let listed = fields.iter().find(|listed| listed.field.number() == number);
        let too_many =
            |listed: &Listed| Status::invalid_argument(format!("{}: has too many entries", listed.field.name()));
        if let Some(listed) = listed.filter(|listed| is_number(&listed.field.kind())) {
            // Numbers come one by one, or packed into one occurrence.
            let before = message.len();
            skip_field(wire_type, number, &mut message, DecodeContext::default()).map_err(|_| malformed())?;
            *left = left.checked_sub((before - message.len()) * NUMBER_BYTES).ok_or_else(|| too_many(listed))?;
            continue;
        }
        let Some(listed) = listed.filter(|_| wire_type == WireType::LengthDelimited) else {
            skip_field(wire_type, number, &mut message, DecodeContext::default()).map_err(|_| malformed())?;
            continue;
        };
        let length = decode_varint(&mut message).ok().and_then(|length| usize::try_from(length).ok());
        let (content, rest) = length.and_then(|length| message.split_at_checked(length)).ok_or_else(malformed)?;
        message = rest;
        entries += 1;
        *left =
            left.checked_sub(listed.entry_bytes).filter(|_| entries <= MAX_ENTRIES).ok_or_else(|| too_many(listed))?;
        if !listed.inner.is_empty() {
            spend(&listed.inner, content, left)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_of_the_numbers_that_are_packed_together_counts() {
        let bytes = |count| {
            let port = proto::fabric::PortReading { host_table: vec![1; count], ..Default::default() };
            let status = proto::fabric::FabricStatus { ports: vec![port], ..Default::default() };
            decoded_bytes("/forge.Forge/RecordFabricStatus", &prost::Message::encode_to_vec(&status)).unwrap()
        };
        assert_eq!(bytes(10_000) - bytes(1_000), 9_000 * NUMBER_BYTES);
    }
}
