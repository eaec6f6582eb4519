//! Deserializes nodes with serde. The type that is asked for decides how a single value is read.

use serde::de::{
    DeserializeSeed, Deserializer, Error as _, MapAccess, SeqAccess, Visitor,
    value::{MapAccessDeserializer, StrDeserializer},
};
use types::Truth;

use crate::{
    error::Error,
    node::{Content, Entry, Node, Scalar},
};

pub(crate) struct Reader<'n>(pub(crate) &'n Node);

fn integer(text: &str) -> Option<i128> {
    let radix = [("0x", 16), ("0o", 8), ("0b", 2)].into_iter().find(|(prefix, _)| text.starts_with(prefix));
    radix.map_or_else(|| text.parse(), |(_, radix)| i128::from_str_radix(&text[2..], radix)).ok()
}

fn visit_integer<'de, V: Visitor<'de>>(number: i128, visitor: V) -> Result<V::Value, Error> {
    match (u64::try_from(number), i64::try_from(number)) {
        (Ok(number), _) => visitor.visit_u64(number),
        (_, Ok(number)) => visitor.visit_i64(number),
        _ => visitor.visit_i128(number),
    }
}

/// Reads a value of no given type by the core schema of YAML 1.2. Digits with leading zeros stay a text.
fn visit_untyped<'de, V: Visitor<'de>>(scalar: &Scalar, visitor: V) -> Result<V::Value, Error> {
    let text = scalar.text();
    let digits = text.trim_start_matches(['-', '+']);
    let is_padded = digits.len() > 1 && digits.starts_with('0') && digits.bytes().all(|byte| byte.is_ascii_digit());
    if scalar.is_null() {
        visitor.visit_unit()
    } else if !scalar.is_plain() || is_padded || text != scalar.verbatim().trim() {
        visitor.visit_str(text)
    } else if matches!(text, "true" | "True" | "TRUE" | "false" | "False" | "FALSE") {
        visitor.visit_bool(text.eq_ignore_ascii_case("true"))
    } else if let Some(number) = integer(text) {
        visit_integer(number, visitor)
    } else if let Some(number) = text.parse::<f64>().ok().filter(|number| number.is_finite()) {
        visitor.visit_f64(number)
    } else {
        visitor.visit_str(text)
    }
}

macro_rules! integers {
    ($($method:ident)+) => { $(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            match self.0.as_scalar().and_then(|scalar| integer(scalar.text())) {
                Some(number) => visit_integer(number, visitor),
                None if self.0.is_null() => Err(Error::custom("is empty: expected a number")),
                None => self.deserialize_any(visitor),
            }
        }
    )+ };
}

macro_rules! texts {
    ($($method:ident)+) => { $(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            match self.0.as_scalar() {
                Some(scalar) => visitor.visit_str(scalar.text()),
                None => self.deserialize_any(visitor),
            }
        }
    )+ };
}

impl<'de> Deserializer<'de> for Reader<'_> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match &self.0.content {
            Content::Scalar(scalar) => visit_untyped(scalar, visitor),
            Content::List(items) => {
                let mut access = Items { items, next: 0 };
                let value = visitor.visit_seq(&mut access)?;
                if access.next < items.len() {
                    return Err(Error::custom(format_args!("has more than {} items", access.next)));
                }
                Ok(value)
            }
            Content::Mapping(entries) => visitor.visit_map(Entries::new(entries)),
        }
    }

    integers! {
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64
        deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64
    }

    texts! { deserialize_str deserialize_string deserialize_char deserialize_identifier }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let Some(text) = self.0.as_scalar().map(Scalar::text) else { return self.deserialize_any(visitor) };
        match text.parse::<Truth>() {
            Ok(Truth(value)) => visitor.visit_bool(value),
            Err(error) => Err(Error::custom(error.about(text))),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.0.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.0.is_null() { visitor.visit_seq(Items { items: &[], next: 0 }) } else { self.deserialize_any(visitor) }
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match &self.0.content {
            Content::Mapping(entries) => visitor.visit_map(Entries::new(entries)),
            _ if self.0.is_null() => visitor.visit_map(Entries::new(&[])),
            // The value is not quoted: it may be all of a file of another kind.
            _ => Err(Error::custom("expected a mapping (`key: value`)")),
        }
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_map(visitor)
    }

    /// A variant is its name, or a mapping from its name to its content.
    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        match &self.0.content {
            Content::Scalar(scalar) => visitor.visit_enum(StrDeserializer::<Error>::new(scalar.text())),
            Content::Mapping(entries) if entries.len() == 1 => {
                visitor.visit_enum(MapAccessDeserializer::new(Entries::new(entries)))
            }
            _ => Err(Error::custom("expected a name, or a mapping with one key")),
        }
    }

    serde::forward_to_deserialize_any! { i128 u128 f32 f64 bytes byte_buf unit unit_struct tuple tuple_struct ignored_any }
}

struct Items<'n> {
    items: &'n [Node],
    next: usize,
}

impl<'de> SeqAccess<'de> for Items<'_> {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        let place = self.next;
        let Some(item) = self.items.get(place) else { return Ok(None) };
        self.next += 1;
        seed.deserialize(Reader(item)).map(Some).map_err(|error| error.inside(&format!("[{place}]"), item.line))
    }
}

struct Entries<'n> {
    rest: std::slice::Iter<'n, Entry>,
    current: Option<&'n Entry>,
}

impl<'n> Entries<'n> {
    fn new(entries: &'n [Entry]) -> Self {
        Self { rest: entries.iter(), current: None }
    }
}

impl<'de> MapAccess<'de> for Entries<'_> {
    type Error = Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        self.current = self.rest.next();
        let Some(entry) = self.current else { return Ok(None) };
        let key = Node { line: entry.line, content: Content::Scalar(entry.key.clone()) };
        seed.deserialize(Reader(&key)).map(Some).map_err(|error| match types::typographic_hint(entry.key.text()) {
            Some(hint) => Error::new(entry.line, format!("{}; {hint}", error.message())),
            None => error.inside("", entry.line),
        })
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Error> {
        let entry = self.current.take().ok_or_else(|| Error::custom("a value has no key"))?;
        let inside = |error: Error| error.inside(&format!(".{}", entry.key.text().escape_default()), entry.line);
        seed.deserialize(Reader(&entry.value)).map_err(inside)
    }
}
