//! Three-way merge of rule packs, file by file: an operator's edits, and the changes of the shipped pack since.

use std::collections::{BTreeMap, BTreeSet};

use store::PackFile;

const BYTE_ORDER_MARK: &str = "\u{feff}";

/// A file that the merge changes, or cannot change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileMerge {
    /// Path within the pack.
    pub path: String,
    /// What becomes of it.
    pub outcome: MergeOutcome,
}

/// What becomes of an operator's file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MergeOutcome {
    /// It gets this text, which has the changes of both sides. It may be new.
    Merged(String),
    /// It gets this text, which has conflict markers where both sides changed the same lines.
    Conflict(String),
    /// It is no longer shipped, and the operator has not edited it.
    Removed,
    /// It is no longer shipped, but stays, because the operator has edited it.
    KeptEdited,
    /// The operator has deleted or renamed it. It stays so, without this patch of the shipped file.
    NotApplied(String),
}

/// Merges the changes from `base` to `shipped` into `own`. Files that need nothing are left out.
pub(super) fn merge_packs(base: &[PackFile], own: &[PackFile], shipped: &[PackFile]) -> Vec<FileMerge> {
    let paths: BTreeSet<&str> = base.iter().chain(shipped).map(|file| file.path.as_str()).collect();
    let merge = |path: &str| {
        let [base, own, shipped] =
            [base, own, shipped].map(|pack| Some(pack.iter().find(|file| file.path == path)?.text.as_str()));
        Some(FileMerge { path: path.to_owned(), outcome: merge_file(base, own, shipped)? })
    };
    paths.into_iter().filter_map(merge).collect()
}

/// Returns the text that each file has after these merges, by its path.
#[must_use]
pub fn texts_after<'a>(own: &'a [PackFile], merges: &'a [FileMerge]) -> BTreeMap<&'a str, &'a str> {
    let mut texts: BTreeMap<&str, &str> = own.iter().map(|file| (file.path.as_str(), file.text.as_str())).collect();
    for FileMerge { path, outcome } in merges {
        match outcome {
            MergeOutcome::Merged(text) | MergeOutcome::Conflict(text) => {
                texts.insert(path, text);
            }
            MergeOutcome::Removed => {
                texts.remove(path.as_str());
            }
            MergeOutcome::KeptEdited | MergeOutcome::NotApplied(_) => {}
        }
    }
    texts
}

fn merge_file(base: Option<&str>, own: Option<&str>, shipped: Option<&str>) -> Option<MergeOutcome> {
    if base == shipped {
        return None;
    }
    // Otherwise each line of a file that was saved on Windows would count as edited.
    let has_crlf = own.is_some_and(|own| own.contains("\r\n"));
    let byte_order_mark = own.filter(|own| own.starts_with(BYTE_ORDER_MARK)).map_or("", |_| BYTE_ORDER_MARK);
    // A conflict marker would be appended to a last line that has no end.
    let own = own.map(|own| own[byte_order_mark.len()..].lines().flat_map(|line| [line, "\n"]).collect::<String>());
    let as_saved =
        |text: String| format!("{byte_order_mark}{}", if has_crlf { text.replace('\n', "\r\n") } else { text });
    Some(match (base, own.as_deref(), shipped) {
        (_, None, None) => return None,
        (_, own, None) if own == base => MergeOutcome::Removed,
        (_, Some(_), None) => MergeOutcome::KeptEdited,
        (None, None, Some(shipped)) => MergeOutcome::Merged(shipped.to_owned()),
        (Some(base), None, Some(shipped)) => MergeOutcome::NotApplied(diffy::create_patch(base, shipped).to_string()),
        (base, Some(own), Some(shipped)) => match diffy::merge(base.unwrap_or_default(), own, shipped) {
            Ok(merged) if merged == own => return None,
            Ok(merged) => MergeOutcome::Merged(as_saved(merged)),
            Err(marked) => MergeOutcome::Conflict(as_saved(marked)),
        },
    })
}

#[cfg(test)]
mod tests {
    use proptest::array::uniform12;

    use super::{MergeOutcome::*, *};

    #[test]
    fn changes_of_both_sides_are_kept() {
        let (base, shipped) = (Some("a\nb\nc\n"), Some("a\nb\nC\n"));
        assert_eq!(merge_file(base, Some("A\nb\nc\n"), shipped), Some(Merged("A\nb\nC\n".into())));
        assert_eq!(merge_file(base, Some("A\r\nb\r\nc\r\n"), shipped), Some(Merged("A\r\nb\r\nC\r\n".into())));
        assert_eq!(merge_file(base, Some("A\nb\nC\n"), shipped), None);
        let marked = merge_file(base, Some("\u{feff}a\nb\nC\n"), Some("A\nb\nc\n"));
        assert_eq!(marked, Some(Merged("\u{feff}A\nb\nC\n".into())));
        assert_eq!(merge_file(base, Some("x\n"), base), None);
        assert_eq!(merge_file(None, None, shipped), Some(Merged("a\nb\nC\n".into())));
        assert_eq!(merge_file(base, base, None), Some(Removed));
    }

    /// Replaces, deletes and inserts lines of a text of 12. New lines are unique to the `side`.
    fn edited(side: &str, edits: &[u8]) -> String {
        let line = |(number, edit)| match edit {
            0 => format!("{side} {number}\n"),
            1 => String::new(),
            2 => format!("{side} {number}\nline {}\n", number % 9),
            _ => format!("line {}\n", number % 9),
        };
        (0..).zip(edits.iter().copied()).map(line).collect()
    }

    proptest::proptest! {
        #[test]
        fn no_new_line_of_either_side_is_lost(own in uniform12(0..12_u8), shipped in uniform12(0..12_u8)) {
            let (base, own, shipped) = (edited("", &[9; 12]), edited("own", &own), edited("new", &shipped));
            let merged = match merge_file(Some(&base), Some(&own), Some(&shipped)) {
                Some(Merged(text) | Conflict(text)) => text,
                _ => own.clone(),
            };
            for line in own.lines().chain(shipped.lines()).filter(|line| !line.starts_with("line")) {
                proptest::prop_assert!(merged.lines().any(|kept| kept == line), "{line} is not in\n{merged}");
            }
        }
    }

    #[test]
    fn nothing_of_the_operator_is_overwritten_or_brought_back() {
        let marked = "<<<<<<< ours\nown\n||||||| original\nold\n=======\nnew\n>>>>>>> theirs\n";
        assert_eq!(merge_file(Some("old\n"), Some("own"), Some("new\n")), Some(Conflict(marked.into())));
        assert_eq!(merge_file(None, Some("own\n"), Some("new\n")), Some(Conflict(marked.replace("old\n", ""))));
        assert_eq!(merge_file(Some("old\n"), Some("own\n"), None), Some(KeptEdited));
        let deleted = merge_file(Some("old\n"), None, Some("new\n"));
        assert!(matches!(&deleted, Some(NotApplied(patch)) if patch.ends_with("-old\n+new\n")), "{deleted:?}");
    }
}
