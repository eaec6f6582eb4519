//! Turns fields of the snapshot into facts: one macro call per area generates the struct, its serde form, the entries
//! in the dictionary and the getters that guards use. So every fact is both readable and documented.

/// Declares an enumeration with the words that rules and the serialised form use. A variant that ends with a semicolon
/// is the default.
macro_rules! words {
    ($(#[doc = $doc:literal])+ $name:ident { #[doc = $first_doc:literal] $first:ident = $first_word:literal; $($rest:tt)+ }) => {
        words! { $(#[doc = $doc])+ $name { #[doc = $first_doc] $first = $first_word, $($rest)+ } }

        impl Default for $name {
            fn default() -> Self {
                Self::$first
            }
        }
    };
    ($(#[doc = $doc:literal])+ $name:ident { $(#[doc = $variant_doc:literal] $variant:ident = $word:literal),+ $(,)? }) => {
        $(#[doc = $doc])+
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
        pub enum $name {
            $(#[doc = $variant_doc] #[serde(rename = $word)] $variant),+
        }

        impl $name {
            /// The word that rules compare with.
            #[must_use]
            pub fn as_str(self) -> &'static str {
                match self { $(Self::$variant => $word),+ }
            }
        }

        impl $crate::ir::snapshot::field::FactField for $name {
            const KIND: $crate::ir::snapshot::dictionary::FactType =
                $crate::ir::snapshot::dictionary::FactType::Word(&[$($word),+]);
            fn value(&self) -> $crate::ir::snapshot::dictionary::Value<'_> {
                $crate::ir::snapshot::dictionary::Value::Text(self.as_str())
            }
            fn read<'de, D: serde::Deserializer<'de>>(value: D) -> Result<Self, D::Error> {
                serde::Deserialize::deserialize(value)
            }
        }
    };
}
pub(crate) use words;

/// Declares an area: a struct of facts, and facts that are derived from it and the rest of the snapshot.
macro_rules! area {
    (
        $(#[doc = $doc:literal])+
        $name:ident as $area:literal at |$snapshot:ident, $dpu:ident| $place:expr;
        facts { $( [$supplier:expr] $( $(#[doc = $fact_doc:literal])+ $(#[serde($($serde:tt)*)])? $fact:ident : $type:ty, )+ )* }
        raw { $( $(#[doc = $raw_doc:literal])+ $(#[serde($($raw_serde:tt)*)])? $raw:ident : $raw_type:ty, )* }
        derived { $( [$origin:expr] $( $(#[doc = $derived_doc:literal])+ $derived:ident : $kind:ident $(($optional:ident))? = $value:expr $(=> $relation:ident of $timestamp:ident)?, )+ )* }
    ) => {
        $(#[doc = $doc])+
        #[derive(Debug, Clone, Default, PartialEq, serde::Serialize, serde::Deserialize)]
        #[serde(default, deny_unknown_fields)]
        pub struct $name {
            $($( $(#[doc = $fact_doc])+ $(#[serde($($serde)*)])? pub $fact: $type, )+)*
            $( $(#[doc = $raw_doc])+ $(#[serde($($raw_serde)*)])? pub $raw: $raw_type, )*
        }

        impl $name {
            pub(crate) const FACTS: &'static [$crate::ir::snapshot::dictionary::Fact] = &[
                $($( $crate::ir::snapshot::dictionary::Fact {
                    id: Self::$fact,
                    area: $area,
                    name: stringify!($fact),
                    kind: <$type as $crate::ir::snapshot::field::FactField>::KIND,
                    optional: <$type as $crate::ir::snapshot::field::FactField>::OPTIONAL,
                    meaning: concat!($($fact_doc),+),
                    reported: <$type as $crate::ir::snapshot::field::FactField>::REPORTED,
                    supplier: {
                        use $crate::ir::snapshot::dictionary::Supplier::*;
                        $supplier
                    },
                    derived: false,
                    source: None,
                    get: |$snapshot, $dpu| {
                        let _ = ($snapshot, $dpu);
                        $crate::ir::snapshot::field::FactField::value(&$place.$fact)
                    },
                    typed: || <$type as $crate::ir::snapshot::field::FactField>::typed(|$snapshot, $dpu| {
                        let _ = ($snapshot, $dpu);
                        &$place.$fact
                    }),
                    compile: |predicate| <$type as $crate::ir::snapshot::field::FactField>::compile(
                        |$snapshot, $dpu| { let _ = ($snapshot, $dpu); &$place.$fact },
                        predicate,
                    ),
                }, )+)*
                $($( $crate::ir::snapshot::dictionary::Fact {
                    id: Self::$derived,
                    area: $area,
                    name: stringify!($derived),
                    kind: $crate::ir::snapshot::dictionary::FactType::$kind,
                    optional: area!(@optional $($optional)?),
                    meaning: concat!($($derived_doc),+),
                    reported: false,
                    supplier: {
                        use $crate::ir::snapshot::dictionary::Supplier::*;
                        $origin
                    },
                    derived: true,
                    source: area!(@source $($relation $timestamp)?),
                    get: |$snapshot, $dpu| { let _ = ($snapshot, $dpu); $value },
                    typed: || $crate::ir::snapshot::dictionary::FieldGetter::Other,
                    compile: |predicate| $crate::ir::snapshot::predicate::compile_value(
                        |$snapshot, $dpu| { let _ = ($snapshot, $dpu); $value },
                        predicate,
                    ),
                }, )+)*
            ];
        }

        impl $name {
            /// Its serde form without the fields that have their default value.
            pub(super) fn compact(&self) -> impl serde::Serialize {
                use $crate::ir::snapshot::compact::is_default;
                #[derive(serde::Serialize)]
                #[allow(dead_code, reason = "fields that are never serialised")]
                struct CompactArea<'a> {
                    $($( #[serde(skip_serializing_if = "is_default")] $(#[serde($($serde)*)])? $fact: &'a $type, )+)*
                    $( #[serde(skip_serializing_if = "is_default")] $(#[serde($($raw_serde)*)])? $raw: &'a $raw_type, )*
                }
                CompactArea { $($( $fact: &self.$fact, )+)* $( $raw: &self.$raw, )* }
            }
        }

        #[allow(non_upper_case_globals, reason = "the constants are named as the facts are")]
        impl $name {
            $($( $(#[doc = $fact_doc])+ pub const $fact: $crate::ir::snapshot::dictionary::FactId =
                $crate::ir::snapshot::dictionary::FactId::new(concat!($area, ".", stringify!($fact))); )+)*
            $($( $(#[doc = $derived_doc])+ pub const $derived: $crate::ir::snapshot::dictionary::FactId =
                $crate::ir::snapshot::dictionary::FactId::new(concat!($area, ".", stringify!($derived))); )+)*
        }

        impl $crate::ir::snapshot::dictionary::Area for $name {
            const NAME: &'static str = $area;

            fn set<'de, D: serde::Deserializer<'de>>(&mut self, fact: &str, value: D) -> bool {
                let _ = &value;
                match fact {
                    $($( stringify!($fact) => {
                        let read = <$type as $crate::ir::snapshot::field::FactField>::read(value);
                        read.map(|read| self.$fact = read).is_ok()
                    } )+)*
                    _ => false,
                }
            }
        }
    };
    (@source) => { None };
    (@source $relation:ident $timestamp:ident) => {
        Some($crate::ir::snapshot::dictionary::StoredTimestamp {
            timestamp: stringify!($timestamp),
            relation: $crate::ir::snapshot::dictionary::Relation::$relation,
        })
    };
    (@optional) => { false };
    (@optional optional) => { true };
}
pub(crate) use area;
