//! Adapters move between three hosts together with their cables, so that only the BMCs can show it. Readings and an operator's
//! true answers come in any order.

use types::{Timestamp, infiniband::Guid};

use super::{
    super::{HostPorts, Link, Port, known_serials::AdapterSerials},
    port, survey_of,
};
use Step::{Name, NameAll, Read, Swap};

const NAMES: [&str; 3] = ["host-1", "host-2", "host-3"];
const SLOTS: [&str; 2] = ["0000:3b:00.0/1", "0000:4c:00.0/1"];
/// The slots of all hosts are numbered, so that host `n` has `2 * n` and `2 * n + 1`.
const ALL_SLOTS: usize = 6;
/// So many take a few seconds. Raise this to 15,000 to try a change of the design.
const WALKS: u64 = 500;

#[derive(Debug, Clone, Copy)]
enum Step {
    /// The adapters in these slots change places.
    Swap(usize, usize),
    /// This host's BMC is read.
    Read(usize),
    /// The operator names the adapter in this slot.
    Name(usize),
    /// The operator names all adapters of this host in one command, which they may have changed slots in.
    NameAll(usize),
}

/// What the site knows of the hosts, and what is really in them.
#[derive(Debug, Clone)]
struct Row {
    hosts: [HostPorts; 3],
    /// These GUIDs are in the slots.
    adapters: [u64; ALL_SLOTS],
    /// They were in the slots when each host's BMC was last read.
    read: [u64; ALL_SLOTS],
    /// The adapter with this GUID shows no serial number.
    unnamed: Option<u64>,
}

impl Row {
    fn new(unnamed: Option<u64>) -> Self {
        let adapters = [1, 2, 3, 4, 5, 6];
        let mut row = Self { hosts: Default::default(), adapters, read: adapters, unnamed };
        for (host, guids) in row.hosts.iter_mut().zip(adapters.chunks(2)) {
            let ports = SLOTS.iter().zip(guids);
            host.take_inventory(
                ports.map(|(slot, guid)| Port { slot: (*slot).into(), ..port(Guid::new(*guid).unwrap()) }).collect(),
            );
        }
        row.after(&[Read(0), Read(1), Read(2)])
    }

    fn after(mut self, steps: &[Step]) -> Self {
        for step in steps {
            match *step {
                Swap(one, other) => self.adapters.swap(one, other),
                Read(host) => self.read(host),
                Name(slot) => self.name(slot),
                NameAll(host) => self.name_all(host),
            }
            // The second survey is that of the driver's next pass.
            for _ in 0..2 {
                survey_of(&mut self.hosts, &[(1, 1), (2, 2), (3, 3), (4, 4), (5, 5), (6, 6)]);
            }
        }
        self
    }

    fn read(&mut self, host: usize) {
        let slots = [2 * host, 2 * host + 1];
        let serial = |guid| (Some(guid) != self.unnamed).then(|| format!("MT{guid}"));
        self.hosts[host].take_serials(&slots.map(|slot| serial(self.adapters[slot])));
        for slot in slots {
            self.read[slot] = self.adapters[slot];
        }
    }

    fn name(&mut self, slot: usize) {
        let (at, guid) = (slot / 2, Guid::new(self.adapters[slot]).unwrap());
        let former = (0..3).find(|other| *other != at && self.hosts[*other].has(guid));
        let mut former_host = former.map(|other| self.hosts[other].clone());
        // An adapter that is listed in the host's other slot is refused, and nothing changes.
        let named =
            self.hosts[at].put_in_slot(SLOTS[slot % 2], guid, NAMES[at], former_host.as_mut(), Timestamp::default());
        if let (Ok(_), Some((other, changed))) = (named, former.zip(former_host)) {
            self.hosts[other] = changed;
        }
    }

    fn name_all(&mut self, host: usize) {
        let mut slots = [2 * host, 2 * host + 1];
        let guid_in = |slot: usize| Guid::new(self.adapters[slot]).unwrap();
        self.hosts[host].exchange_slots(&slots.map(|slot| (SLOTS[slot % 2].to_owned(), guid_in(slot))));
        slots.sort_by_key(|slot| self.hosts[host].lists(guid_in(*slot)));
        slots.into_iter().for_each(|slot| self.name(slot));
    }

    /// Returns the host whose key the adapter in a slot gets.
    fn key_of(&self, slot: usize) -> Option<usize> {
        let is_trusted =
            |port: &Port| port.guid.number() == self.adapters[slot] && port.is_own() && !port.place.is_in_doubt();
        self.hosts.iter().position(|host| host.ports.iter().any(is_trusted))
    }

    fn has_key_of_other_host(&self, slot: usize) -> bool {
        self.key_of(slot).is_some_and(|host| host != slot / 2)
    }

    /// Returns true if the adapter in a slot has another host's key, although it has a serial number.
    fn misses_move_to(&self, slot: usize) -> bool {
        self.has_key_of_other_host(slot) && Some(self.adapters[slot]) != self.unnamed
    }

    fn is_read(&self, host: usize) -> bool {
        self.adapters[2 * host..][..2] == self.read[2 * host..][..2]
    }
}

/// Draws the same steps in every run.
struct Dice(u64);

impl Dice {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(self.0 >> 33).unwrap() % limit
    }
}

fn random_steps(seed: u64) -> Vec<Step> {
    let mut dice = Dice(seed);
    let mut step = || {
        let (slot, other) = (dice.below(ALL_SLOTS), dice.below(ALL_SLOTS));
        match dice.below(5) {
            0 | 1 if slot / 2 != other / 2 => Swap(slot, other),
            2 => Name(slot),
            3 => NameAll(slot / 2),
            _ => Read(slot / 2),
        }
    };
    (0..12).map(|_| step()).collect()
}

/// Says what is wrong after a reading among these steps, once all BMCs are read after them, or once the operator has then named every adapter.
///
/// The manual excepts an adapter without a serial number, and one that is moved, accepted and moved again between two readings. So a swap is left out while one
/// of its hosts has got an answer that no reading has caught up with.
fn fault_after(steps: &[Step], unnamed: Option<u64>) -> Option<String> {
    let mut row = Row::new(unnamed);
    let mut has_early_answer = [false; 3];
    for step in steps {
        match *step {
            Swap(one, other) if has_early_answer[one / 2] || has_early_answer[other / 2] => continue,
            Swap(..) => {}
            Read(host) => has_early_answer[host] = false,
            Name(slot) => has_early_answer[slot / 2] |= !row.is_read(slot / 2),
            NameAll(host) => has_early_answer[host] |= !row.is_read(host),
        }
        row = row.after(&[*step]);
        if let Read(host) = *step
            && let Some(slot) = [2 * host, 2 * host + 1].into_iter().find(|slot| row.misses_move_to(*slot))
        {
            return Some(format!("slot {slot} has another host's key right after its reading"));
        }
    }
    row = row.after(&[0, 1, 2].map(Read));
    if let Some(slot) = (0..ALL_SLOTS).find(|slot| row.misses_move_to(*slot)) {
        return Some(format!("slot {slot} has another host's key"));
    }
    // An answer for one host can put a port of another in doubt, which takes a second round.
    row = row.after(&[0, 1, 2, 0, 1, 2].map(NameAll));
    let slot = (0..ALL_SLOTS).find(|slot| row.key_of(*slot) != Some(slot / 2))?;
    Some(format!("slot {slot} lacks its key after all answers"))
}

/// Leaves out each step that a fault does not need.
fn shortened(mut steps: Vec<Step>, unnamed: Option<u64>) -> Vec<Step> {
    for place in (0..steps.len()).rev() {
        let step = steps.remove(place);
        if fault_after(&steps, unnamed).is_none() {
            steps.insert(place, step);
        }
    }
    steps
}

#[test]
fn no_key_stays_in_the_wrong_host_once_all_bmcs_are_read_and_true_answers_bring_all_keys_back() {
    for unnamed in [None, Some(1)] {
        for steps in (0..WALKS).map(random_steps) {
            if fault_after(&steps, unnamed).is_some() {
                let steps = shortened(steps, unnamed);
                panic!("{:?} after {steps:?}, with the unnamed adapter {unnamed:?}", fault_after(&steps, unnamed));
            }
        }
    }
}

#[test]
fn chains_of_moves_and_answers_that_few_walks_meet_leave_no_key_in_the_wrong_host() {
    let chains: [&[Step]; 10] = [
        &[Swap(0, 4), NameAll(2), Read(2), NameAll(2), Swap(0, 4), Read(0)],
        &[Swap(5, 1), Read(2), Swap(1, 5), NameAll(0), Swap(1, 3), Read(1)],
        &[Swap(1, 3), Read(1), Read(0), Name(3), Name(0), Swap(3, 0), Read(0), Name(1)],
        &[Swap(2, 1), Swap(0, 2), Name(1)],
        &[Swap(1, 5), Read(2), Read(0), NameAll(2), Swap(5, 0)],
        &[Swap(3, 5), NameAll(1), Swap(1, 4), Swap(5, 1), Swap(0, 4), Name(1)],
        &[Swap(0, 5), Read(0), Name(1), NameAll(2), NameAll(0), Swap(0, 2)],
        &[Swap(2, 5), Swap(3, 1), Swap(2, 0), Name(5), Read(1), Name(2)],
        &[Swap(4, 3), Read(2), NameAll(2), Swap(4, 3), NameAll(1), Read(1), Swap(5, 2)],
        &[Swap(1, 2), NameAll(1), Read(1), Swap(0, 2)],
    ];
    for steps in chains {
        assert_eq!([None, Some(1)].map(|unnamed| fault_after(steps, unnamed)), [None, None], "{steps:?}");
    }
}

#[test]
fn an_accepted_adapter_loses_its_key_as_soon_as_its_next_host_shows_it() {
    let accepted = Row::new(None).after(&[Swap(0, 2), Read(0), Read(1), Name(2)]);
    assert_eq!(accepted.key_of(2), Some(1));
    for next in [0, 4] {
        assert_eq!(accepted.clone().after(&[Swap(2, next), Read(next / 2)]).key_of(next), None);
    }
}

#[test]
fn an_adapter_that_is_accepted_before_its_new_host_shows_it_loses_its_key_when_it_moves_again() {
    for answers in [[NameAll(0), NameAll(1)], [NameAll(1), NameAll(0)]] {
        let accepted = Row::new(None).after(&[Swap(0, 2), Read(0)]).after(&answers);
        assert_eq!(accepted.key_of(2), Some(1), "{answers:?}");
        for next in [0, 4] {
            assert_eq!(
                accepted.clone().after(&[Swap(2, next), Read(next / 2)]).key_of(next),
                None,
                "{answers:?}, {next}"
            );
        }
    }
}

#[test]
fn an_accepted_adapter_loses_its_key_when_it_is_back_in_a_host_that_never_showed_its_absence() {
    let answers: [&[Step]; 2] = [&[NameAll(0)], &[NameAll(0), NameAll(1)]];
    for answers in answers {
        let accepted = Row::new(None).after(&[Swap(0, 2), Read(0)]).after(answers);
        assert_eq!(accepted.key_of(0), Some(0), "{answers:?}");
        assert_eq!(accepted.after(&[Swap(0, 2), Read(1)]).key_of(2), None, "{answers:?}");
    }
}

#[test]
fn an_adapter_that_is_back_in_its_second_host_loses_the_key_of_its_third() {
    let swapped = Row::new(None).after(&[Swap(0, 2), Read(0), Read(1), NameAll(1), NameAll(0)]);
    for answers in [[NameAll(1), NameAll(2)], [NameAll(2), NameAll(1)]] {
        let accepted = swapped.clone().after(&[Swap(2, 4), Read(2)]).after(&answers);
        assert_eq!([2, 4].map(|slot| accepted.key_of(slot)), [Some(1), Some(2)], "{answers:?}");
        assert_eq!(accepted.after(&[Swap(2, 4), Read(1)]).key_of(2), None, "{answers:?}");
    }
}

#[test]
fn a_host_is_not_doubted_for_an_adapter_that_its_partner_had_passed_on_before() {
    let swapped = Row::new(None).after(&[Swap(0, 2), Read(0), Read(1), NameAll(1), NameAll(0)]);
    let mut row = swapped.after(&[Swap(2, 4), Read(1), Read(2)]);
    // The operator says wrongly that nothing has moved, and then corrects that.
    for host in &mut row.hosts {
        host.confirm_adapters();
    }
    row = row.after(&[Read(0), Name(2), Name(4)]);
    assert!((0..ALL_SLOTS).all(|slot| row.key_of(slot) == Some(slot / 2)), "{row:?}");
}

#[test]
fn a_bmc_that_begins_to_list_adapters_raises_a_doubt_only_for_those_of_other_hosts() {
    let mut row = Row::new(None);
    row.hosts[0].serials = AdapterSerials::default();

    let unmoved = row.clone().after(&[Read(0)]);
    assert_eq!([0, 1, 2].map(|slot| unmoved.key_of(slot)), [Some(0), Some(0), Some(1)]);
    assert_eq!(unmoved.hosts[0].serials, Row::new(None).hosts[0].serials);

    let moved = row.after(&[Swap(0, 2), Read(0)]);
    assert_eq!([0, 2].map(|slot| moved.key_of(slot)), [None, None]);
    let answered = moved.after(&[Read(1), NameAll(0), NameAll(1), NameAll(0)]);
    assert_eq!([0, 1, 2, 3].map(|slot| answered.key_of(slot)), [0, 0, 1, 1].map(Some));
}

#[test]
fn first_readings_that_have_one_text_for_every_adapter_cut_no_port_off() {
    let mut row = Row::new(None);
    for host in 0..3 {
        row.hosts[host].serials = AdapterSerials::default();
        row.hosts[host].take_serials(&[Some("SERIAL".to_owned()), Some("SERIAL".to_owned())]);
        survey_of(&mut row.hosts, &[(1, 1), (2, 2), (3, 3), (4, 4), (5, 5), (6, 6)]);
    }
    assert!((0..ALL_SLOTS).all(|slot| row.key_of(slot) == Some(slot / 2)));
}

#[test]
fn an_answer_for_one_of_two_moved_adapters_gives_the_other_no_key() {
    let row = Row::new(None).after(&[Swap(0, 2), Swap(1, 3), Read(1), Name(2)]);
    assert_eq!(row.key_of(3), None);
}

#[test]
fn the_answer_for_a_replacement_frees_no_adapter_that_a_third_host_shows() {
    let row = Row::new(None).after(&[Swap(0, 2), Read(0), Swap(1, 4), Read(2), Name(0)]);
    assert_eq!(row.key_of(4), None);
}

#[test]
fn an_adapter_that_an_answer_has_taken_from_its_host_still_raises_a_doubt_where_it_replaces_an_unnamed_one() {
    let row = Row::new(Some(1)).after(&[Swap(0, 2), Swap(0, 4), Read(1), Read(2), Name(4), Read(0)]);
    assert_eq!(row.key_of(2), None);
}

#[test]
fn a_replacement_that_is_named_before_the_bmc_shows_it_cuts_no_port_off() {
    let swap = [Swap(1, 2), Read(0), Read(1), NameAll(0), NameAll(1), NameAll(0)];
    for history in [&[][..], &swap] {
        let mut row = Row::new(None).after(history);
        // The same slot is repaired twice.
        for guid in [7, 8] {
            row.adapters[0] = guid;
            let other = row.adapters[1];
            let cables = [(guid, 1), (other, u32::try_from(other).unwrap())];
            survey_of(&mut row.hosts, &cables);
            row.name(0);
            for _ in 0..2 {
                survey_of(&mut row.hosts, &cables);
                row.read(0);
            }
            survey_of(&mut row.hosts, &cables);
            assert_eq!([row.key_of(0), row.key_of(1)], [Some(0); 2], "{history:?}, {guid}");
            assert!(row.hosts[0].serials.is_unchanged());
        }
    }
}

#[test]
fn a_replacement_that_the_bmc_has_shown_before_it_is_named_excuses_no_later_change() {
    let mut row = Row::new(None);
    row.adapters[..2].copy_from_slice(&[7, 8]);
    let cables = [(7, 1), (8, 2)];
    survey_of(&mut row.hosts, &cables);
    row.read(0);
    for slot in [0, 1] {
        row.name(slot);
        survey_of(&mut row.hosts, &cables);
    }
    row.adapters[0] = 9;
    row.read(0);
    assert_eq!(row.hosts[0].shown_serials(), ["MT8", "MT9"]);
    survey_of(&mut row.hosts, &cables);
    assert!(row.hosts[0].ports.iter().all(|port| port.place.is_in_doubt()));
}

#[test]
fn a_moved_adapter_whose_link_is_down_gets_no_key_from_an_answer_that_does_not_name_it() {
    let mut row = Row::new(None);
    row.adapters.swap(0, 2);
    for host in [0, 1] {
        row.hosts[host].ports[0].link = Link::Down;
        row.read(host);
    }
    survey_of(&mut row.hosts, &[(2, 2), (4, 4), (5, 5), (6, 6)]);
    for host in [0, 1] {
        let said = row.hosts[host].confirm_adapters();
        assert!(said.iter().any(|sentence| sentence.contains("is down, so it stays in doubt")), "{said:?}");
        row.hosts[host].ports[0].link = Link::Active(1);
    }
    row = row.after(&[Read(0), Read(1)]);
    assert_eq!([0, 1, 2, 3].map(|slot| row.key_of(slot)), [None, Some(0), None, Some(1)]);
    row = row.after(&[Name(0), Name(2), Name(0)]);
    assert_eq!([0, 1, 2, 3].map(|slot| row.key_of(slot)), [0, 0, 1, 1].map(Some));
}

#[test]
fn a_dead_link_does_not_excuse_another_hosts_adapter_in_place_of_one_that_has_left_with_its_cable() {
    let one_link_down = [(1, 1), (3, 3), (4, 4), (5, 5), (6, 6)];
    for cables in [&one_link_down[..], &one_link_down[1..]] {
        let mut row = Row::new(None);
        row.adapters.swap(0, 2);
        row.read(0);
        survey_of(&mut row.hosts, cables);
        assert_eq!([0, 2].map(|slot| row.key_of(slot)), [None, None], "{cables:?}");
        row = row.after(&[Read(1), NameAll(0), NameAll(1), NameAll(0)]);
        assert_eq!([0, 1, 2, 3].map(|slot| row.key_of(slot)), [0, 0, 1, 1].map(Some), "{cables:?}");
    }
}

#[test]
fn a_spare_from_another_host_on_the_old_cable_cuts_no_other_port_off() {
    let mut row = Row::new(None);
    row.adapters[0] = 3;
    row.read(0);
    for _ in 0..2 {
        survey_of(&mut row.hosts, &[(3, 1), (2, 2), (5, 5), (6, 6)]);
        assert_eq!(row.key_of(1), Some(0));
    }
}
