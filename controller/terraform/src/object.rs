//! The values of a resource's attributes, and their encoding as MessagePack.

use std::collections::BTreeMap;

use rmpv::Value as Packed;
use serde_json::{Map, Value as Json};

use crate::error::{Error, Result};

/// MessagePack's extension with this number stands for a value that is "known after apply".
const UNKNOWN_EXTENSION: i8 = 0;

/// The value of one attribute.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Value {
    Known(Json),
    /// The value, or a part of it, is not known yet. A plan has to return it as it came.
    Unknown(Packed),
}

impl Value {
    pub(crate) fn unknown() -> Self {
        Self::Unknown(Packed::Ext(UNKNOWN_EXTENSION, vec![0]))
    }
}

/// The attributes of a resource in a configuration, a plan or a state.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Object(BTreeMap<String, Value>);

impl Object {
    pub(crate) fn value(&self, name: &str) -> &Value {
        self.0.get(name).unwrap_or(&Value::Known(Json::Null))
    }

    pub(crate) fn has_unknown(&self, names: &[&str]) -> bool {
        names.iter().any(|name| self.is_unknown(name))
    }

    pub(crate) fn is_unknown(&self, name: &str) -> bool {
        matches!(self.value(name), Value::Unknown(_))
    }

    /// Returns null for an attribute that is absent or unknown.
    pub(crate) fn get(&self, name: &str) -> &Json {
        match self.value(name) {
            Value::Known(json) => json,
            Value::Unknown(_) => &Json::Null,
        }
    }

    /// Returns an attribute with null for each part of it that is not known yet.
    pub(crate) fn known_part(&self, name: &str) -> Json {
        match self.value(name) {
            Value::Known(json) => json.clone(),
            Value::Unknown(packed) => unpack_known(packed),
        }
    }

    pub(crate) fn text(&self, name: &str) -> &str {
        text(self.get(name))
    }

    pub(crate) fn is_true(&self, name: &str) -> bool {
        self.get(name) == true
    }

    pub(crate) fn set(&mut self, name: &str, json: impl Into<Json>) {
        self.set_value(name, Value::Known(json.into()));
    }

    pub(crate) fn set_value(&mut self, name: &str, value: Value) {
        self.0.insert(name.to_owned(), value);
    }

    /// Returns the body of a request with those of these attributes that have a value.
    pub(crate) fn body(&self, names: &[&str]) -> Map<String, Json> {
        let given = names.iter().filter(|name| !self.get(name).is_null());
        given.map(|name| ((*name).to_owned(), self.get(name).clone())).collect()
    }

    /// Returns `None` for null, which stands for a resource that does not exist.
    pub(crate) fn decode(mut bytes: &[u8]) -> Result<Option<Self>> {
        let entries = match rmpv::decode::read_value(&mut bytes) {
            Ok(Packed::Nil) => return Ok(None),
            Ok(Packed::Map(entries)) => entries,
            _ => return Err(Error::Protocol("a value that is no object")),
        };
        let mut object = Self::default();
        for (name, packed) in entries {
            let name = name.as_str().ok_or(Error::Protocol("an attribute without a name"))?;
            match unpack(&packed) {
                Some(json) => object.set(name, json),
                None => object.set_value(name, Value::Unknown(packed)),
            }
        }
        Ok(Some(object))
    }

    pub(crate) fn encode(object: Option<&Self>) -> Vec<u8> {
        let entry = |(name, value): (&String, &Value)| match value {
            Value::Known(json) => (Packed::from(name.as_str()), pack(json)),
            Value::Unknown(packed) => (Packed::from(name.as_str()), packed.clone()),
        };
        let packed = object.map_or(Packed::Nil, |object| Packed::Map(object.0.iter().map(entry).collect()));
        let mut bytes = Vec::new();
        // Writing to a vector cannot fail.
        let _ = rmpv::encode::write_value(&mut bytes, &packed);
        bytes
    }
}

impl From<Json> for Object {
    fn from(json: Json) -> Self {
        let Json::Object(fields) = json else { return Self::default() };
        Self(fields.into_iter().map(|(name, json)| (name, Value::Known(json))).collect())
    }
}

/// Returns an empty text for anything but a text.
pub(crate) fn text(json: &Json) -> &str {
    json.as_str().unwrap_or_default()
}

/// Returns an empty list for anything but a list.
pub(crate) fn items(json: &Json) -> &[Json] {
    json.as_array().map_or(&[], Vec::as_slice)
}

/// Returns `None` if any part of the value is unknown.
fn unpack(packed: &Packed) -> Option<Json> {
    match packed {
        Packed::Nil => Some(Json::Null),
        Packed::Boolean(flag) => Some(Json::from(*flag)),
        Packed::Integer(number) => number.as_i64().map(Json::from),
        Packed::F32(_) | Packed::F64(_) => packed.as_f64().map(Json::from),
        Packed::String(text) => text.as_str().map(Json::from),
        Packed::Array(items) => items.iter().map(unpack).collect(),
        Packed::Map(entries) => entries.iter().map(|(key, value)| Some((key.as_str()?, unpack(value)?))).collect(),
        Packed::Binary(_) | Packed::Ext(..) => None,
    }
}

fn unpack_known(packed: &Packed) -> Json {
    match packed {
        Packed::Array(items) => items.iter().map(unpack_known).collect(),
        Packed::Map(entries) => {
            entries.iter().filter_map(|(key, value)| Some((key.as_str()?, unpack_known(value)))).collect()
        }
        _ => unpack(packed).unwrap_or_default(),
    }
}

fn pack(json: &Json) -> Packed {
    match json {
        Json::Null => Packed::Nil,
        Json::Bool(flag) => Packed::from(*flag),
        Json::Number(number) => match number.as_i64() {
            Some(whole) => Packed::from(whole),
            None => number.as_f64().map_or(Packed::Nil, Packed::from),
        },
        Json::String(text) => Packed::from(text.as_str()),
        Json::Array(items) => Packed::Array(items.iter().map(pack).collect()),
        Json::Object(fields) => {
            Packed::Map(fields.iter().map(|(key, json)| (key.as_str().into(), pack(json))).collect())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partly_unknown_value_is_returned_as_it_came() {
        // This is {"a": ["x", unknown], "b": 7}.
        let bytes = b"\x82\xa1a\x92\xa1x\xd4\x00\x00\xa1b\x07";
        let object = Object::decode(bytes).unwrap().unwrap();
        assert!(object.is_unknown("a"));
        assert_eq!(object.get("b"), 7);
        assert_eq!(object.known_part("a"), serde_json::json!(["x", null]));
        assert_eq!(Object::encode(Some(&object)), bytes);
    }

    #[test]
    fn only_null_stands_for_no_resource() {
        assert_eq!(Object::decode(&Object::encode(None)).unwrap(), None);
        assert!(Object::decode(b"").is_err());
        assert!(Object::decode(b"\x82\xa1a").is_err());
    }
}
