//! Reads the metadata of an LVM physical volume. A logical volume in one piece can then be used like a partition, without
//! activating a group whose name another disk may have, too. The offsets are those of LVM's `lib/format_text/layout.h`.

use std::collections::BTreeMap;

use anyhow::Result;

use super::{
    job::MEBIBYTE,
    medium::{Extent, Medium, number},
};

/// As blkid names a physical volume.
pub(super) const SIGNATURE: &str = "LVM2_member";
const SECTOR: u64 = 512;
/// Group, list of volumes, volume, segment.
const MAX_DEPTH: usize = 4;
const MAX_LINE_BYTES: usize = 256;

/// A volume group, as far as it is on one physical volume.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Group {
    /// Empty if the metadata does not tell.
    pub(super) name: String,
    /// The logical volumes that are in one piece.
    pub(super) volumes: Vec<Extent>,
    /// Whether these are all.
    pub(super) is_complete: bool,
}

impl Group {
    pub(super) fn read(medium: &Medium<'_>, volume: Extent) -> Result<Self> {
        let read = |extent: Option<Extent>| extent.map_or(Ok(Vec::new()), |extent| medium.read(extent));
        let Some((id, area)) = label(&read(volume.part(0, 4 * SECTOR))?, volume) else { return Ok(Self::default()) };
        let header = read(area.part(0, SECTOR))?;
        let [offset, bytes] = [40, 48].map(|field| number(&header, field, 8).unwrap_or(0));
        // The area is a ring after its header.
        let bytes = bytes.min(MEBIBYTE);
        let first = bytes.min(area.bytes.saturating_sub(offset));
        let text = [read(area.part(offset, first))?, read(area.part(SECTOR, bytes - first))?].concat();
        Ok(Self::parse(&String::from_utf8_lossy(&text), &id, volume))
    }

    fn parse(text: &str, id: &str, volume: Extent) -> Self {
        let values = values(text);
        let name = values.keys().find_map(|key| key.strip_suffix("/extent_size")).unwrap_or_default();
        let sections = |list: &str| -> Vec<&str> {
            let start = format!("{name}/{list}/");
            values.keys().filter(|key| key.starts_with(&start)).filter_map(|key| key.strip_suffix("/id")).collect()
        };
        let is_own = |path: &&str| values.get(&format!("{path}/id")).is_some_and(|own| own.replace('-', "") == id);
        let own = sections("physical_volumes").into_iter().find(is_own);
        let logical = sections("logical_volumes");
        let volumes: Vec<_> = logical.iter().filter_map(|path| locate(&values, name, own?, path, volume)).collect();
        Self { name: name.to_owned(), is_complete: own.is_some() && volumes.len() == logical.len(), volumes }
    }
}

/// The id of a physical volume and its first area of metadata, from its first sectors.
fn label(head: &[u8], volume: Extent) -> Option<(String, Extent)> {
    let sector = head.chunks(512).find(|sector| sector.starts_with(b"LABELONE"))?;
    let header = sector.get(usize::try_from(number(sector, 20, 4)?).ok()?..)?;
    // The areas of data come first, and an empty one ends them.
    let mut areas = header.get(40..)?.chunks(16).skip_while(|area| number(area, 0, 8) != Some(0));
    let area = areas.nth(1)?;
    let id = String::from_utf8_lossy(header.get(..32)?).into_owned();
    Some((id, volume.part(number(area, 0, 8)?, number(area, 8, 8)?)?))
}

/// The values of the metadata's text by their paths, without quotes, brackets and spaces.
fn values(text: &str) -> BTreeMap<String, String> {
    let (mut values, mut path) = (BTreeMap::new(), Vec::new());
    let mut lines = text.lines().map(|line| line.split('#').next().unwrap_or_default().trim());
    while let Some(line) = lines.next() {
        if let Some((key, value)) = line.split_once('=') {
            let mut value = value.to_owned();
            if value.trim() == "[" {
                value.extend(lines.by_ref().take_while(|line| *line != "]"));
            }
            value.retain(|letter| !"\"[] \t".contains(letter));
            if path.len() <= MAX_DEPTH {
                values.insert(format!("{}/{}", path.join("/"), key.trim()), value);
            }
        } else if let Some(section) = line.strip_suffix('{') {
            path.push(section.trim().get(..MAX_LINE_BYTES).unwrap_or(section.trim()));
        } else if line == "}" {
            path.pop();
        }
    }
    values
}

/// Where the logical volume at the path `logical` is, if it is in one piece on the physical one at the path `physical`.
fn locate(
    values: &BTreeMap<String, String>,
    group: &str,
    physical: &str,
    logical: &str,
    volume: Extent,
) -> Option<Extent> {
    let value = |path: &str, key: &str| values.get(&format!("{path}/{key}"));
    let count = |path: &str, key: &str| value(path, key)?.parse::<u64>().ok();
    let (mut first, mut extents) = (None, 0_u64);
    for number in 1..=count(logical, "segment_count")? {
        let segment = format!("{logical}/segment{number}");
        // Several stripes give no number.
        let (name, start) = value(&segment, "stripes")?.split_once(',')?;
        let start = start.parse::<u64>().ok()?;
        if Some(name) != physical.rsplit('/').next() || first.get_or_insert(start).checked_add(extents)? != start {
            return None;
        }
        extents = extents.checked_add(count(&segment, "extent_count")?)?;
    }
    let extent_bytes = count(group, "extent_size")?.checked_mul(SECTOR)?;
    let offset = count(physical, "pe_start")?.checked_mul(SECTOR)?.checked_add(first?.checked_mul(extent_bytes)?)?;
    volume.part(offset, extents.checked_mul(extent_bytes).filter(|bytes| *bytes > 0)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn group(segments: &[(&str, u64)]) -> Group {
        let count = segments.len();
        let segments = segments.iter().zip(1..).map(|((stripes, extents), number)| {
            format!("segment{number} {{\nextent_count = {extents}\ntype = \"striped\"\nstripes = [\n{stripes}\n]\n}}\n")
        });
        let text = format!(
            "rocky {{\nid = \"G\"\nextent_size = 8192\nphysical_volumes {{\npv0 {{\nid = \"A-B\"\npe_start = 2048\n}}\n}}\n\
             logical_volumes {{\nroot {{\nid = \"L\"\nsegment_count = {count}\n{}}}\n}}\n}}\n# Generated by LVM2\n",
            segments.collect::<String>()
        );
        Group::parse(&text, "AB", Extent::new(MEBIBYTE, 100 * MEBIBYTE))
    }

    #[test]
    fn only_a_volume_in_one_piece_on_this_disk_is_located() {
        let whole = group(&[("\"pv0\", 1", 2), ("\"pv0\", 3", 1)]);
        let volumes = vec![Extent::new(6 * MEBIBYTE, 12 * MEBIBYTE)];
        assert_eq!(whole, Group { name: "rocky".into(), volumes, is_complete: true });
        for segments in [
            &[("\"pv0\", 1", 2), ("\"pv0\", 4", 1)][..],
            &[("\"pv1\", 0", 1)],
            &[("\"pv0\", 0,\n\"pv1\", 0", 2)],
            &[("\"pv0\", 0", 25)],
            &[("\"pv0\", 0", u64::MAX)],
        ] {
            assert_eq!(group(segments), Group { name: "rocky".into(), ..Group::default() }, "{segments:?}");
        }
    }
}
