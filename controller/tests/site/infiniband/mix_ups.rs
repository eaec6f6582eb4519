//! A technician swaps parts of the rented host 1 and the free host 3, while an operator accepts what the site shows.
//! True answers must in the end give each host the adapter that is in it.

use proto::fabric::WantedPort;

use super::{
    Fabric,
    cables::{NO_KEY, RED},
    guid, reported,
};
use crate::support::Database;

const HOSTS: [usize; 2] = [1, 3];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    SwapAdapters,
    SwapCables,
    /// The agent reads the fabric. Until then, the site does not know of a swap.
    Survey,
    /// The free host reports its adapters.
    Inventory,
    /// The operator looks into this host, and says what has moved.
    Accept(usize),
    /// The operator says that the cables of this host have moved, without looking.
    GuessCables(usize),
}

/// The site, and what is really in the first slot of each of [`HOSTS`].
struct Rack {
    site: Fabric,
    adapters: [u64; 2],
    cables: [u32; 2],
}

impl Rack {
    async fn take(&mut self, step: Step) {
        match step {
            Step::SwapAdapters => self.adapters.swap(0, 1),
            Step::SwapCables => self.cables.swap(0, 1),
            Step::Survey => {
                for (adapter, cable) in self.adapters.into_iter().zip(self.cables) {
                    self.site.plug(adapter, cable);
                }
                self.site.round().await;
            }
            Step::Inventory => {
                self.site.inventory(3, vec![reported(self.adapter_in(3)), reported(guid(3, 2))]).await.unwrap();
            }
            Step::Accept(host) => {
                let moved = if self.knows_adapter_of(host).await { "cables" } else { "adapters" };
                if let Err(refusal) = self.site.accept(host, moved, false).await {
                    assert!(refusal.message().contains("--port"), "{refusal:?}");
                    let port = format!("0000:01:00.0/1={:016x}", self.adapter_in(host));
                    self.site.name_port(host, &port, if host == 1 { "host-3" } else { "host-1" }).await.unwrap();
                }
            }
            Step::GuessCables(host) => {
                self.site.accept(host, "cables", false).await.unwrap();
            }
        }
    }

    fn adapter_in(&self, host: usize) -> u64 {
        if host == HOSTS[0] { self.adapters[0] } else { self.adapters[1] }
    }

    async fn knows_adapter_of(&self, host: usize) -> bool {
        let adapter = format!("{:#018x}", self.adapter_in(host));
        let listed = self.site.overview(&format!("host-{host}")).await.ports;
        listed.iter().any(|port| port.guid == adapter && port.state != "conflict")
    }

    /// Follows the runbook of each alert, for a few rounds.
    async fn settle(&mut self) {
        for host in HOSTS.repeat(3) {
            self.take(Step::Survey).await;
            self.take(Step::Survey).await;
            if !self.site.alerts(host).await.is_empty() {
                self.take(Step::Accept(host)).await;
            }
        }
        self.take(Step::Survey).await;
    }
}

/// Returns what is still wrong after these steps and the runbooks.
async fn faults_after(steps: &[Step]) -> Vec<String> {
    let database = Database::sqlite();
    let (site, _) = Fabric::cabled(&database).await;
    let mut rack = Rack { site, adapters: [guid(1, 1), guid(3, 1)], cables: [0x101, 0x301] };
    for step in steps {
        rack.take(*step).await;
    }
    rack.settle().await;

    let mut faults = Vec::new();
    let wanted = rack.site.wanted().await.ports;
    for (host, key) in HOSTS.into_iter().zip([RED, NO_KEY]) {
        let given = wanted.iter().find(|port| port.guid == rack.adapter_in(host)).map(WantedPort::pkey);
        if given != Some(key) {
            faults.push(format!("the adapter in host-{host} gets the key {given:?}"));
        }
        faults.extend(rack.site.alerts(host).await);
    }
    faults
}

#[tokio::test]
async fn true_answers_correct_a_wrong_guess_that_the_cables_were_swapped() {
    let steps = [Step::SwapAdapters, Step::Survey, Step::GuessCables(1), Step::Survey, Step::Accept(3)];
    assert_eq!(faults_after(&steps).await, [""; 0]);
}

#[tokio::test]
async fn adapters_may_be_swapped_back_just_before_they_are_accepted() {
    let steps = [
        Step::SwapAdapters,
        Step::Survey,
        Step::Inventory,
        Step::Survey,
        Step::SwapAdapters,
        Step::Accept(1),
        Step::Accept(3),
    ];
    assert_eq!(faults_after(&steps).await, [""; 0]);
}

#[tokio::test]
async fn cables_may_be_swapped_back_between_the_two_answers() {
    let steps = [Step::SwapCables, Step::Survey, Step::Accept(1), Step::SwapCables, Step::Accept(3)];
    assert_eq!(faults_after(&steps).await, [""; 0]);
}
