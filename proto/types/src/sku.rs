//! Bills of materials, the SKUs that they should match, and the comparison of both.

use std::cmp::Reverse;

use serde::{Deserialize, Serialize};

/// How far memory may be from a SKU's, in percent. One module of 64 is more.
const MEMORY_TOLERANCE: u64 = 1;
/// How far a disk's size may be from a SKU's, in percent.
const SIZE_TOLERANCE: u64 = 2;

/// Components of the same model and size.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Components {
    /// How many.
    pub count: u64,
    /// In a SKU: words that the model has to contain; empty for any.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub model: String,
    /// Size of each disk, in 10⁹ bytes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub size_gb: Option<u64>,
}

/// What a host is built of, without serials.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct BillOfMaterials {
    /// The system's model.
    pub model: String,
    /// Memory, in 2³⁰ bytes.
    pub memory_gib: u64,
    /// Processors.
    pub processors: Vec<Components>,
    /// Disks.
    pub disks: Vec<Components>,
    /// Network ports.
    pub nics: Vec<Components>,
    /// GPUs.
    pub gpus: Vec<Components>,
}

/// What a type of host should be built of. What is `None` is not compared.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Sku {
    /// Unique in the site.
    pub name: String,
    /// Words that the system's model has to contain.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub model: Option<String>,
    /// Memory, in 2³⁰ bytes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub memory_gib: Option<u64>,
    /// All processors.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub processors: Option<Vec<Components>>,
    /// All disks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disks: Option<Vec<Components>>,
    /// All network ports.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nics: Option<Vec<Components>>,
    /// All GPUs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub gpus: Option<Vec<Components>>,
}

impl Components {
    /// Counts components, given by model and size.
    pub fn group<'a>(all: impl IntoIterator<Item = (&'a str, Option<u64>)>) -> Vec<Self> {
        let mut groups: Vec<Self> = Vec::new();
        for (model, size_gb) in all {
            match groups.iter_mut().find(|group| group.model == model && group.size_gb == size_gb) {
                Some(group) => group.count += 1,
                None => groups.push(Self { count: 1, model: model.to_owned(), size_gb }),
            }
        }
        groups
    }

    /// The number of components in all groups.
    #[must_use]
    pub fn total(groups: &[Self]) -> u64 {
        groups.iter().map(|group| group.count).fold(0, u64::saturating_add)
    }

    fn accepts(&self, found: &Self) -> bool {
        has_words(&found.model, &self.model)
            && self.size_gb.is_none_or(|size| is_near(found.size_gb.unwrap_or_default(), size, SIZE_TOLERANCE))
    }

    /// Model and size in brackets, after a space; empty if it has neither.
    fn details(&self) -> String {
        let model = Some(self.model.clone()).filter(|model| !model.is_empty());
        let details: Vec<_> = model.into_iter().chain(self.size_gb.map(|size| format!("{size} GB"))).collect();
        if details.is_empty() { String::new() } else { format!(" ({})", details.join(", ")) }
    }
}

impl Sku {
    /// The SKU that describes all of a bill of materials.
    #[must_use]
    pub fn describing(name: &str, bill: BillOfMaterials) -> Self {
        Self {
            name: name.to_owned(),
            model: Some(bill.model).filter(|model| !model.is_empty()),
            memory_gib: Some(bill.memory_gib),
            processors: Some(bill.processors),
            disks: Some(bill.disks),
            nics: Some(bill.nics),
            gpus: Some(bill.gpus),
        }
    }

    /// How a bill of materials differs from it, e.g. "expected 8 GPUs, found 7".
    #[must_use]
    pub fn differences(&self, bill: &BillOfMaterials) -> Vec<String> {
        let mut differences = Vec::new();
        if let Some(model) = self.model.as_ref().filter(|model| !has_words(&bill.model, model)) {
            differences.push(format!("expected the model `{model}`, found `{}`", bill.model));
        }
        if let Some(memory) = self.memory_gib.filter(|memory| !is_near(bill.memory_gib, *memory, MEMORY_TOLERANCE)) {
            differences.push(format!("expected {memory} GiB of memory, found {}", bill.memory_gib));
        }
        for (noun, expected, found) in [
            ("processor", &self.processors, &bill.processors),
            ("disk", &self.disks, &bill.disks),
            ("NIC", &self.nics, &bill.nics),
            ("GPU", &self.gpus, &bill.gpus),
        ] {
            differences.extend(expected.iter().flat_map(|expected| compare(noun, expected, found)));
        }
        differences
    }
}

/// Each component counts for one expected group. The most specific groups choose first.
fn compare(noun: &str, expected: &[Components], found: &[Components]) -> Vec<String> {
    let mut left = found.to_vec();
    let mut counted: Vec<(&Components, u64)> = expected.iter().map(|group| (group, 0)).collect();
    counted.sort_by_key(|(group, _)| Reverse((words(&group.model).count(), group.size_gb.is_some())));
    // Only in the second round does a group take more than it expects.
    for takes_surplus in [false, true] {
        for (group, count) in &mut counted {
            for other in left.iter_mut().filter(|other| group.accepts(other)) {
                let taken = if takes_surplus { other.count } else { other.count.min(group.count - *count) };
                other.count -= taken;
                *count += taken;
            }
        }
    }
    let plural = |count: u64| if count == 1 { "" } else { "s" };
    let wrong = counted.iter().filter(|(group, count)| group.count != *count).map(|(group, count)| {
        format!("expected {} {noun}{}, found {count}{}", group.count, plural(group.count), group.details())
    });
    let unexpected = left.iter().filter(|other| other.count > 0);
    let unexpected = unexpected
        .map(|other| format!("found {} unexpected {noun}{}{}", other.count, plural(other.count), other.details()));
    wrong.chain(unexpected).collect()
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty())
}

/// Whether a text has these whole words in this order, in any case. So `A10` is not in `NVIDIA A100`.
fn has_words(text: &str, wanted: &str) -> bool {
    let mut own = words(text);
    words(wanted).all(|wanted| own.any(|word| word.eq_ignore_ascii_case(wanted)))
}

fn is_near(found: u64, expected: u64, percent: u64) -> bool {
    found.abs_diff(expected).saturating_mul(100) <= expected.saturating_mul(percent)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn some(count: u64, model: &str) -> Components {
        Components { count, model: model.to_owned(), size_gb: None }
    }

    fn sized(count: u64, model: &str, size_gb: u64) -> Components {
        Components { size_gb: Some(size_gb), ..some(count, model) }
    }

    #[test]
    fn components_are_compared_by_count_and_model() {
        let h100 = |count| some(count, "NVIDIA H100 80GB");
        for (expected, found, differences) in [
            (vec![some(8, "")], vec![h100(8)], &[][..]),
            (vec![some(8, "h100")], vec![h100(8)], &[]),
            (vec![some(8, "")], vec![h100(7)], &["expected 8 GPUs, found 7"]),
            (vec![some(1, "H100")], vec![h100(2)], &["expected 1 GPU, found 2 (H100)"]),
            (vec![some(0, "")], vec![], &[]),
            (vec![], vec![h100(2)], &["found 2 unexpected GPUs (NVIDIA H100 80GB)"]),
            (
                vec![some(1, "A10")],
                vec![some(1, "A100")],
                &["expected 1 GPU, found 0 (A10)", "found 1 unexpected GPU (A100)"],
            ),
            (vec![some(1, ""), some(2, "H100")], vec![h100(2), some(1, "L4")], &[]),
        ] {
            let sku = Sku { gpus: Some(expected), ..Sku::default() };
            assert_eq!(sku.differences(&BillOfMaterials { gpus: found, ..Default::default() }), differences);
        }
    }

    #[test]
    fn sizes_have_a_tolerance_and_what_is_left_out_is_not_compared() {
        let sku = Sku { memory_gib: Some(2048), disks: Some(vec![sized(2, "", 3840)]), ..Sku::default() };
        let bill = |memory_gib, size| BillOfMaterials {
            memory_gib,
            disks: vec![sized(2, "PM9A3", size)],
            nics: vec![some(4, "CX-7")],
            ..Default::default()
        };
        assert_eq!(sku.differences(&bill(2040, 3841)), [""; 0]);
        assert_eq!(
            sku.differences(&bill(2016, 1920)),
            [
                "expected 2048 GiB of memory, found 2016",
                "expected 2 disks, found 0 (3840 GB)",
                "found 2 unexpected disks (PM9A3, 1920 GB)"
            ]
        );
    }

    #[test]
    fn a_bill_of_materials_matches_the_sku_that_describes_it() {
        let disks = [("", Some(0)), ("X Pro", Some(960)), ("X", Some(960)), ("X Pro", Some(960)), ("X", Some(480))];
        let bill = BillOfMaterials { model: "R760".into(), disks: Components::group(disks), ..Default::default() };
        assert_eq!((bill.disks.len(), Components::total(&bill.disks)), (4, 5));
        let sku = Sku::describing("a", bill.clone());
        assert_eq!(sku.differences(&bill), [""; 0]);
        let other = BillOfMaterials { model: "R660".into(), ..bill };
        assert_eq!(sku.differences(&other), ["expected the model `R760`, found `R660`"]);
    }
}
