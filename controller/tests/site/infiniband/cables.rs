//! Adapters and cables that are lost, replaced or mixed up. A port's first cable has the number of its GUID's last digits.

use app::drivers::Infiniband;
use proto::{
    common::InstanceId,
    fabric::CableReading,
    forge::{TenantState, forge_server::Forge as _, machine_discovery_info::DiscoveryData},
    site::{AcceptPartsRequest, AcceptedParts, ReachRequest, site_server::Site as _},
};
use serde_json::json;
use tonic::{Code, Request, Status};

use super::{Fabric, absent, guid, reported};
use crate::support::{Database, host};

pub(super) const RED: u32 = 0x1a;
const GREEN: u32 = 0x1b;
pub(super) const NO_KEY: u32 = 0;

impl Fabric {
    /// Hosts 1 and 2 are in different partitions before any cable is reported, as on an upgraded site.
    pub(super) async fn cabled(database: &Database) -> (Self, InstanceId) {
        let mut site = Self::start(database).await;
        let first = site.member(1, &site.partition("red").await).await;
        site.member(2, &site.partition("green").await).await;
        site.plug_as_built().await;
        (site, first)
    }

    pub(super) async fn plug_as_built(&mut self) {
        for guid in (1..=3).flat_map(|n| [guid(n, 1), guid(n, 2)]) {
            self.plug(guid, u32::try_from(guid & 0xfff).unwrap());
        }
        self.round().await;
    }

    pub(super) fn plug(&mut self, guid: u64, switch_port: u32) {
        self.unplug(guid);
        self.odd.remove(&guid);
        self.status.cables.push(CableReading { guid, switch_guid: 1, switch_port });
    }

    fn unplug(&mut self, guid: u64) {
        self.status.cables.retain(|cable| cable.guid != guid);
        self.odd.insert(guid, absent());
    }

    /// The first ports of hosts 1 and 2 show up on each other's cable.
    async fn mix_up(&mut self) {
        self.plug(guid(1, 1), 0x201);
        self.plug(guid(2, 1), 0x101);
        self.round().await;
    }

    /// The second port of host 1 is dead, and the first has been accepted on its cable.
    async fn with_freed_cable(database: &Database) -> Self {
        let (mut site, _) = Self::cabled(database).await;
        site.unplug(guid(1, 2));
        site.plug(guid(1, 1), 0x102);
        site.round().await;
        let accepted = site.accept(1, "", false).await.unwrap().accepted;
        assert!(accepted.concat().contains("to no other host"), "{accepted:?}");
        site.round().await;
        site
    }

    async fn first_keys(&mut self) -> [u32; 2] {
        [self.keys(1).await[0], self.keys(2).await[0]]
    }

    pub(super) async fn accept(&self, n: usize, moved: &str, missing: bool) -> Result<AcceptedParts, Status> {
        let request =
            AcceptPartsRequest { host: format!("host-{n}"), moved: moved.into(), missing, ..Default::default() };
        Ok(self.operators.accept_parts(Request::new(request)).await?.into_inner())
    }

    pub(super) async fn name_port(&self, n: usize, port: &str, take_from: &str) -> Result<AcceptedParts, Status> {
        let take_from = vec![take_from.to_owned()];
        let request =
            AcceptPartsRequest { host: format!("host-{n}"), ports: vec![port.into()], take_from, ..Default::default() };
        Ok(self.operators.accept_parts(Request::new(request)).await?.into_inner())
    }

    async fn details(&self, id: &InstanceId) -> String {
        self.instance(id).await.status.unwrap().tenant.unwrap().state_details
    }

    async fn withheld(&self, n: usize) -> String {
        self.detail(n).await.summary.unwrap().withheld
    }
}

#[tokio::test]
async fn a_guid_that_was_on_another_hosts_cable_has_no_key_until_an_operator_has_looked() {
    let database = Database::sqlite();
    let (mut site, id) = Fabric::cabled(&database).await;
    assert_eq!(site.overview("").await.ports, []);
    site.unplug(guid(2, 1));
    site.plug(guid(1, 1), 0x201);
    site.round().await;
    assert_eq!(site.keys(1).await, [NO_KEY, RED]);
    assert!(site.alerts(1).await[0].ends_with("of host-2"));
    assert!(site.alerts(2).await.concat().contains("has had the GUID 0x0002c90300000101 on its cable"));
    let details = site.details(&id).await;
    assert!(
        details.ends_with("down on 1 of 2 ports: 0002c90300000101 (the site has to check its adapters)"),
        "{details}"
    );

    // Neither a restart, nor a lost link, nor an agent that reports no cables brings the key back.
    site.driver = Infiniband::of(&site.app).unwrap();
    site.unplug(guid(1, 1));
    site.status.cables.clear();
    site.round().await;
    assert_eq!(site.keys(1).await, [NO_KEY, RED]);

    site.plug_as_built().await;
    site.round().await;
    assert_eq!(site.keys(1).await, [NO_KEY, RED]);
    assert!(site.alerts(1).await[0].contains("its adapter may be in that machine"));
    // The second host's adapter may have been in the first, while that was off.
    assert_eq!(site.keys(2).await, [NO_KEY, GREEN]);
    assert!(site.accept(1, "adapters", false).await.unwrap_err().message().contains("--port"));
    for n in [1, 2] {
        site.accept(n, "cables", false).await.unwrap();
    }
    site.round().await;
    assert_eq!(site.state(&id).await, TenantState::Ready);
    assert_eq!(site.overview("").await.ports, []);
}

#[tokio::test]
async fn swapping_the_cables_of_mixed_up_adapters_gives_no_key_back() {
    let database = Database::sqlite();
    let (mut site, _) = Fabric::cabled(&database).await;
    site.mix_up().await;
    site.plug_as_built().await;
    assert_eq!(site.first_keys().await, [NO_KEY; 2]);
    for n in [1, 2] {
        site.accept(n, "adapters", false).await.unwrap();
    }
    site.round().await;
    site.round().await;
    assert_eq!(site.first_keys().await, [GREEN, RED]);
    assert_eq!(site.overview("").await.ports, []);
}

#[tokio::test]
async fn two_members_do_not_reach_each_other_while_all_ports_of_one_are_in_doubt() {
    let database = Database::sqlite();
    let mut site = Fabric::start(&database).await;
    let partition = site.partition("red").await;
    let request = ReachRequest {
        instance_id: site.member(1, &partition).await.value,
        destination: site.member(2, &partition).await.value,
        protocol: "infiniband".into(),
        ..Default::default()
    };
    site.plug_as_built().await;
    let mut answers = Vec::new();
    for port in [1, 2] {
        site.unplug(guid(3, port));
        site.plug(guid(1, port), u32::try_from(0x300 + port).unwrap());
        site.round().await;
        site.round().await;
        answers.push(site.operators.explain_reach(Request::new(request.clone())).await.unwrap().into_inner());
    }
    assert!(answers[0].permitted, "{answers:?}");
    assert!(!answers[1].permitted && answers[1].reason.ends_with("adapters may be mixed up"), "{answers:?}");
}

#[tokio::test]
async fn naming_the_ports_corrects_two_wrong_answers() {
    let database = Database::sqlite();
    let (mut site, _) = Fabric::cabled(&database).await;
    site.mix_up().await;
    for n in [1, 2] {
        site.accept(n, "cables", false).await.unwrap();
    }
    site.round().await;
    for (port, fault) in [
        ("0002c90300000201", "SLOT=GUID"),
        ("0000:01:00.0/1=0x1234", "16 hexadecimal digits"),
        ("0000:01:00.0/1=0002c90300000201", " --take-from host-2`"),
        ("0000:09:00.0/1=0002c90300000901", "no such slot, only 0000:01:00.0/1, 0000:02:00.0/1"),
        ("0000:01:00.0/1=0002c90300000102", "has that GUID in 0000:02:00.0/1"),
    ] {
        let refusal = site.name_port(1, port, "host-3").await.unwrap_err();
        assert!(refusal.message().contains(fault), "{refusal:?}");
    }
    assert_eq!(site.first_keys().await, [RED, GREEN]);
    site.name_port(1, " 0000:01:00.0/1 = 0x0002C90300000201", "host-2").await.unwrap();
    site.name_port(2, "0000:01:00.0/1=0002c90300000101", "").await.unwrap();
    site.round().await;
    site.round().await;
    assert_eq!(site.first_keys().await, [GREEN, RED]);
    assert_eq!(site.overview("").await.ports, []);
}

#[tokio::test]
async fn an_answer_that_contradicts_the_other_hosts_names_the_correction() {
    let database = Database::sqlite();
    let (mut site, _) = Fabric::cabled(&database).await;
    site.mix_up().await;
    site.accept(1, "adapters", false).await.unwrap();
    site.round().await;
    let refusal = site.accept(2, "cables", false).await.unwrap_err();
    assert!(refusal.message().contains("--port 0000:01:00.0/1=0x0002c90300000201 --take-from host-1"), "{refusal:?}");

    site.name_port(2, "0000:01:00.0/1=0x0002c90300000201", "host-1").await.unwrap();
    site.name_port(1, "0000:01:00.0/1=0x0002c90300000101", "").await.unwrap();
    site.round().await;
    site.round().await;
    assert_eq!(site.first_keys().await, [RED, GREEN]);
}

#[tokio::test]
async fn an_operator_has_to_say_for_each_host_what_was_swapped() {
    for (moved, after_first, after_both) in
        [("cables", [RED, NO_KEY], [RED, GREEN]), ("adapters", [NO_KEY, RED], [GREEN, RED])]
    {
        let database = Database::sqlite();
        let (mut site, id) = Fabric::cabled(&database).await;
        site.mix_up().await;
        assert!(site.accept(1, "", false).await.unwrap_err().message().contains("--moved"));
        assert_eq!(site.accept(1, "both", false).await.unwrap_err().code(), Code::InvalidArgument);
        assert_eq!(site.first_keys().await, [NO_KEY; 2]);
        site.accept(1, moved, false).await.unwrap();
        assert_eq!(site.first_keys().await, after_first, "{moved}");
        site.round().await;
        site.accept(2, moved, false).await.unwrap();
        site.round().await;
        assert_eq!(site.first_keys().await, after_both, "{moved}");
        assert_eq!(site.state(&id).await, TenantState::Ready);
        assert_eq!(site.overview("").await.ports, []);
    }
}

#[tokio::test]
async fn a_new_cable_keeps_the_key_and_is_guarded_at_once() {
    let database = Database::sqlite();
    let (mut site, id) = Fabric::cabled(&database).await;
    for cable in &mut site.status.cables {
        cable.switch_guid = 2;
    }
    site.round().await;
    assert_eq!(site.first_keys().await, [RED, GREEN]);
    assert_eq!(site.details(&id).await, "");
    assert!(site.alerts(3).await[0].starts_with("IbCableChanged"));
    assert_eq!(site.withheld(3).await, "");
    assert_eq!(site.accept(3, "", false).await.unwrap().accepted.len(), 2);
    site.round().await;
    assert_eq!(site.alerts(3).await, [""; 0]);

    site.status.cables = vec![CableReading { guid: guid(1, 1), switch_guid: 2, switch_port: 0x201 }];
    site.round().await;
    assert_eq!(site.first_keys().await, [NO_KEY; 2]);
}

#[tokio::test]
async fn a_port_on_a_new_cable_is_in_doubt_once_another_hosts_guid_is_on_its_old_one() {
    let database = Database::sqlite();
    let (mut site, _) = Fabric::cabled(&database).await;
    site.plug(guid(1, 1), 0x999);
    site.plug(guid(2, 1), 0x101);
    site.round().await;
    assert_eq!(site.first_keys().await, [NO_KEY; 2]);
    for n in [1, 2] {
        site.accept(n, "cables", false).await.unwrap();
    }
    site.round().await;
    site.round().await;
    assert_eq!(site.first_keys().await, [RED, GREEN]);
}

#[tokio::test]
async fn the_question_names_every_slot_that_its_answer_settles() {
    let database = Database::sqlite();
    let (mut site, _) = Fabric::cabled(&database).await;
    site.plug(guid(1, 2), 0x202);
    site.plug(guid(2, 2), 0x102);
    site.mix_up().await;
    let question = site.accept(1, "", false).await.unwrap_err();
    assert!(["0000:01:00.0/1", "0000:02:00.0/1"].iter().all(|slot| question.message().contains(slot)), "{question:?}");
}

#[tokio::test]
async fn adapters_that_have_changed_slots_in_their_host_are_named_together() {
    let database = Database::sqlite();
    let (mut site, _) = Fabric::cabled(&database).await;
    site.plug(guid(1, 1), 0x102);
    site.plug(guid(1, 2), 0x101);
    site.round().await;
    let ports = vec!["0000:01:00.0/1=0002c90300000102".to_owned(), "0000:02:00.0/1=0002c90300000101".to_owned()];
    let request = AcceptPartsRequest { host: "host-1".into(), ports, ..Default::default() };
    let accepted = site.operators.accept_parts(Request::new(request)).await.unwrap().into_inner().accepted;
    assert!(accepted.contains(&"0x0002c90300000102 is the port in 0000:01:00.0/1".to_owned()), "{accepted:?}");
    site.round().await;
    site.round().await;
    assert_eq!(site.keys(1).await, [RED; 2]);
    assert_eq!(site.overview("").await.ports, []);
}

#[tokio::test]
async fn a_cable_that_a_port_has_left_for_its_dead_siblings_is_still_guarded() {
    let database = Database::sqlite();
    let mut site = Fabric::with_freed_cable(&database).await;
    site.plug(guid(2, 1), 0x101);
    site.round().await;
    assert_eq!(site.first_keys().await, [RED, NO_KEY]);
    site.accept(2, "cables", false).await.unwrap();
    site.round().await;
    assert_eq!(site.first_keys().await, [RED, GREEN]);
}

#[tokio::test]
async fn a_freed_cable_is_not_taken_for_the_dead_ports_own() {
    let database = Database::sqlite();
    let mut site = Fabric::with_freed_cable(&database).await;
    site.plug(guid(9, 1), 0x101);
    site.round().await;
    assert!(site.accept(1, "", false).await.unwrap_err().message().contains("--port"));
    assert!(site.keys(9).await.is_empty());

    site.unplug(guid(9, 1));
    site.plug(guid(1, 2), 0x101);
    site.round().await;
    assert!(site.alerts(1).await.concat().contains("IbCableChanged"));
}

#[tokio::test]
async fn a_replacement_on_the_cable_that_a_port_has_taken_is_that_ports() {
    let database = Database::sqlite();
    let mut site = Fabric::with_freed_cable(&database).await;
    site.unplug(guid(1, 1));
    site.plug(guid(9, 1), 0x102);
    site.round().await;
    site.name_port(1, "0000:01:00.0/1=0002c90300000901", "").await.unwrap();
    site.round().await;
    assert_eq!(site.keys(9).await, [RED]);
    assert!(!site.alerts(1).await.concat().contains("IbPortConflict"));
}

#[tokio::test]
async fn a_mistyped_slot_is_corrected_in_any_order() {
    let database = Database::sqlite();
    let (mut site, _) = Fabric::cabled(&database).await;
    site.unplug(guid(1, 1));
    site.plug(guid(9, 1), 0x101);
    site.round().await;
    let refusal = site.name_port(1, "0000:02:00.0/1=0002c90300000901", "").await.unwrap_err();
    assert!(refusal.message().contains("--take-from host-1"), "{refusal:?}");
    assert_eq!(site.keys(1).await, [RED; 2]);
    site.name_port(1, "0000:02:00.0/1=0002c90300000901", "host-1").await.unwrap();
    let ports = vec!["0000:01:00.0/1=0002c90300000901".to_owned(), "0000:02:00.0/1=0002c90300000102".to_owned()];
    let request = AcceptPartsRequest { host: "host-1".into(), ports, ..Default::default() };
    let accepted = site.operators.accept_parts(Request::new(request)).await.unwrap().into_inner().accepted;
    assert!(accepted.contains(&"0x0002c90300000901 is the port in 0000:01:00.0/1".to_owned()), "{accepted:?}");
}

#[tokio::test]
async fn the_site_does_not_guess_between_two_guids_that_were_on_a_cable() {
    let database = Database::sqlite();
    let (mut site, _) = Fabric::cabled(&database).await;
    site.mix_up().await;
    site.plug(guid(2, 1), 0x301);
    site.plug(guid(3, 1), 0x101);
    site.round().await;
    assert!(site.accept(1, "adapters", false).await.unwrap_err().message().contains("--port"));
}

#[tokio::test]
async fn a_replacement_that_was_on_two_cables_has_to_be_named() {
    let database = Database::sqlite();
    let (mut site, _) = Fabric::cabled(&database).await;
    site.unplug(guid(1, 1));
    site.unplug(guid(2, 1));
    for cable in [0x101, 0x201] {
        site.plug(guid(9, 1), cable);
        site.round().await;
    }
    for n in [1, 2] {
        assert!(site.accept(n, "", false).await.unwrap_err().message().contains("--port"));
    }
    assert!(site.keys(9).await.is_empty());
}

#[tokio::test]
async fn a_word_on_something_else_takes_no_new_guid_in() {
    let database = Database::sqlite();
    let (mut site, _) = Fabric::cabled(&database).await;
    site.unplug(guid(1, 1));
    site.plug(guid(9, 1), 0x101);
    site.round().await;
    assert!(site.accept(1, "", true).await.unwrap_err().message().contains("--port"));
    site.plug(guid(1, 2), 0x999);
    site.round().await;
    assert!(site.accept(1, "", false).await.unwrap_err().message().contains("--moved cables"));

    assert_eq!(site.accept(1, "cables", false).await.unwrap().accepted.len(), 2);
    site.round().await;
    assert!(site.accept(1, "", false).await.unwrap_err().message().contains("--port"));
    assert!(site.keys(9).await.is_empty());
}

#[tokio::test]
async fn a_new_guid_on_the_cable_of_an_unsettled_mix_up_has_to_be_named() {
    let database = Database::sqlite();
    let (mut site, _) = Fabric::cabled(&database).await;
    // The second host has a new adapter, and the cables are crossed.
    site.unplug(guid(2, 1));
    site.plug(guid(9, 1), 0x101);
    site.plug(guid(1, 1), 0x201);
    site.round().await;
    site.accept(1, "cables", false).await.unwrap();
    site.round().await;
    // The cables are put back while the first host's adapter is down.
    site.unplug(guid(1, 1));
    site.plug(guid(9, 1), 0x201);
    site.round().await;
    assert!(site.accept(1, "", false).await.unwrap_err().message().contains("--port"));
    assert!(site.keys(9).await.is_empty());
}

#[tokio::test]
async fn a_new_guid_on_the_cable_of_a_host_that_is_off_has_to_be_named() {
    let database = Database::sqlite();
    let (mut site, _) = Fabric::cabled(&database).await;
    site.put_raw_finding(&host(1), "bmc.power", "off").await;
    site.unplug(guid(1, 1));
    site.plug(guid(9, 1), 0x101);
    site.round().await;
    for power in ["off", "on"] {
        site.put_raw_finding(&host(1), "bmc.power", power).await;
        site.round().await;
        for moved in ["", "adapters"] {
            assert!(site.accept(1, moved, false).await.unwrap_err().message().contains("seemed to be off"));
        }
    }
    assert!(site.keys(9).await.is_empty());
}

#[tokio::test]
async fn adapters_that_are_named_while_their_hosts_are_off_need_no_second_word() {
    let database = Database::sqlite();
    let (mut site, _) = Fabric::cabled(&database).await;
    for n in [1, 2] {
        site.unplug(guid(n, 1));
        site.unplug(guid(n, 2));
    }
    site.round().await;
    let refusal = site.name_port(1, "0000:01:00.0/1=0002c90300000201", "").await.unwrap_err();
    assert!(refusal.message().contains("--take-from host-2"), "being off is no sign of having left: {refusal:?}");
    site.name_port(1, "0000:01:00.0/1=0002c90300000201", "host-2").await.unwrap();
    site.round().await;
    site.name_port(2, "0000:01:00.0/1=0002c90300000101", "").await.unwrap();
    site.round().await;
    site.plug(guid(1, 2), 0x102);
    site.plug(guid(2, 2), 0x202);
    site.mix_up().await;
    site.round().await;
    assert_eq!(site.first_keys().await, [GREEN, RED]);
    assert_eq!(site.overview("").await.ports, []);
}

#[tokio::test]
async fn an_adapter_can_be_named_in_the_slot_of_a_dead_one() {
    let database = Database::sqlite();
    let (mut site, _) = Fabric::cabled(&database).await;
    site.unplug(guid(1, 2));
    site.plug(guid(1, 1), 0x102);
    site.round().await;
    site.name_port(1, "0000:02:00.0/1=0002c90300000101", "").await.unwrap();
    site.round().await;
    let ports = site.overview("host-1").await.ports;
    let listed = Vec::from_iter(ports.iter().map(|port| (port.guid.as_str(), port.state.as_str())));
    assert_eq!(listed, [("0x0002c90300000102", "down"), ("0x0002c90300000101", "member")]);
}

#[tokio::test]
async fn the_word_on_swapped_adapters_takes_no_new_guid_into_another_slot() {
    let database = Database::sqlite();
    let (mut site, _) = Fabric::cabled(&database).await;
    site.mix_up().await;
    site.unplug(guid(1, 2));
    site.plug(guid(9, 1), 0x102);
    site.round().await;
    assert!(site.accept(1, "adapters", false).await.unwrap_err().message().contains("no part of the mix-up"));
    assert!(site.keys(9).await.is_empty());
}

#[tokio::test]
async fn one_command_takes_a_replacement_in_under_a_tenant() {
    let database = Database::sqlite();
    let (mut site, id) = Fabric::cabled(&database).await;
    site.unplug(guid(1, 1));
    site.plug(guid(9, 1), 0x101);
    site.round().await;
    assert_eq!(site.details(&id).await, "InfiniBand is down on 1 of 2 ports: 0002c90300000101");
    assert!(site.overview("").await.ports[0].detail.contains("0x0002c90300000901"));
    assert!(site.keys(9).await.is_empty());

    site.accept(1, "", false).await.unwrap();
    assert_eq!(site.state(&id).await, TenantState::Configuring);
    site.round().await;
    assert_eq!(site.keys(9).await, [RED]);
    assert_eq!(site.details(&id).await, "");
    let ports = site.instance(&id).await.status.unwrap().infiniband.unwrap().ib_interfaces;
    assert_eq!(ports[0].guid(), "0002c90300000901");
    assert_eq!(site.accept(1, "", false).await.unwrap(), AcceptedParts::default());
}

#[tokio::test]
async fn an_inventory_ends_only_its_own_hosts_doubt_and_only_off_the_other_hosts_cable() {
    let database = Database::sqlite();
    let (mut site, _) = Fabric::cabled(&database).await;
    let ports = vec![reported(guid(3, 1)), reported(guid(3, 2))];
    site.plug(guid(1, 1), 0x301);
    site.plug(guid(3, 1), 0x101);
    site.round().await;
    site.inventory(3, ports.clone()).await.unwrap();
    site.round().await;
    site.plug_as_built().await;
    assert!(site.allocate(site.request(3, json!(null))).await.is_err());
    site.inventory(3, ports).await.unwrap();
    site.round().await;
    assert_eq!(site.withheld(3).await, "");
    assert_eq!(site.keys(1).await, [NO_KEY, RED]);
}

#[tokio::test]
async fn lost_parts_withhold_a_host_until_they_are_replaced_or_accepted() {
    let database = Database::sqlite();
    let (mut site, _) = Fabric::cabled(&database).await;
    site.unplug(guid(3, 1));
    for _ in 0..2 {
        site.inventory(3, vec![reported(guid(3, 2))]).await.unwrap();
        site.round().await;
        assert!(site.withheld(3).await.contains("InfiniBand port 0x0002c90300000301"));
    }
    site.plug(guid(9, 1), 0x301);
    site.inventory(3, vec![reported(guid(9, 1)), reported(guid(3, 2))]).await.unwrap();
    site.round().await;
    assert_eq!(site.withheld(3).await, "");

    let mut report = testbed::inventory_report(&(&host(3)).into(), "", "");
    let Some(DiscoveryData::Info(info)) = &mut report.discovery_data else { unreachable!() };
    info.infiniband_interfaces.clear();
    info.inventory.as_mut().unwrap().gpus.pop();
    site.forge.discover_machine(Request::new(report.clone())).await.unwrap();
    assert_eq!(site.accept(3, "", false).await.unwrap().missing.len(), 3);
    let alerts = site.detail(3).await.alerts;
    assert!(
        alerts.iter().any(|alert| alert.probe == "PartMissing" && alert.message.contains("lost: GPU")),
        "{alerts:?}"
    );
    assert_eq!(site.accept(3, "", true).await.unwrap().accepted.len(), 3);
    site.forge.discover_machine(Request::new(report)).await.unwrap();
    assert_eq!(site.withheld(3).await, "");
}

#[tokio::test]
async fn an_answer_names_the_other_host_whose_bmc_still_shows_the_adapter() {
    for (shown_by_second, is_warned) in [(["C", "D"], true), (["A", "D"], false)] {
        let database = Database::sqlite();
        let (mut site, _) = Fabric::cabled(&database).await;
        for (first, second) in [(["A", "B"], ["C", "D"]), (["C", "B"], shown_by_second)] {
            site.show_serials(1, first).await;
            site.show_serials(2, second).await;
            site.round().await;
        }
        let said = site.accept(1, "cables", false).await.unwrap().accepted.concat();
        assert!(!said.is_empty());
        assert_eq!(said.contains("the BMC of host-2 shows the adapter C too"), is_warned, "{said}");
    }
}
