//! A technician swaps the adapters and cables of two hosts in every order, between surveys, inventories and answers.

mod moves;

use proto::fabric::{CableReading, FabricStatus, PortReading};
use types::{Timestamp, infiniband::Guid};

use super::{Cabling, HostPorts, Link, MovedAdapters, Port, place::Doubt};

const NAMES: [&str; 2] = ["host-1", "host-2"];
const SLOT: &str = "0000:3b:00.0/1";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    SwapAdapters,
    SwapCables,
    /// The agent reads the fabric. Until then, the site does not know of a swap.
    Survey,
    /// The second host, which is free, reports its adapter.
    Inventory,
    /// The operator looks into this host, and says what has moved.
    Answer(usize),
}

const STEPS: [Step; 6] =
    [Step::SwapAdapters, Step::SwapCables, Step::Survey, Step::Inventory, Step::Answer(0), Step::Answer(1)];

/// What the site knows of two hosts, and what is really in them.
#[derive(Debug, Clone)]
struct Rack {
    hosts: [HostPorts; 2],
    adapters: [Guid; 2],
    cables: [u32; 2],
    /// The BMCs show serial numbers, which are read before each survey.
    has_serials: bool,
    /// The second host's BMC has not been read since the start.
    is_second_bmc_dead: bool,
    /// The operator names the GUID of another adapter, and does not only say that the adapters have moved.
    reads_labels: bool,
    /// The adapters and the cables were like this at the last survey.
    surveyed: ([Guid; 2], [u32; 2]),
    /// The adapters were like this at an answer since, which has followed a swap that the site had not seen.
    early_answer: Option<[Guid; 2]>,
    /// The adapters have moved again between such an answer and the next survey, which no design could notice.
    has_moved_twice: bool,
    /// The adapters have moved together with their cables between two surveys, which only a BMC can notice.
    has_moved_unseen: bool,
}

fn port(guid: Guid) -> Port {
    Port::new(guid, SLOT.to_owned(), String::new(), String::new(), Timestamp::default())
}

impl Rack {
    fn new(has_serials: bool) -> Self {
        let adapters = [0xa, 0xb].map(|number| Guid::new(number).unwrap());
        let mut hosts: [HostPorts; 2] = Default::default();
        for (host, guid) in hosts.iter_mut().zip(adapters) {
            host.take_inventory(vec![port(guid)]);
        }
        let cables = [1, 2];
        let mut rack = Self {
            hosts,
            adapters,
            cables,
            has_serials,
            is_second_bmc_dead: false,
            reads_labels: false,
            surveyed: (adapters, cables),
            early_answer: None,
            has_moved_twice: false,
            has_moved_unseen: false,
        };
        rack.survey();
        rack
    }

    fn after(mut self, steps: &[Step]) -> Self {
        for step in steps {
            match *step {
                Step::SwapAdapters => {
                    // The hosts start again, and their BMCs have been read since their last start.
                    self.read_serials();
                    self.adapters.swap(0, 1);
                }
                Step::SwapCables => self.cables.swap(0, 1),
                Step::Survey => self.survey(),
                Step::Inventory => self.inventory(),
                Step::Answer(at) => self.answer(at),
            }
        }
        self
    }

    fn read_serials(&mut self) {
        if self.has_serials {
            let read = if self.is_second_bmc_dead { 1 } else { 2 };
            for (host, guid) in self.hosts.iter_mut().zip(self.adapters).take(read) {
                host.take_serials(&[Some(format!("MT{}", guid.number()))]);
            }
        }
    }

    fn survey(&mut self) {
        self.read_serials();
        self.has_moved_unseen |= self.surveyed.0 != self.adapters && self.surveyed.1 != self.cables;
        self.has_moved_twice |= self.early_answer.take().is_some_and(|adapters| adapters != self.adapters);
        self.surveyed = (self.adapters, self.cables);
        let cable =
            |(guid, switch_port): (Guid, u32)| CableReading { guid: guid.number(), switch_guid: 1, switch_port };
        let reading =
            |port: &Port| PortReading { guid: port.guid.number(), version: port.version, ..Default::default() };
        let report = FabricStatus {
            cables: self.adapters.into_iter().zip(self.cables).map(cable).collect(),
            ports: self.hosts.iter().flat_map(|host| &host.ports).filter(|port| port.is_own()).map(reading).collect(),
            ..Default::default()
        };
        self.locate(&report);
    }

    fn locate(&mut self, report: &FabricStatus) {
        let mut cabling = Cabling::of(report);
        NAMES.iter().zip(&self.hosts).for_each(|(name, host)| cabling.learn(name, host));
        let moved = MovedAdapters::among(NAMES.into_iter().zip(&self.hosts));
        for (name, host) in NAMES.into_iter().zip(&mut self.hosts) {
            cabling.locate(host, Timestamp::default());
            moved.judge(name, host, &cabling, Timestamp::default());
        }
    }

    fn inventory(&mut self) {
        let mut reported = port(self.adapters[1]);
        if self.hosts[0].has(reported.guid) {
            reported.taken_by = Some(NAMES[0].to_owned());
        }
        self.hosts[1].take_inventory(vec![reported]);
    }

    /// Gives the true answer to an alert in the form `--moved`, or names the GUID where the site knows no other.
    fn answer(&mut self, at: usize) {
        if !self.has_alert(at) {
            return;
        }
        if self.surveyed != (self.adapters, self.cables) {
            self.early_answer.get_or_insert(self.adapters);
        }
        if self.hosts[at].has(self.adapters[at]) {
            self.hosts[at].confirm_adapters();
        } else if self.reads_labels {
            self.put(at, self.adapters[at]);
        } else {
            self.put(at, self.hosts[at].strangers().first().copied().unwrap_or(self.adapters[at]));
        }
        self.hosts[at].confirm_new_cables();
    }

    fn put(&mut self, at: usize, guid: Guid) {
        let [own, other] = self.hosts.get_disjoint_mut([at, 1 - at]).unwrap();
        let former_host = if other.has(guid) { Some(other) } else { None };
        own.put_in_slot(SLOT, guid, NAMES[at], former_host, Timestamp::default()).unwrap();
    }

    /// Returns true if the site would give this host's key to this GUID.
    fn has_key_of(&self, at: usize, guid: Guid) -> bool {
        self.hosts[at].ports.iter().any(|port| port.guid == guid && port.is_own() && !port.place.is_in_doubt())
    }

    fn has_key_in_wrong_host(&self) -> bool {
        self.has_key_of(0, self.adapters[1]) || self.has_key_of(1, self.adapters[0])
    }

    fn has_alert(&self, at: usize) -> bool {
        let is_odd =
            |port: &Port| !port.is_own() || !port.place.conflicts().is_empty() || port.place.recabling().is_some();
        self.hosts[at].ports.iter().any(is_odd)
    }

    /// Follows the runbook of each alert. Returns true if each host then has the key of its own adapter, and no alert.
    fn settles(mut self) -> bool {
        for at in [0, 1, 0, 1] {
            self.survey();
            self.answer(at);
        }
        self.survey();
        (0..2).all(|at| self.has_key_of(at, self.adapters[at]) && !self.has_alert(at))
    }
}

fn explore(rack: &Rack, steps: &mut Vec<Step>, more: usize) {
    let surveyed = rack.clone().after(&[Step::Survey]);
    if surveyed.has_moved_twice || (surveyed.has_moved_unseen && !rack.has_serials) {
        return;
    }
    assert!(!surveyed.has_key_in_wrong_host(), "{steps:?}");
    assert!(surveyed.has_moved_unseen || surveyed.settles(), "{steps:?}");
    if more == 0 {
        return;
    }
    for step in STEPS {
        steps.push(step);
        explore(&rack.clone().after(&[step]), steps, more - 1);
        steps.pop();
    }
}

#[test]
fn no_key_is_in_the_wrong_host_unless_adapters_move_unseen_with_their_cables() {
    explore(&Rack::new(false), &mut Vec::new(), 5);
    explore(&Rack { reads_labels: true, ..Rack::new(false) }, &mut Vec::new(), 6);
}

#[test]
fn no_key_is_in_the_wrong_host_if_the_bmcs_show_serials() {
    explore(&Rack::new(true), &mut Vec::new(), 5);
}

#[test]
fn one_bmc_is_enough_to_take_both_keys_from_adapters_that_have_moved_with_their_cables() {
    let rack = Rack { is_second_bmc_dead: true, ..Rack::new(true) };
    let swapped = rack.after(&[Step::SwapAdapters, Step::SwapCables, Step::Survey]);
    assert!(!swapped.has_key_in_wrong_host());
    assert_eq!(
        swapped.hosts[1].ports[0].place.conflicts(),
        ["may be in host-1, whose BMC has shown this host's adapter MT11"]
    );
    assert!(Rack { reads_labels: true, ..swapped.clone() }.settles());

    let mut vouched = swapped;
    vouched.hosts[1].confirm_adapters();
    vouched.survey();
    assert!(!vouched.has_alert(1), "an operator's word always ends the doubt");
}

/// Returns which of its two ports the second of four hosts has in doubt, after the first one's BMC has shown `shown`.
fn doubts_by_other_bmc(shown: &[&str], on_fabric: &[u64]) -> [bool; 2] {
    let names = ["host-1", "host-2", "host-3", "host-4"];
    let mut hosts: [HostPorts; 4] = Default::default();
    let some = |serials: &[&str]| Vec::from_iter(serials.iter().map(|serial| Some((*serial).to_owned())));
    let known = [["A", "B"], ["C", "none"], ["E", "none"], ["G", "none"]];
    for ((host, first), serials) in hosts.iter_mut().zip([1, 3, 5, 7]).zip(known) {
        let second = Port { slot: "0000:4c:00.0/1".into(), ..port(Guid::new(first + 1).unwrap()) };
        host.take_inventory(vec![port(Guid::new(first).unwrap()), second]);
        host.take_serials(&some(&serials));
    }
    hosts[0].take_serials(&some(shown));
    let cable = |guid: &u64| CableReading { guid: *guid, switch_guid: 1, switch_port: u32::try_from(*guid).unwrap() };
    let cabling = Cabling::of(&FabricStatus { cables: on_fabric.iter().map(cable).collect(), ..Default::default() });
    let moved = MovedAdapters::among(names.into_iter().zip(&hosts));
    moved.judge(names[1], &mut hosts[1], &cabling, Timestamp::default());
    [0, 1].map(|at| hosts[1].ports[at].place.is_in_doubt())
}

#[test]
fn another_hosts_bmc_raises_a_doubt_whichever_link_is_down() {
    assert_eq!(doubts_by_other_bmc(&["C", "B"], &[3]), [true, true], "the second link is down");
    assert_eq!(doubts_by_other_bmc(&["C", "B"], &[4]), [true, true], "the first link is down");
    assert_eq!(doubts_by_other_bmc(&["A", "B", "C"], &[3, 4]), [true, true], "it is in a slot that was empty");
    assert_eq!(doubts_by_other_bmc(&["none", "B"], &[3, 4]), [false, false], "several hosts show this text");
}

/// Has a host's BMC show these serial numbers, and the site read the fabric. Returns which hosts then have an alert.
fn alerts_after(rack: &mut Rack, at: usize, serials: &[&str]) -> [bool; 2] {
    rack.hosts[at].take_serials(&Vec::from_iter(serials.iter().map(|serial| Some((*serial).to_owned()))));
    rack.survey();
    [0, 1].map(|at| rack.has_alert(at))
}

/// Returns a rack whose serial numbers are known, and are read again only by [`alerts_after`].
fn rack_with_known_serials() -> Rack {
    Rack { has_serials: false, ..Rack::new(true) }
}

#[test]
fn an_adapter_that_moves_into_the_same_empty_slot_again_raises_the_doubt_again() {
    let mut rack = rack_with_known_serials();
    for _ in 0..2 {
        assert_eq!(alerts_after(&mut rack, 0, &["MT10", "MT11"]), [false, true]);
        assert_eq!(alerts_after(&mut rack, 0, &["MT10"]), [false, true], "it may have gone to a third machine");
        assert_eq!(alerts_after(&mut rack, 1, &["MT11"]), [false, false]);
    }
}

#[test]
fn a_stale_reading_of_the_former_host_ends_no_doubt() {
    let mut rack = rack_with_known_serials();
    alerts_after(&mut rack, 0, &["MT10", "MT11"]);
    assert_eq!(alerts_after(&mut rack, 1, &["MT11"]), [false, true]);
    assert_eq!(alerts_after(&mut rack, 1, &[]), [false, true]);
}

#[test]
fn an_operators_word_holds_until_the_hosts_own_bmc_lacks_the_adapter() {
    let mut rack = rack_with_known_serials();
    alerts_after(&mut rack, 0, &["MT10", "MT11"]);
    rack.hosts[1].confirm_adapters();
    assert_eq!(alerts_after(&mut rack, 1, &["MT11"]), [false, false]);
    assert_eq!(alerts_after(&mut rack, 1, &[]), [false, true]);
}

#[test]
fn the_doubts_of_swapped_adapters_end_once_both_bmcs_show_them_back_in_either_order() {
    let own = ["MT10", "MT11"];
    for [first, second] in [[0, 1], [1, 0]] {
        let mut rack = rack_with_known_serials();
        assert_eq!(alerts_after(&mut rack, 0, &[own[1]]), [true, true]);
        assert_eq!(alerts_after(&mut rack, 1, &[own[0]]), [true, true]);
        assert_eq!(alerts_after(&mut rack, first, &[own[first]]), [true, true]);
        assert_eq!(alerts_after(&mut rack, second, &[own[second]]), [false, false]);
    }
}

#[test]
fn a_swap_with_an_adapter_that_has_no_serial_takes_the_keys_of_both_hosts() {
    let mut rack = rack_with_known_serials();
    let unnamed = Port { slot: "0000:4c:00.0/1".into(), is_down_for_host: true, ..port(Guid::new(0xc).unwrap()) };
    rack.hosts[0].take_inventory(vec![port(rack.adapters[0]), unnamed]);
    assert_eq!(alerts_after(&mut rack, 0, &["MT10"]), [false, false]);
    assert_eq!(alerts_after(&mut rack, 0, &["MT10", "MT11"]), [true, true]);
    assert!(rack.hosts[0].mix_up().unwrap().contains("the adapter MT11 of host-2"));
    rack.hosts[0].confirm_adapters();
    assert_eq!(alerts_after(&mut rack, 0, &["MT10", "MT11"]), [false, true]);
}

#[test]
fn a_doubt_names_the_host_that_shows_the_adapter_now() {
    let names = ["host-1", "host-2", "host-3"];
    let mut hosts: [HostPorts; 3] = Default::default();
    for (host, number) in hosts.iter_mut().zip(1..) {
        host.take_inventory(vec![port(Guid::new(number).unwrap())]);
        host.take_serials(&[Some(format!("MT{number}"))]);
    }
    let cables = vec![CableReading { guid: 1, switch_guid: 1, switch_port: 1 }];
    let cabling = Cabling::of(&FabricStatus { cables, ..Default::default() });
    for to in [1, 2] {
        for at in [1, 2] {
            hosts[at].take_serials(&[Some(format!("MT{}", at + 1)), (at == to).then(|| "MT1".to_owned())]);
        }
        let moved = MovedAdapters::among(names.into_iter().zip(&hosts));
        moved.judge(names[0], &mut hosts[0], &cabling, Timestamp::default());
        assert!(hosts[0].mix_up().unwrap().contains(&format!("may be in {}", names[to])));
    }
}

#[test]
fn a_text_that_two_hosts_show_for_a_further_adapter_cuts_neither_off() {
    let mut rack = rack_with_known_serials();
    for (host, own) in rack.hosts.iter_mut().zip(["MT10", "MT11"]) {
        host.take_serials(&[own, "PN123"].map(|serial| Some(serial.to_owned())));
    }
    rack.survey();
    assert!(!rack.has_alert(0) && !rack.has_alert(1));
}

#[test]
fn unchanged_serials_end_a_doubt_only_once_the_cables_are_back() {
    let swapped = Rack::new(true).after(&[Step::SwapCables, Step::Survey, Step::Survey]);
    assert!(!swapped.has_key_of(0, swapped.adapters[0]));
    let back = swapped.after(&[Step::SwapCables, Step::Survey, Step::Survey]);
    assert!(back.has_key_of(0, back.adapters[0]) && !back.has_alert(0));
}

#[test]
fn naming_the_guids_corrects_any_two_answers() {
    for swap in [Step::SwapAdapters, Step::SwapCables] {
        for answers in [[false, false], [false, true], [true, false], [true, true]] {
            for order in [[0, 1], [1, 0]] {
                let mut rack = Rack::new(false).after(&[swap, Step::Survey]);
                for (at, says_adapters) in answers.into_iter().enumerate() {
                    match rack.hosts[at].strangers().first() {
                        Some(stranger) if says_adapters => rack.put(at, *stranger),
                        _ => drop(rack.hosts[at].confirm_adapters()),
                    }
                    rack.survey();
                }
                order.into_iter().for_each(|at| rack.put(at, rack.adapters[at]));
                assert!(!rack.has_key_in_wrong_host() && rack.settles(), "{swap:?} {answers:?} {order:?}");
            }
        }
    }
}

#[test]
fn a_replacement_whose_old_guid_has_left_cuts_no_other_port_off() {
    for (is_old_guid_on_fabric, is_in_doubt) in [(false, false), (true, true)] {
        let [replaced, kept] = [0xa, 0xb].map(|number| Guid::new(number).unwrap());
        let mut host = HostPorts::default();
        host.take_inventory(vec![port(replaced), Port { slot: "0000:4c:00.0/1".into(), ..port(kept) }]);
        for serials in [["MT1", "MT2"], ["MT9", "MT2"]] {
            host.take_serials(&serials.map(|serial| Some(serial.to_owned())));
        }
        host.doubt_replaced_adapters(|port| port.guid == kept || is_old_guid_on_fabric);
        assert_eq!(host.ports[1].place.is_in_doubt(), is_in_doubt);
    }
}

#[test]
fn naming_one_port_ends_no_doubt_of_another() {
    let [first, second, new] = [0xa, 0xb, 0xc].map(|number| Guid::new(number).unwrap());
    for named in [first, new] {
        let mut hosts = [HostPorts::default()];
        hosts[0].take_inventory(vec![port(first), Port { slot: "0000:4c:00.0/1".into(), ..port(second) }]);
        let show = |hosts: &mut [HostPorts; 1], serials: [&str; 2]| {
            hosts[0].take_serials(&serials.map(|serial| Some(serial.to_owned())));
            survey_of(hosts, &[(0xa, 1), (0xb, 2)]);
        };
        show(&mut hosts, ["MT1", "MT2"]);
        show(&mut hosts, ["MT1", "MT9"]);
        hosts[0].put_in_slot(SLOT, named, "host-1", None, Timestamp::default()).unwrap();
        show(&mut hosts, ["MT1", "MT9"]);
        let is_in_doubt = |guid| hosts[0].ports.iter().any(|port| port.guid == guid && port.place.is_in_doubt());
        assert_eq!([named, second].map(is_in_doubt), [false, true]);
    }
}

#[test]
fn an_answer_for_the_whole_host_covers_a_port_that_never_had_a_link_only_if_its_adapter_is_active() {
    for (slot, stays_in_doubt) in [("0000:3b:00.1/1", false), ("0000:4c:00.0/1", true)] {
        let uncabled = Port { slot: slot.into(), is_down_for_host: true, ..port(Guid::new(2).unwrap()) };
        let mut host = HostPorts::default();
        host.take_inventory(vec![port(Guid::new(1).unwrap()), uncabled]);
        for (port, link) in host.ports.iter_mut().zip([Link::Active(7), Link::Absent]) {
            port.link = link;
            port.place.doubt = Some(Doubt::Moved { serial: "MT2".into(), seen_in: "host-2".into() });
        }
        host.confirm_adapters();
        assert_eq!([0, 1].map(|at| host.ports[at].place.is_in_doubt()), [false, stays_in_doubt], "{slot}");
    }
}

#[test]
fn a_change_of_serials_is_noticed_right_after_a_witness() {
    let guid = Guid::new(0xa).unwrap();
    let mut host = HostPorts::default();
    host.take_inventory(vec![port(guid)]);
    for (serial, is_in_doubt) in [("MT1", false), ("MT2", true), ("MT3", true), ("MT3", false), ("MT4", true)] {
        host.take_serials(&[Some(serial.to_owned())]);
        host.doubt_replaced_adapters(|_| true);
        assert_eq!(host.ports[0].place.is_in_doubt(), is_in_doubt, "{serial}");
        host.confirm_adapters();
        host.take_inventory(vec![port(guid)]);
    }
}

#[test]
fn a_port_that_was_stored_on_a_foreign_cable_is_in_doubt() {
    let stored = r#"{"cable":{"switch":1,"port":1},"former_cable":{"switch":1,"port":9},
        "foreign":{"cable":{"switch":1,"port":2},"host":"host-2"}}"#;
    let place: super::Place = serde_json::from_str(stored).unwrap();
    assert_eq!(place.conflicts(), ["is on the cable 0x0000000000000001/2 of host-2"]);
}

#[test]
fn an_absent_port_is_doubted_when_another_hosts_adapter_comes_but_not_for_one_that_a_release_has_stored() {
    let stored =
        r#"{"cable":{"switch":1,"port":1},"stranger":{"guid":"0x000000000000000b","cable":{"switch":1,"port":1}}}"#;
    for is_stored in [false, true] {
        let mut rack = Rack::new(false);
        if is_stored {
            rack.hosts[0].ports[0].place = serde_json::from_str(stored).unwrap();
        }
        let cables = vec![CableReading { guid: rack.adapters[1].number(), switch_guid: 1, switch_port: 1 }];
        rack.locate(&FabricStatus { cables, ..Default::default() });
        assert_eq!(rack.has_key_of(0, rack.adapters[0]), is_stored);
    }
}

/// Has the site read a fabric that has these GUIDs on these cables.
fn survey_of(hosts: &mut [HostPorts], pairs: &[(u64, u32)]) {
    let cable =
        |(guid, switch_port): &(u64, u32)| CableReading { guid: *guid, switch_guid: 1, switch_port: *switch_port };
    let reading = |port: &Port| PortReading { guid: port.guid.number(), version: port.version, ..Default::default() };
    let ports = hosts.iter().flat_map(|host| &host.ports).filter(|port| port.is_own()).map(reading).collect();
    let mut cabling =
        Cabling::of(&FabricStatus { cables: pairs.iter().map(cable).collect(), ports, ..Default::default() });
    let names = Vec::from_iter((1..=hosts.len()).map(|number| format!("host-{number}")));
    names.iter().zip(&*hosts).for_each(|(name, host)| cabling.learn(name, host));
    let moved = MovedAdapters::among(names.iter().map(String::as_str).zip(&*hosts));
    for (name, host) in names.iter().zip(hosts) {
        cabling.locate(host, Timestamp::default());
        moved.judge(name, host, &cabling, Timestamp::default());
    }
}

#[test]
fn a_replacement_is_not_believed_on_a_second_cable_although_another_has_followed_it_on_the_first() {
    let mut hosts = Rack::new(false).hosts;
    for pairs in [&[(0xc, 1)][..], &[], &[(0xd, 1)], &[(0xd, 1), (0xc, 2)]] {
        survey_of(&mut hosts, pairs);
    }
    assert!(hosts.iter().all(|host| host.strangers().is_empty()), "{hosts:?}");
}

#[test]
fn an_answer_for_one_host_does_not_make_the_fabric_sure_of_another() {
    let [a, b, c] = [0xa, 0xb, 0xc];
    let mut hosts: [HostPorts; 3] = Default::default();
    for (host, guid) in hosts.iter_mut().zip([a, b, c]) {
        host.take_inventory(vec![port(Guid::new(guid).unwrap())]);
    }
    let last = [(b, 1), (a, 2), (c, 3)];
    for pairs in [[(a, 1), (b, 2), (c, 3)], last, [(b, 1), (c, 2), (a, 3)], last] {
        survey_of(&mut hosts, &pairs);
    }
    let [first, second, _] = &mut hosts;
    first.put_in_slot(SLOT, Guid::new(b).unwrap(), "host-1", Some(second), Timestamp::default()).unwrap();
    survey_of(&mut hosts, &last);
    assert_eq!(hosts[1].strangers(), []);
}
