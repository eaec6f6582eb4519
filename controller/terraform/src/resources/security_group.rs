//! A security group with all its rules.

use async_trait::async_trait;
use serde_json::{Value as Json, json};

use crate::{
    api::Api,
    check::{Run, Step},
    error::{Error, Result},
    object::{Object, items},
    plan::{Change, Warning},
    resource::{ID, NAME, Resource, is_active, with_name_as_id},
    schema::{
        Attribute,
        Mode::{EmptyByDefault, Optional, Required},
        Type::{Blocks, Bool, Number, Text},
    },
};

const PATH: &str = "security-groups";
const SCHEMA: &[Attribute] = &[
    ID,
    NAME.replacing(),
    Attribute::new("stateful_egress", Bool, EmptyByDefault, "Permits the replies to what a server has sent."),
    Attribute::new("rule", Blocks(RULE), EmptyByDefault, "The first matching rule decides.").shown_differently(),
];
const RULE: &[Attribute] = &[
    Attribute::new("direction", Text, Required, "`ingress` or `egress`, seen from the server."),
    Attribute::new("action", Text, Required, "`permit` or `deny`."),
    Attribute::new("protocol", Text, Required, "`tcp`, `udp`, `icmp`, `icmp6` or `any`."),
    Attribute::new("source", Text, Optional, "A prefix; by default everybody."),
    Attribute::new("destination", Text, Optional, "A prefix; by default everybody."),
    Attribute::new("source_ports", Text, Optional, "Such as `22` or `80,8000-8080`; by default all."),
    Attribute::new("destination_ports", Text, Optional, "Such as `22` or `80,8000-8080`; by default all."),
    Attribute::new("ipv6", Bool, Optional, "The rule is for IPv6, which an IPv6 prefix says too."),
    Attribute::new("priority", Number, Optional, "Lower ones come first, and equal ones in their order."),
];

pub(super) struct SecurityGroup;

#[async_trait]
impl Resource for SecurityGroup {
    fn type_name(&self) -> &'static str {
        "rackgate_security_group"
    }

    fn schema(&self) -> &'static [Attribute] {
        SCHEMA
    }

    async fn check(&self, api: &Api, _run: &Run, step: Step<'_>, config: &Object) -> Result<Option<String>> {
        // What is not known yet is left out, and with it a rule that cannot do without.
        let is_whole = |rule: &&Json| RULE.iter().all(|field| field.mode != Required || !rule[field.name].is_null());
        let mut known = config.clone();
        known.set("rule", Json::from_iter(items(&config.known_part("rule")).iter().filter(is_whole).cloned()));
        let mut group = to_request(&known);
        group["name"] = config.get("name").clone();
        api.check_put("security_group", group, !step.holds(config.text("name"))).await
    }

    async fn read(&self, api: &Api, id: &str) -> Result<Option<Object>> {
        Ok(api.get(&[PATH, id]).await?.filter(is_active).map(to_attributes))
    }

    async fn create(&self, api: &Api, planned: &Object) -> Result<Object> {
        api.put_new(&[PATH, planned.text("name")], to_request(planned)).await.map(to_attributes)
    }

    async fn update(&self, api: &Api, change: &Change) -> Result<Object> {
        api.put(&[PATH, change.id()], to_request(&change.planned)).await.map(to_attributes)
    }

    async fn delete(&self, api: &Api, id: &str, _fault: Option<&str>) -> Result<()> {
        api.delete(&[PATH, id]).await
    }

    /// OpenTofu deletes a group before it gives the group's servers another one.
    async fn delete_when_unused(&self, api: &Api, id: &str, _refusal: Error) -> Result<Warning> {
        api.delete_when_unused(&[PATH, id]).await?;
        Ok(Warning {
            summary: format!("The security group `{id}` is deleted once nothing uses it"),
            detail: "It stays in effect for each server and VPC until that gets another group.".to_owned(),
        })
    }
}

fn to_request(planned: &Object) -> Json {
    let fields: Vec<&str> = RULE.iter().map(|field| field.name).collect();
    let rules: Json = items(planned.get("rule")).iter().map(|rule| Object::from(rule.clone()).body(&fields)).collect();
    json!({"stateful_egress": planned.is_true("stateful_egress"), "rules": rules})
}

fn to_attributes(mut group: Object) -> Object {
    let blocks: Json = items(group.get("rules")).iter().map(to_block).collect();
    group.set("rule", blocks);
    with_name_as_id(group)
}

/// Returns a rule as a configuration has it, where the empty fields are left out.
fn to_block(rule: &Json) -> Json {
    let value_of = |field: &Attribute| match &rule[field.name] {
        value if *value == field.value_type.empty() => Json::Null,
        value => value.clone(),
    };
    RULE.iter().map(|field| (field.name, value_of(field))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::validate::validate;

    #[test]
    fn an_empty_variable_does_not_open_a_rule_to_everybody() {
        let with_source = |source: Json| validate(SCHEMA, &json!({"rule": [{"source": source}]}).into());
        assert_eq!(with_source(json!("")).unwrap_err().to_string(), "`source` must not be empty");
        assert!(with_source(Json::Null).is_ok());
    }
}
