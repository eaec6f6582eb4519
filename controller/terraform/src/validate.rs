//! Refuses the values that the site would take for something else.
//!
//! The API cannot tell an empty value from an absent one. So an empty `source` of a rule would match everybody, and an
//! empty `vpc` would come back as the VPC that the site has chosen, for which each plan would replace the server.

use serde_json::Value as Json;

use crate::{
    error::{Error, Result},
    object::{Object, items},
    schema::{Attribute, Mode, Type},
};

pub(crate) fn validate(schema: &[Attribute], config: &Object) -> Result<()> {
    for attribute in schema {
        let value = config.get(attribute.name);
        if let Type::Blocks(inner) = attribute.value_type {
            for block in items(value) {
                validate(inner, &block.clone().into())?;
            }
            continue;
        }
        let is_empty = value == "" || value.as_array().is_some_and(Vec::is_empty);
        if is_empty && !matches!(attribute.mode, Mode::EmptyByDefault | Mode::KeptByDefault) {
            return Err(Error::invalid(attribute.name, "must not be empty"));
        }
        let has_null_entry = value.as_object().is_some_and(|map| map.values().any(Json::is_null));
        if has_null_entry || items(value).contains(&Json::Null) {
            return Err(Error::invalid(attribute.name, "must not contain null"));
        }
    }
    Ok(())
}
