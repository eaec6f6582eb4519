//! Fills the site file's `network.controller_address` into the controller's settings.

use fleet::{Config, network::SiteServers};

use super::{error::ServeError, inputs::read_site_file};

/// Returns the settings with the controller's address in each URL of `[boot]` that refers to it.
pub(super) async fn with_own_address(config: &Config) -> Result<Config, ServeError> {
    let mut filled = config.clone();
    let Some(boot) = &mut filled.boot else { return Ok(filled) };
    for (key, url) in [("boot.url", Some(&mut boot.url)), ("boot.controller_url", boot.controller_url.as_mut())] {
        let Some(url) = url.filter(|url| url.host() == SiteServers::CONTROLLER_ADDRESS) else { continue };
        let servers = read_site_file(config).await?.map(|file| file.servers).unwrap_or_default();
        let text = servers.fill_in(&url.to_string()).map_err(|error| ServeError::Boot(format!("{key}: {error}")))?;
        *url = text.try_into().map_err(|error| ServeError::Boot(format!("{key}: {error}")))?;
    }
    Ok(filled)
}
