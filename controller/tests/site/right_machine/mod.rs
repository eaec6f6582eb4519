//! A wrong sheet, or a BMC that is another machine's, changes nothing on that machine.

mod addresses;
mod corrections;
mod keys;
mod moves;

use std::sync::Arc;

use app::BmcKeys;
use controller::{Reconciler, Redfish, RedfishSettings, store::OutcomeKind};
use proto::site::{AddHostsRequest, BmcSpec, HostSpec, PassInterlockRequest, site_server::Site as _};
use testbed::{BMC_PASSWORD, BMC_USER, VendorBmc};
use tonic::Request;

use crate::support::{ManagedSite, host, settings};

/// A machine with serial `SN` and this number, or with nothing but the MAC address of its BMC.
async fn machine(vendor: &str, number: usize, has_serial: bool) -> VendorBmc {
    let bmc = VendorBmc::start_at(vendor, &format!("9c:63:c0:a1:{number:02x}:c3"), 0).await.unwrap();
    let serial = if has_serial { format!("SN{number}") } else { String::new() };
    bmc.describe_host(&serial, &bmc_mac(number), &[]);
    bmc
}

fn bmc_mac(number: usize) -> String {
    format!("02:00:5e:00:01:{number:02x}")
}

/// The entry of host `n`, which has no DPU.
fn entry(n: usize, serial: &str, url: &str) -> HostSpec {
    let (username, password) = (BMC_USER.into(), BMC_PASSWORD.into());
    HostSpec {
        name: format!("host-{n}"),
        machine_id: Some((&host(n)).into()),
        serial: serial.into(),
        initial_state: "Ready".into(),
        bmc: Some(BmcSpec { url: url.into(), username, password, ..BmcSpec::default() }),
        ..HostSpec::default()
    }
}

/// A site whose hosts are evaluated only when a test says so. It tolerates changed keys.
struct Rack {
    site: ManagedSite,
    reconciler: Reconciler,
}

impl Rack {
    async fn of(entries: Vec<HostSpec>) -> Self {
        let site = ManagedSite::start(0, "Ready").await;
        let keys = Arc::new(BmcKeys::new(site.store.clone(), false));
        let redfish = Redfish::new(&RedfishSettings::default()).unwrap().with_key_store(keys);
        let rack = Self { reconciler: site.app.reconciler(Arc::new(redfish), settings()), site };
        rack.add(entries).await;
        rack
    }

    async fn add(&self, hosts: Vec<HostSpec>) {
        self.site.operators.add_hosts(Request::new(AddHostsRequest { hosts })).await.unwrap();
    }

    /// Requests a power operation of the first host. Returns why that is held, if it is.
    async fn power(&self, operation: &str) -> Option<String> {
        self.site.request("maintenance", &[("operation", operation)]).await.unwrap();
        self.go_on().await
    }

    /// Evaluates the first host until its request is done, or it is held.
    async fn go_on(&self) -> Option<String> {
        let ended = async || {
            self.reconciler.evaluate(&host(1)).await?;
            let record = self.site.record(1).await;
            let outcome = record.life.outcome;
            if outcome.kind == OutcomeKind::Error && outcome.reason.starts_with("Interlock `machine` holds") {
                return Ok(Some(Some(outcome.reason)));
            }
            Ok((record.requests.is_empty() && record.life.state.as_str() == "Ready").then_some(None))
        };
        testbed::until("the request to end or be held", crate::support::PATIENCE, ended).await.unwrap()
    }

    async fn pass(&self) {
        let request = PassInterlockRequest { host: "host-1".into(), interlock: "machine".into(), ..Default::default() };
        self.site.operators.pass_interlock(Request::new(request)).await.unwrap();
    }
}

#[track_caller]
fn assert_held(reason: Option<String>, words: &[&str]) {
    let reason = reason.unwrap_or_else(|| "the host is not held".to_owned());
    assert!(words.iter().all(|word| reason.contains(word)), "{words:?}: {reason}");
    assert!(reason.contains("`sitectl interlock pass host-1 machine`"), "{reason}");
}
