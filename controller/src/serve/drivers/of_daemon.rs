//! The one list of the daemon's drivers.

use std::sync::Arc;

use app::{Site, drivers::Driver};
use tonic_health::server::HealthReporter;

use super::{
    database_health::DatabaseHealth, notifications::Notifications, rules_reload::RulesReload, tls_reload::TlsReload,
};
use crate::{access::KeyReader, api::forge::Notifier, listen::TlsFiles};

/// Makes the daemon's drivers. Its HTTP servers are not among them: each starts with its socket.
pub(in crate::serve) fn of_daemon(
    site: &Site,
    health: &HealthReporter,
    tls: Option<Arc<TlsFiles>>,
    notifier: Option<Notifier>,
    key_reader: Option<KeyReader>,
) -> Vec<Box<dyn Driver>> {
    let mut drivers: Vec<Box<dyn Driver>> = vec![Box::new(DatabaseHealth::new(site.store().clone(), health.clone()))];
    if let Some(tls) = tls {
        drivers.push(Box::new(TlsReload::new("tls", tls).warning()));
    }
    if let Some(notifier) = notifier {
        drivers.push(Box::new(Notifications::new(notifier)));
    }
    match RulesReload::new(Arc::clone(site.packs())) {
        Ok(rules) => drivers.push(Box::new(rules)),
        Err(error) => {
            tracing::error!(%error, "cannot wait for SIGHUP: rules are reloaded by `sitectl rules apply` only")
        }
    }
    if let Some(key_reader) = key_reader {
        drivers.push(Box::new(key_reader));
    }
    drivers
}
