//! Keeps the meaning of the functions that the shipped pack offers to a site's own lines.
//!
//! No shipped line calls these functions, so an upgrade can leave a site the definition that its lines were written
//! for. That matters for `system_runs`, which releases 0.4.0 and 0.5.0 define differently.

use store::PackFile;

/// The shipped file that has the offered functions.
const FILE: &str = "never_to_tenants.rhai";
/// A release must not change what these mean. A new meaning gets a new name.
const OFFERED: [&str; 2] = ["tenant_has_host", "system_runs"];

/// Returns `shipped`, but with `base`'s definition of each offered function that one of the site's `scripts` calls.
pub(super) fn with_former_meanings(base: &[PackFile], mut shipped: Vec<PackFile>, scripts: &[&str]) -> Vec<PackFile> {
    let former_file = base.iter().find(|file| file.path == FILE);
    let current_file = shipped.iter_mut().find(|file| file.path == FILE);
    let (Some(former_file), Some(current_file)) = (former_file, current_file) else { return shipped };
    for name in OFFERED {
        let Some(former) = definition(&former_file.text, name) else { continue };
        let Some(current) = definition(&current_file.text, name) else { continue };
        if former != current && scripts.iter().any(|script| uses(script, name)) {
            current_file.text = current_file.text.replace(current, former);
        }
    }
    shipped
}

/// Returns the offered functions that `upgraded` defines as `base` does, although `shipped` defines them differently.
pub(super) fn kept_meanings(base: &[PackFile], shipped: &[PackFile], upgraded: &[PackFile]) -> Vec<&'static str> {
    let is_kept = |name: &&str| {
        let former = definition_in(base, name);
        former.is_some() && former != definition_in(shipped, name) && former == definition_in(upgraded, name)
    };
    OFFERED.into_iter().filter(is_kept).collect()
}

fn definition_in(files: &[PackFile], name: &str) -> Option<String> {
    let file = files.iter().find(|file| file.path == FILE)?;
    definition(&file.text.replace("\r\n", "\n"), name).map(str::to_owned)
}

/// Returns the lines of a shipped file that define a function.
fn definition<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    const END: &str = "\n}\n";
    let rest = &text[text.find(&format!("fn {name}("))?..];
    Some(&rest[..rest.find(END)? + END.len()])
}

/// Returns true if a script names a function, other than to define it or on a line that is only a comment. A name in a
/// text counts too, because keeping a meaning that nothing needs does less harm than changing one that is in use.
fn uses(script: &str, name: &str) -> bool {
    let code = script.lines().filter(|line| !line.trim_start().starts_with("//"));
    let words = code.flat_map(|line| line.split(|letter: char| !letter.is_alphanumeric() && letter != '_'));
    let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
    words.windows(2).any(|pair| pair[0] != "fn" && pair[1] == name)
}

#[cfg(test)]
mod tests {
    use rules::Verdict;

    use super::*;
    use crate::rule_packs::{MergeOutcome, Proofs, ShippedPack, load_pack_files, missing_corrections};

    const INVARIANT: &str = r#"never("A tenant meets the discovery image")
    .boots("discovery")
    .when(|h| tenant_has_host(h) && system_runs(h));
"#;

    /// Returns the pack of a release with one file of a site's own, after an upgrade.
    fn upgraded(release: &str, own_text: &str) -> Vec<PackFile> {
        let origin = ShippedPack::of_release(release).unwrap();
        let mut files = origin.files();
        files.push(PackFile { path: "ours.rhai".into(), text: own_text.into() });
        for merge in origin.upgrade(&files) {
            files.retain(|file| file.path != merge.path);
            match merge.outcome {
                MergeOutcome::Merged(text) => files.push(PackFile { path: merge.path, text }),
                outcome => assert_eq!(outcome, MergeOutcome::Removed),
            }
        }
        files
    }

    #[test]
    fn an_invariant_that_was_proved_in_0_4_0_is_proved_after_the_upgrade() {
        let files = upgraded("0.4.0", INVARIANT);
        assert_eq!(missing_corrections(&files), None);
        let proofs = Proofs::of(&load_pack_files(files).unwrap());
        let own = proofs.own.iter().find(|proof| proof.never == "A tenant meets the discovery image").unwrap();
        assert_eq!(own.verdict, Verdict::Proved);
    }

    #[test]
    fn only_a_site_that_uses_a_function_keeps_its_former_meaning() {
        let former = definition_in(&ShippedPack::of_release("0.4.0").unwrap().files(), "system_runs");
        let current = definition_in(&ShippedPack::current().files(), "system_runs");
        assert_ne!(former, current);
        for (release, own_text, expected) in [
            ("0.4.0", INVARIANT, &former),
            ("0.4.0", "fn ours(h) {\r\n    system_runs (h)\r\n}\r\n", &former),
            ("0.4.0", "fn ours(h) { \"http://a\" in h.host.labels && system_runs(h) }", &former),
            ("0.4.0", "// We once used system_runs(h).\nfn our_system_runs(h) { tenant_has_host(h) }", &current),
            ("0.5.0", INVARIANT, &current),
        ] {
            let files = upgraded(release, own_text);
            assert_eq!(&definition_in(&files, "system_runs"), expected, "{release}: {own_text}");
            let kept = ShippedPack::of_release(release).unwrap().kept_functions(&files);
            assert_eq!(kept == ["system_runs"], *expected == former, "{release}: {own_text}");
        }
    }

    #[test]
    fn the_offered_functions_mean_what_they_meant_in_0_5_0_and_no_shipped_line_uses_them() {
        let released = ShippedPack::of_release("0.5.0").unwrap().files();
        let current = ShippedPack::current().files();
        for name in OFFERED {
            assert_eq!(definition_in(&current, name), definition_in(&released, name));
            assert_eq!(current.iter().find(|file| uses(&file.text, name)), None);
        }
    }
}
