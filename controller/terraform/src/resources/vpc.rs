//! A VPC.

use async_trait::async_trait;
use reqwest::StatusCode;
use serde_json::{Value as Json, json};

use crate::{
    api::Api,
    check::{Run, Step},
    error::{Error, Result},
    object::{Object, items, text},
    plan::{Change, Plan, Warning},
    resource::{ID, NAME, Resource, is_active},
    schema::{
        Attribute,
        Mode::{EmptyByDefault, SiteDefault},
        Type::{Text, TextList, TextMap},
        members, same_in_any_case, same_in_any_order,
    },
    state::Predecessor,
};

const PATH: &str = "vpcs";
const GROUP_TYPE: &str = "rackgate_security_group";
const CREATED_WITH: &[&str] = &["name", "prefixes", "virtualization", "nameservers", "domain", "labels"];
const SCHEMA: &[Attribute] = &[
    ID,
    NAME.replacing(),
    Attribute::new("prefixes", TextList, SiteDefault, "From the tenant's blocks. Removing one replaces the VPC.")
        .compared_by(same_in_any_order)
        .shown_differently(),
    Attribute::new("virtualization", Text, SiteDefault, "`etv` is bridged, and `fnn` is routed.")
        .shown_differently()
        .replacing(),
    Attribute::new("nameservers", TextList, EmptyByDefault, "Up to three, in place of the site's.").shown_differently(),
    Attribute::new("domain", Text, EmptyByDefault, "In place of the site's.")
        .compared_by(same_in_any_case)
        .shown_differently(),
    Attribute::new("security_group", Text, EmptyByDefault, "The group of the servers that have none of their own."),
    Attribute::new("labels", TextMap, EmptyByDefault, "All its labels."),
];

pub(super) struct Vpc;

#[async_trait]
impl Resource for Vpc {
    fn type_name(&self) -> &'static str {
        "rackgate_vpc"
    }

    fn schema(&self) -> &'static [Attribute] {
        SCHEMA
    }

    fn review_update(&self, plan: &mut Plan) -> Result<()> {
        let Change { prior, planned } = &plan.change;
        if !members(prior.get("prefixes")).is_subset(&members(planned.get("prefixes"))) {
            plan.replaced_for.push("prefixes");
        }
        Ok(())
    }

    async fn check(&self, api: &Api, run: &Run, step: Step<'_>, config: &Object) -> Result<Option<String>> {
        let title = format!("the VPC `{}`", config.text("name"));
        let answer = async {
            check_group(api, run, step, config).await?;
            match step {
                Step::Update { prior } => check_update(api, run, prior, config).await,
                Step::Creation => check_creation(api, run, None, config).await,
                Step::Replacement { predecessor, .. } => check_creation(api, run, Some(predecessor), config).await,
            }
        };
        run.judge_beside_successors(&title, answer.await)
    }

    /// OpenTofu never tells a provider that a plan is complete, so the provider cannot know that an instance is missing.
    async fn warn_of_replacement(&self, api: &Api, prior: &Object) -> Result<Option<Warning>> {
        let vpc = prior.text("name");
        let servers = api.list("servers", "servers").await?;
        let stays =
            |server: &&Json| server["vpc"] == vpc && !matches!(text(&server["state"]), "terminating" | "terminated");
        let names = Vec::from_iter(servers.iter().filter(stays).map(|server| text(&server["name"])));
        if names.is_empty() {
            return Ok(None);
        }
        let detail = format!(
            "Check that this plan replaces or deletes each of the instances in the VPC `{vpc}`: {}. If one stays, the apply \
             deletes the others, and then fails before it creates their successors.",
            names.join(", ")
        );
        Ok(Some(Warning { summary: format!("The VPC `{vpc}` is replaced"), detail }))
    }

    async fn read(&self, api: &Api, id: &str) -> Result<Option<Object>> {
        Ok(api.get(&[PATH, id]).await?.filter(is_active).map(to_attributes))
    }

    async fn create(&self, api: &Api, planned: &Object) -> Result<Object> {
        let body = Json::from(planned.body(CREATED_WITH));
        api.post_when_possible(PATH, "vpc", || (body.clone(), body.clone())).await.map(to_attributes)
    }

    async fn finish_creation(&self, api: &Api, created: &Object) -> Result<()> {
        if !created.text("security_group").is_empty() {
            set_group(api, created).await?;
        }
        Ok(())
    }

    async fn update(&self, api: &Api, change: &Change) -> Result<Object> {
        let planned = &change.planned;
        if change.changes("security_group") {
            set_group(api, planned).await?;
        }
        let mut body = planned.body(&change.changed(&["nameservers", "domain", "labels"]));
        if change.changes("labels") {
            body.insert("remove_labels".to_owned(), change.removed_keys("labels").into());
        }
        if change.changes("nameservers") && items(planned.get("nameservers")).is_empty() {
            body.insert("clear_nameservers".to_owned(), true.into());
        }
        if change.changes("prefixes") {
            body.insert("add_prefixes".to_owned(), added_prefixes(&change.prior, planned).into());
        }
        if body.is_empty() {
            return self.read(api, change.id()).await?.ok_or_else(|| Error::Missing(change.id().to_owned()));
        }
        api.patch(&[PATH, change.id()], body).await.map(to_attributes)
    }

    async fn delete(&self, api: &Api, id: &str, _fault: Option<&str>) -> Result<()> {
        api.delete(&[PATH, id]).await
    }
}

async fn check_creation(
    api: &Api,
    run: &Run,
    predecessor: Option<&Predecessor>,
    config: &Object,
) -> Result<Option<String>> {
    if config.is_unknown("prefixes") {
        return Ok(None);
    }
    let mut check = json!({"vpc": config.body(CREATED_WITH)});
    if let Some(predecessor) = predecessor {
        check["replaced_vpc"] = predecessor.id.as_str().into();
    }
    let warning = api.check_on_premises(&check).await?;
    run.note_new_prefixes(config.text("name"), items(config.get("prefixes")))?;
    run.note_new_vpc(config.text("name"), check);
    Ok(warning)
}

async fn check_update(api: &Api, run: &Run, prior: &Object, config: &Object) -> Result<Option<String>> {
    let added = added_prefixes(prior, config);
    let mut update = config.body(&["nameservers", "domain", "labels"]);
    update.insert("vpc".to_owned(), prior.get("id").clone());
    update.insert("add_prefixes".to_owned(), added.clone().into());
    let warning = api.check("vpc_update", update).await?;
    if !added.is_empty() {
        run.note_new_prefixes(config.text("name"), &added)?;
    }
    Ok(warning)
}

fn added_prefixes(prior: &Object, wanted: &Object) -> Vec<Json> {
    let known = items(prior.get("prefixes"));
    items(wanted.get("prefixes")).iter().filter(|prefix| !known.contains(prefix)).cloned().collect()
}

/// Refuses a security group that will not exist. The apply sets it by a request of its own, once the VPC is there.
async fn check_group(api: &Api, run: &Run, step: Step<'_>, config: &Object) -> Result<()> {
    let group = config.text("security_group");
    let is_kept = matches!(step, Step::Update { prior } if prior.text("security_group") == group);
    if group.is_empty() || is_kept {
        return Ok(());
    }
    run.note_need(config.text("name"), GROUP_TYPE, group)?;
    if run.will_create(GROUP_TYPE, group)
        || api.get(&["security-groups", group]).await?.is_some_and(|it| is_active(&it))
    {
        return Ok(());
    }
    Err(Error::Refused {
        status: StatusCode::NOT_FOUND,
        reason: "unknown_name".to_owned(),
        message: format!("there is no security group `{group}`"),
    })
}

async fn set_group(api: &Api, vpc: &Object) -> Result<Object> {
    api.put(&[PATH, vpc.text("id"), "security-group"], json!({"group": vpc.get("security_group")})).await
}

/// Lists the prefixes as a request has them, where an IPv6 prefix follows the IPv4 prefix of its segment.
fn to_attributes(mut vpc: Object) -> Object {
    let both_families = items(vpc.get("prefixes")).iter().flat_map(|entry| [&entry["prefix"], &entry["ipv6_prefix"]]);
    let prefixes: Json = both_families.map(text).filter(|prefix| !prefix.is_empty()).collect();
    vpc.set("prefixes", prefixes);
    vpc
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::plan_update;

    #[test]
    fn only_a_removed_prefix_replaces_a_vpc() {
        for (prefixes, is_replaced) in
            [(Json::Null, false), (json!(["10.0.2.0/24", "10.0.1.0/24"]), false), (json!(["10.0.2.0/24"]), true)]
        {
            let prior = json!({"prefixes": ["10.0.1.0/24"]}).into();
            let mut plan = plan_update(SCHEMA, prior, &json!({"prefixes": prefixes}).into());
            Vpc.review_update(&mut plan).unwrap();
            assert_eq!(plan.replaced_for == ["prefixes"], is_replaced, "{prefixes}");
        }
    }
}
