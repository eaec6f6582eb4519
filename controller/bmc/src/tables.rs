//! The tables of one machine: its vendor's, changed by each model whose conditions it meets.

use crate::{
    BmcError,
    machine::Machine,
    vendors::{self, ModelEntry, PartPaths, Tables},
};

/// The machine's tables. Its system and BIOS are read only if a model depends on them.
pub(crate) async fn of<'a>(machine: &Machine<'a>) -> Result<Tables<'a>, BmcError> {
    let class = machine.class;
    let mut tables = Tables { bios: vendors::bios(class).to_vec(), lockdown: vendors::lockdown(class).to_vec() };
    for model in machine.models.iter().copied() {
        if applies(machine, model).await? {
            model.apply(&mut tables);
        }
    }
    Ok(tables)
}

/// Returns where the machine's models have their leak sensors and GPUs.
pub(crate) async fn part_paths(machine: &Machine<'_>) -> Result<PartPaths, BmcError> {
    let mut paths = PartPaths::default();
    for model in &machine.models {
        if model.names_parts() && applies(machine, model).await? {
            paths.leak_sensors.extend_from_slice(&model.leak_sensors);
            paths.gpus.extend_from_slice(&model.gpus);
        }
    }
    Ok(paths)
}

/// Returns true if the machine meets the model's conditions.
pub(crate) async fn applies(machine: &Machine<'_>, model: &ModelEntry) -> Result<bool, BmcError> {
    if !model.if_system.is_empty() && !model.if_system.match_all(&machine.system().await?.body) {
        return Ok(false);
    }
    if model.if_bios.is_empty() {
        return Ok(true);
    }
    let Some(bios) = machine.bios().await? else { return Ok(false) };
    let attributes = &bios.body["Attributes"];
    // A BIOS can hide its attributes while the machine boots.
    if attributes.as_object().is_some_and(serde_json::Map::is_empty) {
        return Err(machine.call.not_ready(format!("{} shows no attributes", bios.path)));
    }
    Ok(model.if_bios.match_all(attributes))
}
