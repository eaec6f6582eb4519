//! The fields of a request that a path or a query sets from text.

use prost_reflect::{DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, Value};

use super::failure::Failure;

/// Limit for the messages around a query parameter's field. Messages may be recursive.
const MAX_DEPTH: usize = 3;

/// A scalar field of a request, or of a message in it.
#[derive(Debug, Clone)]
pub(super) struct FieldPath {
    /// E.g. `issue.summary`.
    pub(super) name: String,
    pub(super) parents: Vec<FieldDescriptor>,
    pub(super) leaf: FieldDescriptor,
}

impl FieldPath {
    /// The field with a dotted name.
    pub(super) fn named(message: &MessageDescriptor, name: &str) -> Option<Self> {
        let mut names = name.split('.');
        let (mut parents, mut leaf) = (Vec::new(), message.get_field_by_name(names.next()?)?);
        for name in names {
            let inner = leaf.kind().as_message()?.get_field_by_name(name)?;
            parents.push(std::mem::replace(&mut leaf, inner));
        }
        leaf.kind().as_message().is_none().then(|| Self { name: name.to_owned(), parents, leaf })
    }

    /// All fields that a query can set: not those in maps and in lists of messages.
    pub(super) fn all_of(message: &MessageDescriptor) -> Vec<Self> {
        Self::below(message, &[])
    }

    fn below(message: &MessageDescriptor, parents: &[FieldDescriptor]) -> Vec<Self> {
        let of_field = |leaf: FieldDescriptor| match leaf.kind() {
            Kind::Message(_) if leaf.is_list() || leaf.is_map() || parents.len() == MAX_DEPTH => Vec::new(),
            Kind::Message(inner) => Self::below(&inner, &[parents, &[leaf]].concat()),
            _ => {
                let names: Vec<_> = parents.iter().chain([&leaf]).map(FieldDescriptor::name).collect();
                let name = names.join(".");
                vec![Self { name, parents: parents.to_vec(), leaf }]
            }
        };
        message.fields().flat_map(of_field).collect()
    }

    /// The field of the request that has nothing but this one, if there is one.
    pub(super) fn whole_field(&self) -> Option<&FieldDescriptor> {
        let is_wrapper = |field: &FieldDescriptor| field.kind().as_message().is_some_and(|it| it.fields().len() == 1);
        self.parents.iter().all(is_wrapper).then(|| self.parents.first().unwrap_or(&self.leaf))
    }

    /// Sets the field, or appends to it if it is repeated. Refuses to replace another value.
    pub(super) fn set(&self, message: &mut DynamicMessage, text: &str) -> Result<(), Failure> {
        let name = &self.name;
        let value = parse(&self.leaf.kind(), text)
            .map_err(|kind| Failure::invalid_at(name, format_args!("expected {kind}")))?;
        let holder = self.parents.iter().try_fold(message, inner);
        let holder = holder.ok_or_else(|| Failure::internal(format!("{name} is not in a message")))?;
        let is_set = holder.has_field(&self.leaf);
        match holder.get_field_mut(&self.leaf) {
            Value::List(list) => list.push(value),
            old if is_set && *old != value => {
                return Err(Failure::invalid_at(name, "the body has another value than the path"));
            }
            old => *old = value,
        }
        Ok(())
    }
}

/// The message in a field; a new last element if the field is repeated.
fn inner<'a>(message: &'a mut DynamicMessage, field: &FieldDescriptor) -> Option<&'a mut DynamicMessage> {
    match message.get_field_mut(field) {
        Value::List(list) => {
            list.push(Value::default_value(&field.kind()));
            list.last_mut()?.as_message_mut()
        }
        value => value.as_message_mut(),
    }
}

/// The value, or what was expected.
fn parse(kind: &Kind, text: &str) -> Result<Value, String> {
    let (value, expected) = match kind {
        Kind::String => return Ok(Value::String(text.to_owned())),
        Kind::Enum(values) => {
            let names = || values.values().map(|value| value.name().to_owned()).collect::<Vec<_>>().join(", ");
            let value = values.get_value_by_name(text).ok_or_else(|| format!("one of {}", names()))?;
            return Ok(Value::EnumNumber(value.number()));
        }
        Kind::Bool => (text.to_ascii_lowercase().parse().ok().map(Value::Bool), "true or false"),
        Kind::Uint32 | Kind::Fixed32 => (text.parse().ok().map(Value::U32), "an integer from 0 to 4294967295"),
        Kind::Uint64 | Kind::Fixed64 => (text.parse().ok().map(Value::U64), "an unsigned 64-bit integer"),
        Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => (text.parse().ok().map(Value::I32), "a 32-bit integer"),
        Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => (text.parse().ok().map(Value::I64), "a 64-bit integer"),
        Kind::Float => (text.parse().ok().map(Value::F32), "a number"),
        Kind::Double => (text.parse().ok().map(Value::F64), "a number"),
        Kind::Bytes | Kind::Message(_) => (None, "a value in the body"),
    };
    value.ok_or_else(|| expected.to_owned())
}
