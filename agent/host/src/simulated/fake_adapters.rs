//! What sysfs shows of the InfiniBand adapters of a fake machine.

/// The first adapter is on this PCI bus, and each further one on the next.
const FIRST_BUS: u8 = 0x50;
/// A machine has this many slots for adapters.
const SLOTS: u8 = 8;

/// An InfiniBand adapter with one port.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FakeAdapter {
    guid: u64,
    has_link: bool,
}

impl FakeAdapter {
    /// Returns an adapter whose port has this GUID.
    #[must_use]
    pub fn new(guid: u64, has_link: bool) -> Self {
        Self { guid, has_link }
    }
}

fn buses() -> impl Iterator<Item = u8> {
    FIRST_BUS..FIRST_BUS + SLOTS
}

fn directory(bus: u8) -> String {
    format!("sys/bus/pci/devices/0000:{bus:02x}:00.0")
}

/// Returns the directories of all slots.
pub(super) fn directories() -> Vec<String> {
    buses().map(directory).collect()
}

/// Returns a linked adapter for every slot. `tag` makes the GUIDs unique.
pub(super) fn in_all_slots(tag: &str) -> Vec<Option<FakeAdapter>> {
    /// The GUID of a first port, without the machine's number and the bus.
    const BARE_GUID: u64 = 0x0200_0000_0000_0001;
    let node = tag.bytes().fold(0_u32, |node, letter| node.wrapping_mul(31).wrapping_add(letter.into()));
    let guid = |bus: u8| BARE_GUID | (u64::from(node) << 16) | (u64::from(bus) << 8);
    buses().map(|bus| Some(FakeAdapter::new(guid(bus), true))).collect()
}

/// Returns the paths and texts for the adapters in these slots.
pub(super) fn files(slots: &[Option<FakeAdapter>]) -> Vec<(String, String)> {
    let mut files = Vec::new();
    for (bus, adapter) in buses().zip(slots) {
        let Some(adapter) = adapter else { continue };
        let device = directory(bus);
        for (name, text) in [("class", "0x0c0600"), ("vendor", "0x10de"), ("device", "0x0003")] {
            files.push((format!("{device}/{name}"), text.to_owned()));
        }
        let groups = [48, 32, 16, 0].map(|shift: u32| format!("{:04x}", (adapter.guid >> shift) & 0xffff));
        let gid = format!("fe80:0000:0000:0000:{}", groups.join(":"));
        let state = if adapter.has_link { "4: ACTIVE" } else { "1: DOWN" };
        for (name, text) in [("gids/0", gid.as_str()), ("link_layer", "InfiniBand"), ("state", state)] {
            files.push((format!("{device}/infiniband/hca{bus}/ports/1/{name}"), text.to_owned()));
        }
    }
    files
}
