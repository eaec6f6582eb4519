//! Operators list and read the stored fleet configurations, to choose one to go back to.

use fleet::network::listed_settings;
use proto::site;
use store::StoreError;

use super::{
    config::FleetConfig,
    fleet::FleetView,
    rollouts::Rollouts,
    stored::{Phase, State},
};

impl Rollouts {
    /// Returns the stored configurations, the newest first.
    pub(crate) async fn configs(&self) -> Result<site::FleetConfigs, StoreError> {
        let mut list = site::FleetConfigs::default();
        let Some(view) = self.fleet.view() else { return Ok(list) };
        for number in view.state.kept_numbers().into_iter().rev() {
            match self.numbered_config(&view, number).await {
                Ok(config) => list.configs.push(summary(&view.state, &config)),
                // Release 0.4.0 has removed each target that it rolled back.
                Err(StoreError::Missing { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(list)
    }

    /// Returns a configuration without its password, and with the text of `template` unless that is empty. The number 0
    /// means the active one.
    pub(crate) async fn config_detail(
        &self,
        number: u32,
        template: &str,
    ) -> Result<site::FleetConfigDetail, StoreError> {
        let Some(view) = self.fleet.view() else { return Err(StoreError::missing("fleet configuration", number)) };
        let number = if number == 0 { view.active.number } else { number };
        let config = self.numbered_config(&view, number).await?;
        let files = config.templates().map(|set| set.files.as_slice()).unwrap_or_default();
        let mut detail = site::FleetConfigDetail {
            summary: Some(summary(&view.state, &config)),
            settings: [listed_settings(&config.network), config.servers.listed()].concat(),
            templates: files.iter().map(|file| file.name.clone()).collect(),
            template_text: String::new(),
        };
        if !template.is_empty() {
            let Some(file) = files.iter().find(|file| file.name == template) else {
                return Err(StoreError::missing("template", template.escape_default()));
            };
            detail.template_text.clone_from(&file.text);
        }
        Ok(detail)
    }

    async fn numbered_config(&self, view: &FleetView, number: u32) -> Result<FleetConfig, StoreError> {
        // The active configuration may so far exist only in memory.
        if number == view.active.number {
            return Ok(FleetConfig::clone(&view.active));
        }
        let mut tx = self.store.read().await?;
        Ok(FleetConfig::read(&mut tx, number, &view.active.network).await?.config)
    }
}

fn summary(state: &State, config: &FleetConfig) -> site::FleetConfigSummary {
    let rollout = state.rollout_of(config.number);
    let role = match rollout.map(|rollout| rollout.phase) {
        _ if config.number == state.active => "active",
        Some(Phase::Running | Phase::Paused | Phase::RollingBack) => "target",
        Some(Phase::RolledBack) => "rolled_back",
        Some(Phase::Done) | None => "earlier",
    };
    let mut summary =
        site::FleetConfigSummary { config: Some(config.to_proto()), role: role.to_owned(), ..Default::default() };
    if let Some(rollout) = rollout {
        summary.author.clone_from(&rollout.author);
        summary.began_at = rollout.began_at.to_string();
        summary.changes.clone_from(&rollout.changes);
        summary.restores = rollout.course.restores;
    }
    summary
}
