//! `sitectl rules check`: the errors of a pack for people, as JSON, and as SARIF for the annotations of code reviews.

use std::collections::BTreeSet;

use app::{Proofs, ShippedPack};
use rules::{Diagnostic, RuleSet, Verdict};
use serde_json::{Value, json};
use url::Url;

use super::{differences::in_terms_of_site, pack::Pack, proving::Proving};
use crate::{
    failure::Failure,
    output::{Format, colours},
};

#[derive(clap::Args)]
pub(crate) struct Check {
    #[command(flatten)]
    pack: Pack,
    #[command(flatten)]
    proving: Proving,
}

impl Check {
    /// Checks a pack, and shows its size and hash.
    pub(super) fn run(&self, format: Format) -> Result<String, Failure> {
        let rules = match (self.pack.check(), format) {
            (Ok(rules), _) => rules,
            (Err(faults), Format::Sarif) => return self.as_sarif(&faults.diagnostics, &[]),
            (Err(faults), Format::Json) => return Err(as_json(&faults.diagnostics)),
            (Err(_), _) => {
                self.pack.warn_of_unread_files();
                self.pack.load()?
            }
        };
        let proofs = self.proving.prove(&rules)?;
        match (proofs.check(&rules), format) {
            (checked, Format::Sarif) => {
                self.as_sarif(&checked.err().unwrap_or_default().diagnostics, &self.warnings(&proofs))
            }
            (Ok(()), _) => self.summary(&rules, &proofs, format),
            (Err(faults), Format::Json) => Err(as_json(&faults.diagnostics)),
            (Err(faults), _) => {
                let mut paragraphs = vec![self.pack.refusal(app::draw_faults(&faults, colours())).to_string()];
                paragraphs.extend(self.proving.advice(&faults));
                Err(Failure::Refused(paragraphs.join("\n\n")))
            }
        }
    }

    fn warnings(&self, proofs: &Proofs) -> Vec<Diagnostic> {
        [self.pack.unread_files(), proofs.warnings()].concat()
    }

    fn as_sarif(&self, faults: &[Diagnostic], warnings: &[Diagnostic]) -> Result<String, Failure> {
        let text = Format::Json.answer(&sarif(&self.pack, faults, warnings), |_| String::new())?;
        if faults.is_empty() { Ok(text) } else { Err(Failure::Found(text)) }
    }

    fn summary(&self, rules: &RuleSet, proofs: &Proofs, format: Format) -> Result<String, Failure> {
        let (states, arms, gates) = rules.size();
        let interlocks: Vec<_> = proofs.harms.iter().map(condition_as_json).collect();
        let exemption_as_json = |(place, verb, reason)| json!({ "place": place, "verb": verb, "reason": reason });
        let exemptions: Vec<_> = rules.exemptions().into_iter().map(exemption_as_json).collect();
        // Scripts read `interpreted`, the guards that are not compiled. A pack with such a guard does not load.
        let value = json!({
            "hash": rules.hash(), "states": states, "arms": arms, "gates": gates, "faults": [], "interpreted": [],
            "invariants": proofs.own, "interlocks": interlocks, "exemptions": exemptions, "warnings": self.warnings(proofs)
        });
        format.answer(&value, |_| {
            let dir = self.pack.name().display();
            let doubt = if proofs.unproved().is_empty() { "" } else { ", but NOT ALL IS PROVED" };
            let release = rules.sources().values().find_map(|text| rules::extended_release(text));
            let size = if release.is_some() {
                String::new()
            } else {
                format!("{states} states, {arms} arms, {gates} gates, ")
            };
            let mut lines = vec![format!("{dir}: {size}no fault{doubt}"), format!("hash {}", rules.hash())];
            if let Some(release) = release {
                let own =
                    rules.sources().keys().map(|file| &**file).filter(|file| !file.starts_with(rules::SHIPPED_DIR));
                lines.push(format!(
                    "extends the shipped rules of release {release} with {}",
                    Vec::from_iter(own).join(", ")
                ));
                lines.extend(additions(rules, release));
            }
            if !proofs.own.is_empty() {
                let proved = proofs.own.iter().filter(|proof| proof.verdict == Verdict::Proved).count();
                lines.push(format!("{proved} of {} invariants are proved", proofs.own.len()));
            }
            let proved = proofs.harms.iter().filter(|proof| proof.is_proved()).count();
            lines.push(format!("{proved} of {} conditions of the interlocks are proved", proofs.harms.len()));
            for (place, verb, reason) in rules.exemptions() {
                lines.push(format!("  except for {place}, which says {verb}({reason:?})"));
            }
            lines.extend(self.warnings(proofs).iter().map(|warning| format!("warning: {warning}")));
            lines.join("\n")
        })
    }
}

/// Says what a site's directory adds to the shipped rules of its release.
fn additions(rules: &RuleSet, release: &str) -> Option<String> {
    let shipped = app::load_pack_files(ShippedPack::of_release(release)?.files()).ok()?;
    in_terms_of_site(&shipped, rules)
}

fn condition_as_json(proof: &rules::HarmProof) -> Value {
    let verdict = if proof.is_proved() {
        "proved"
    } else if proof.sites.is_empty() {
        "undecided"
    } else {
        "violated"
    };
    json!({ "name": proof.harm.name(), "never": proof.harm.never(), "verdict": verdict })
}

/// The failure whose text is these errors as JSON.
pub(super) fn as_json(faults: &[Diagnostic]) -> Failure {
    Failure::Found(format!("{:#}", json!({ "faults": faults })))
}

fn sarif(pack: &Pack, faults: &[Diagnostic], warnings: &[Diagnostic]) -> Value {
    let all = faults.iter().map(|fault| (fault, "error")).chain(warnings.iter().map(|warning| (warning, "warning")));
    let result = |(fault, level): (&Diagnostic, &str)| {
        let mut location = json!({ "artifactLocation": { "uri": uri(pack, &fault.place.file) } });
        if fault.place.line > 0 {
            location["region"] = json!({ "startLine": fault.place.line, "startColumn": fault.place.column.max(1) });
        }
        json!({
            "ruleId": fault.check,
            "level": level,
            "message": { "text": format!("{} ({})", fault.message, fault.hint) },
            "locations": [{ "physicalLocation": location }],
        })
    };
    let checks: BTreeSet<&str> = all.clone().map(|(fault, _)| fault.check).collect();
    let checks: Vec<Value> = checks.into_iter().map(|id| json!({ "id": id })).collect();
    json!({
        "$schema": "https://json.schemastore.org/sarif-2.1.0.json",
        "version": "2.1.0",
        "runs": [{
            "tool": { "driver": { "name": "sitectl rules check", "version": env!("CARGO_PKG_VERSION"), "rules": checks } },
            "columnKind": "unicodeCodePoints",
            "results": all.map(result).collect::<Vec<_>>(),
        }],
    })
}

/// A file of the pack, relative to the working directory: services match that with the files of a repository.
fn uri(pack: &Pack, file: &str) -> String {
    let path = pack.name().join(file);
    let here = std::env::current_dir().ok().and_then(|here| Url::from_directory_path(here).ok());
    let there = std::path::absolute(&path).ok().and_then(|path| Url::from_file_path(path).ok());
    match (here, there) {
        (Some(here), Some(there)) => there.as_str().strip_prefix(here.as_str()).unwrap_or(there.as_str()).to_owned(),
        _ => path.display().to_string(),
    }
}
