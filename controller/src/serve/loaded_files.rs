//! The site file and the catalogue of firmware as a controller has read them. They outlast a lost lock.

use std::{fs, sync::Arc, time::SystemTime};

use app::{Catalogue, Reconciler, Site, check_hosts};
use fleet::Config;
use store::Store;

use super::{
    error::ServeError,
    import::Import,
    inputs::{read_firmware, read_site_file},
    new_site::without_deleted,
    site_input::SiteInput,
};

/// What a start takes from the files that the settings name. Clones share the contents.
#[derive(Clone)]
pub(super) struct LoadedFiles {
    pub(super) site_file: Option<Arc<SiteInput>>,
    /// The site file was last written at this time.
    written_at: Option<SystemTime>,
    /// Machines should have this firmware.
    pub(super) firmware: Arc<Catalogue>,
}

impl LoadedFiles {
    pub(super) async fn read(config: &Config) -> Result<Self, ServeError> {
        let written_at = written_at(config);
        let firmware = read_firmware(config)?;
        Ok(Self { site_file: read_site_file(config).await?.map(Arc::new), written_at, firmware })
    }

    /// Reads again what may have changed while another controller was active, which can be for weeks. A large site file
    /// takes seconds, so it is read only if it has been written, or if the site differs from it.
    pub(super) async fn refresh(&mut self, config: &Config, store: &Store) -> Result<Import, ServeError> {
        if written_at(config) == self.written_at && has_all_of(store, self.site_file.as_deref()).await? {
            self.firmware = read_firmware(config)?;
            return Ok(Import::AllButHosts);
        }
        *self = Self::read(config).await?;
        Ok(Import::All)
    }

    /// Takes over what drivers have reloaded during a term, so that the next one does not go back to older contents.
    pub(super) fn keep_reloaded(&mut self, site: &Site, reconciler: &Reconciler) {
        self.firmware = reconciler.firmware().catalogue();
        if let Some(active) = &site.switches().boot_policy
            && let Some(input) = &mut self.site_file
            && let Some(policy) = &mut Arc::make_mut(input).file.attestation
        {
            policy.bundles.clone_from(&active.current().bundles);
        }
    }
}

fn written_at(config: &Config) -> Option<SystemTime> {
    fs::metadata(config.site_file.as_ref()?).and_then(|file| file.modified()).ok()
}

/// Whether the site has all hosts as the file describes them.
async fn has_all_of(store: &Store, file: Option<&SiteInput>) -> Result<bool, ServeError> {
    let file = file.filter(|file| !file.hosts.iter().any(app::site_file::is_expected));
    let Some(Ok(hosts)) = file.map(|file| check_hosts(&file.hosts, &Default::default())) else { return Ok(false) };
    let hosts = without_deleted(store, hosts).await?;
    let (site, tx) = (store.cached().await?, store.read().await?);
    Ok(hosts.iter().all(|host| tx.is_described(host, &site)))
}
