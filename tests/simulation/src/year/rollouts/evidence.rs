//! Tells whether a DPU runs a change, by the text that NVUE was given and by the program that runs.

use agent::render::{self, NetworkConfig, Templates};
use anyhow::Result;
use testbed::Tree;

use crate::{
    isolation::FIRST_OWN_ASN,
    machines::Dpu,
    world::fleet_files::{Change, TemplateEdit, WRONG_ASN},
};

/// Returns `None` if the change makes no difference to what this DPU is used for.
pub(super) fn runs(dpu: &Dpu, change: &Change) -> Result<Option<bool>> {
    match change {
        Change::Agent(build) => Ok(Some(dpu.agent.build() == *build)),
        Change::RouteServer { address } => Ok(Some(dpu.hbn.route_servers().contains(address))),
        Change::WrongAsn => {
            // A routing DPU has an AS number of its own.
            let asn = dpu.hbn.planes().find_map(|plane| plane.asn).filter(|asn| *asn < FIRST_OWN_ASN);
            Ok(asn.map(|asn| asn == WRONG_ASN))
        }
        Change::Template(edit) => runs_template(dpu, edit),
        Change::DenyPrefix { prefix } => {
            has_tenant_rule(dpu, |rule| rule.text(&["match", "ip", "dest-ip"]) == Some(prefix.as_str()))
        }
        Change::Override { first, last } => {
            let ports = format!("{first}:{last}");
            has_tenant_rule(dpu, |rule| rule.at(&["match", "ip", "dest-port", &ports]).is_some())
        }
    }
}

/// Looks for a rule of an access list that only a DPU needs which forwards for a tenant.
fn has_tenant_rule(dpu: &Dpu, is_wanted: impl Fn(&Tree) -> bool) -> Result<Option<bool>> {
    let serves_tenant =
        dpu.given.iter().all(|config| !config.use_admin_network && !config.tenant_interfaces.is_empty());
    if !serves_tenant || dpu.hbn.planes().all(|plane| plane.blocks()) {
        return Ok(None);
    }
    let tree = Tree::parse(dpu.hbn.applied_text())?;
    let mut rules = tree.entries(&["acl"]).flat_map(|(_, list)| list.entries(&["rule"]));
    Ok(Some(rules.any(|(_, rule)| is_wanted(rule))))
}

/// Renders what the DPU was given with and without the edit, and compares both with what NVUE has.
fn runs_template(dpu: &Dpu, edit: &TemplateEdit) -> Result<Option<bool>> {
    let file = edit.edited_file()?;
    let edited = Templates::from_files([(file.name, file.text)].into())?;
    let shipped = Templates::embedded()?;
    let environment = dpu.agent.environment();
    for given in &dpu.given {
        let config = NetworkConfig::try_from(given.as_ref())?;
        let is_from = |templates: &Templates| {
            render::files(&config, &environment, templates).is_ok_and(|files| files.nvue == dpu.hbn.applied_text())
        };
        let is_edited = is_from(&edited);
        if is_edited != is_from(&shipped) {
            return Ok(Some(is_edited));
        }
    }
    Ok(None)
}
