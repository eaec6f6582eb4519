//! Rollouts of what all DPUs share: their plans, stages, and what a start makes of the site file.

mod builds;
mod claims;
mod confirmations;
mod losses;
mod paces;
mod plans;
mod rollbacks;
mod safeguards;
mod servers;
mod stages;
mod starts;
mod unreadable;

use std::{ops::Deref, sync::Arc};

use app::rollout::Started;
use controller::{Site, SiteFile, SiteService, network::SiteNetwork, store::Store};
use fleet::RolloutSettings;
use proto::site::{self, site_server::Site as _};
use tonic::{Request, Status};

use crate::support::{
    Database, TENANT, TestSite, acknowledgement, dpu, host, new_hosts, rule_settings, shipped_pack, site_text,
};

/// An edit of the site file that changes every DPU and no way.
const LINKS: (&str, &str) = ("domain: site.example", "domain: site.example\n  min_dpu_functioning_links: 1");
/// One that takes the VPCs out of the walls.
const TYPO: (&str, &str) = ("192.0.2.0/24, 198.51.100.0/24", "192.0.3.0/24, 198.51.101.0/24");

fn edited((old, new): (&str, &str)) -> String {
    assert!(site_text(0).contains(old), "{old}");
    site_text(0).replacen(old, new, 1)
}

fn network_of(text: &str) -> SiteNetwork {
    SiteFile::parse("site.yaml", text).unwrap().network.unwrap()
}

fn request(edit: (&str, &str)) -> site::RolloutRequest {
    site::RolloutRequest { site_file: Some(edited(edit)), ..Default::default() }
}

fn vpc(name: &str, prefix: &str) -> site::CreateVpcRequest {
    let (name, prefixes) = (name.to_owned(), vec![prefix.to_owned()]);
    site::CreateVpcRequest { name, tenant_organization_id: TENANT.into(), prefixes, ..Default::default() }
}

/// A site whose rollouts go on only when a test says so. Its first two hosts have instances in two VPCs.
struct Rolling {
    site: TestSite,
    app: Site,
    operators: SiteService,
    hosts: usize,
    database: Database,
}

impl Deref for Rolling {
    type Target = TestSite;

    fn deref(&self) -> &TestSite {
        &self.site
    }
}

impl Rolling {
    async fn start(hosts: usize) -> Self {
        Self::in_database(Database::sqlite(), hosts, 240.0).await
    }

    async fn in_database(database: Database, hosts: usize, patience_secs: f64) -> Self {
        let (site, _) = Self::open(database, hosts, &site_text(0), patience_secs).await;
        site.add(&new_hosts(hosts)).await;
        site.acknowledge_fleet().await;
        for (n, name, prefix) in [(1, "blue", "192.0.2.0/24"), (2, "red", "198.51.100.0/24")] {
            site.rent(n, &site.vpc(name, &[prefix]).await).await;
            site.put_in_state(&host(n), "Assigned/Ready").await;
            site.use_admin_network(&host(n), false).await;
            site.acknowledge_all(n).await;
        }
        site
    }

    async fn open(database: Database, hosts: usize, file: &str, patience_secs: f64) -> (Self, Started) {
        let (store, network) = (Store::open(&database.url).await.unwrap(), Arc::new(network_of(file)));
        let mut settings = RolloutSettings::default();
        (settings.soak_secs, settings.patience_secs) = (0.0, patience_secs);
        let rules = Arc::new(rules::load_pack(&shipped_pack()).unwrap());
        let app = Site::resume(store, Some(Arc::clone(&network)), rule_settings(), rules).with_rollouts(settings, None);
        let (_, servers) = SiteFile::parse_network_and_servers("site.yaml", file).unwrap();
        let started = app.rollouts().start_with_servers(&network, &servers).await.unwrap();
        (Self { site: TestSite::of(&app), operators: SiteService::of(&app), app, hosts, database }, started)
    }

    /// The controller is started again, with this site file.
    async fn restart(self, file: &str) -> (Self, Started) {
        self.store.close().await;
        Self::open(self.database, self.hosts, file, 240.0).await
    }

    async fn acknowledge_fleet(&self) {
        for n in 1..=self.hosts {
            self.acknowledge_all(n).await;
        }
    }

    async fn apply(&self, request: site::RolloutRequest) -> Result<site::Rollout, Status> {
        Ok(self.operators.start_rollout(Request::new(request)).await?.into_inner())
    }

    /// Gives all DPUs an edit at once, which they confirm.
    async fn apply_at_once(&self, edit: (&str, &str)) {
        let status = self.apply(site::RolloutRequest { at_once: true, ..request(edit) }).await.unwrap();
        assert_eq!(status.state, "done");
        self.acknowledge_fleet().await;
    }

    async fn roll_back(&self, to: Option<u32>, at_once: bool) -> Result<site::Rollout, Status> {
        let request = site::RevertRolloutRequest { to, at_once, allow_openings: false };
        Ok(self.operators.revert_rollout(Request::new(request)).await?.into_inner())
    }

    /// Returns the report of a DPU that keeps what it is told now, and fails to apply anything later.
    async fn failure_of(&self, dpu: &proto::MachineId) -> proto::forge::DpuNetworkStatus {
        let mut report = acknowledgement(dpu, &self.config(dpu).await.unwrap());
        report.network_config_error = Some("no session".into());
        report
    }

    async fn status(&self) -> site::Rollout {
        self.operators.get_rollout(Request::new(site::GetRolloutRequest {})).await.unwrap().into_inner()
    }

    async fn advance(&self) -> site::Rollout {
        self.app.rollouts().advance().await.unwrap();
        self.status().await
    }

    /// All DPUs confirm what they are told, and say so again after they have been seen as good.
    async fn prove_stage(&self) -> site::Rollout {
        self.acknowledge_fleet().await;
        self.advance().await;
        self.acknowledge_fleet().await;
        self.advance().await
    }

    async fn finish(&self) {
        for _ in 0..10 {
            if self.prove_stage().await.state == "done" {
                return;
            }
        }
        panic!("{:?}", self.status().await);
    }

    /// The hosts whose DPUs are told of [`LINKS`].
    async fn reached(&self) -> Vec<usize> {
        let mut hosts = Vec::new();
        for n in 1..=self.hosts {
            let [one, other] = [self.config(&dpu(n, 0)).await.unwrap(), self.config(&dpu(n, 1)).await.unwrap()];
            assert_eq!(one.min_dpu_functioning_links, other.min_dpu_functioning_links, "a host's DPUs change together");
            hosts.extend((one.min_dpu_functioning_links == Some(1)).then_some(n));
        }
        hosts
    }
}
