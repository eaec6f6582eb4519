//! Findings that cannot be read, and their way out.

use std::sync::Arc;

use controller::{Redfish, RedfishSettings, Site, SiteService, Timestamp};
use fleet::Finding;
use proto::{
    MachineId,
    site::{self, site_server::Site as _},
};
use serde_json::Value;
use tonic::{Request, Status};

use super::{TestSite, host, settings};

/// A value that fits the type of no structured finding.
pub(crate) const DAMAGED: &str = r#"{"cut off"#;

impl TestSite {
    /// Stores a finding as it is given, whatever its type should be.
    pub(crate) async fn put_raw_finding(&self, machine: &MachineId, name: &str, value: impl Into<Value>) {
        let finding = Finding { name: name.to_owned(), value: value.into(), at: Timestamp::now() };
        self.write(async |tx| tx.put_finding(machine, &finding).await.unwrap()).await;
    }

    /// Returns the stored value of a finding, or null if there is none.
    pub(crate) async fn raw_finding(&self, machine: &MachineId, name: &str) -> Value {
        let findings = self.store.read().await.unwrap().findings(machine).await.unwrap();
        findings.into_iter().find(|finding| finding.name == name).map(|finding| finding.value).unwrap_or_default()
    }
}

/// Has the reconciler notice the unreadable finding of host `n`, and asks for its repair.
pub(crate) async fn repair_finding(app: &Site, n: usize) -> Result<(), Status> {
    let bmc = Arc::new(Redfish::new(&RedfishSettings::default()).unwrap());
    app.reconciler(bmc, settings()).evaluate(&host(n)).await.unwrap();
    let request = site::PassInterlockRequest {
        host: format!("host-{n}"),
        interlock: "database".into(),
        action: "decisions".into(),
    };
    SiteService::of(app).pass_interlock(Request::new(request)).await.map(drop)
}
