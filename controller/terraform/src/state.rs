//! Brings what the site shows into the state.
//!
//! The state keeps the configuration's spelling for as long as the site's value means the same. Otherwise each plan
//! would show a change, for example because the site stores `80,443` as two rules.

use serde_json::{Value as Json, json};

use crate::{
    error::{Error, Result},
    object::{Object, text},
    owner::Owner,
    schema::Attribute,
};

/// What OpenTofu stores for the provider beside a state or a plan, and shows to nobody.
#[derive(Debug, Default)]
pub(crate) struct Private {
    /// What the site last showed for the attributes that it shows differently.
    shown: serde_json::Map<String, Json>,
    owner: Option<Owner>,
    /// The fault of a planned replacement. Its deletion sees no configuration, so the plan passes the fault on here.
    pub(crate) fault: Option<String>,
    /// The resource as it was when its update was planned. The provider learns of `-replace` only when it plans the
    /// successor, and then sees no prior state.
    pub(crate) predecessor: Option<Predecessor>,
    /// What the deletion in a planned replacement has to know of the successor. It is null in any other plan.
    pub(crate) successor: Json,
}

/// What the plan of a successor has to know of the resource that it replaces.
#[derive(Debug, Clone)]
pub(crate) struct Predecessor {
    pub(crate) id: String,
    pub(crate) name: String,
    pub(crate) is_protected: bool,
}

impl Private {
    /// A new or imported resource has no bytes yet.
    pub(crate) fn decode(bytes: &[u8]) -> Self {
        let json: Json = serde_json::from_slice(bytes).unwrap_or_default();
        Self {
            shown: json["shown"].as_object().cloned().unwrap_or_default(),
            fault: json["fault"].as_str().map(str::to_owned),
            successor: json["successor"].clone(),
            owner: Owner::decode(&json["owner"]),
            predecessor: json["predecessor"]["id"].as_str().map(|id| Predecessor {
                id: id.to_owned(),
                name: text(&json["predecessor"]["name"]).to_owned(),
                is_protected: json["predecessor"]["is_protected"] == true,
            }),
        }
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let owner = self.owner.as_ref().map(Owner::encode);
        let predecessor = self
            .predecessor
            .as_ref()
            .map(|one| json!({"id": one.id, "name": one.name, "is_protected": one.is_protected}));
        json!({"shown": self.shown, "owner": owner, "fault": self.fault, "predecessor": predecessor, "successor": self.successor})
            .to_string()
            .into_bytes()
    }

    /// Refuses the resource of another tenant or site. One that has no owner yet gets this one.
    pub(crate) fn claim_for(&mut self, present: &Owner) -> Result<()> {
        match &self.owner {
            Some(stored) if stored != present => {
                Err(Error::OtherOwner { stored: stored.clone(), present: present.clone() })
            }
            Some(_) => Ok(()),
            None => {
                // A state without an owner can have keys that the site lacks. They must show as a drift, to be sent.
                self.shown.remove("ssh_keys");
                self.owner = Some(present.clone());
                Ok(())
            }
        }
    }

    pub(crate) fn remember(&mut self, attribute: &Attribute, shown: &Object) {
        if attribute.is_shown_differently {
            self.shown.insert(attribute.name.to_owned(), shown.get(attribute.name).clone());
        }
    }
}

/// Returns a state with exactly the attributes of the schema. Those that the source lacks are empty.
pub(crate) fn conform(schema: &[Attribute], source: &Object) -> Object {
    let mut state = Object::default();
    for attribute in schema {
        match source.get(attribute.name) {
            Json::Null => state.set(attribute.name, attribute.value_type.empty()),
            value => state.set(attribute.name, value.clone()),
        }
    }
    state
}

/// Returns the state after a write: the plan, with the site's values for what the plan did not know.
pub(crate) fn fill_unknown(schema: &[Attribute], planned: &Object, shown: &Object) -> Object {
    let mut state = planned.clone();
    for attribute in schema.iter().filter(|attribute| planned.is_unknown(attribute.name)) {
        state.set(attribute.name, shown.get(attribute.name).clone());
    }
    conform(schema, &state)
}

/// Takes over what has changed at the site. An attribute that the site does not show stays as it is.
pub(crate) fn refresh(schema: &[Attribute], state: &mut Object, private: &mut Private, shown: &Object) {
    for attribute in schema.iter().filter(|attribute| attribute.is_refreshed) {
        let value = shown.get(attribute.name);
        let is_as_before = private.shown.get(attribute.name) == Some(value);
        if !value.is_null() && !is_as_before && !(attribute.is_same)(state.get(attribute.name), value) {
            state.set(attribute.name, value.clone());
        }
        private.remember(attribute, shown);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::{Mode, Type};

    const URL: Attribute = Attribute::new("url", Type::Text, Mode::Required, "").shown_differently();

    #[test]
    fn a_released_state_learns_its_owner_and_then_refuses_another() {
        let owner = |tenant: &str, created_at: &str| Owner { tenant: tenant.into(), created_at: created_at.into() };
        let mut private = Private::decode(br#"{"shown": {}, "fault": null, "was_protected": false}"#);
        private.claim_for(&owner("staging", "Monday")).unwrap();
        let mut private = Private::decode(&private.encode());
        assert!(private.claim_for(&owner("staging", "Monday")).is_ok());
        for other in [owner("prod", "Monday"), owner("staging", "Tuesday")] {
            assert!(matches!(private.claim_for(&other), Err(Error::OtherOwner { .. })));
        }
    }

    #[test]
    fn another_spelling_is_no_drift_but_another_value_is() {
        let mut state = Object::from(json!({"url": "https://a.example/?key"}));
        let masked = Object::from(json!({"url": "https://a.example/?***"}));
        let mut private = Private::default();
        private.remember(&URL, &masked);
        let mut private = Private::decode(&private.encode());

        refresh(&[URL], &mut state, &mut private, &masked);
        assert_eq!(state.text("url"), "https://a.example/?key");
        refresh(&[URL], &mut state, &mut private, &json!({"url": "https://b.example/"}).into());
        assert_eq!(state.text("url"), "https://b.example/");
    }
}
