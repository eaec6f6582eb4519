//! `sitectl rules check`: the errors of a pack for people, as JSON, and as SARIF for the annotations of code reviews.

use std::collections::BTreeSet;

use app::Proofs;
use rules::{Diagnostic, Verdict};
use serde_json::{Value, json};
use url::Url;

use super::pack::Pack;
use crate::{failure::Failure, output::Format};

/// Checks a pack, and shows its size and hash.
pub(super) fn check(pack: &Pack, format: Format) -> Result<String, Failure> {
    let checked = pack.check().and_then(|rules| {
        let proofs = Proofs::of(&rules);
        proofs.check(&rules).map(|()| (rules, proofs))
    });
    let (rules, proofs) = match (format, checked) {
        (Format::Sarif, checked) => {
            let (faults, warnings) = checked
                .map_or_else(|error| (error.diagnostics, Vec::new()), |(_, proofs)| (Vec::new(), proofs.warnings()));
            let text = Format::Json.answer(&sarif(pack, &faults, &warnings), |_| String::new())?;
            return if faults.is_empty() { Ok(text) } else { Err(Failure::Found(text)) };
        }
        (_, Ok(checked)) => checked,
        (Format::Json, Err(faults)) => return Err(as_json(&faults.diagnostics)),
        (_, Err(faults)) => {
            return Err(pack
                .load()
                .err()
                .unwrap_or_else(|| pack.refusal(app::draw_faults(&faults, crate::output::colours()))));
        }
    };
    let (states, arms, gates) = rules.size();
    // Scripts read `interpreted`, the guards that are not compiled. A pack with such a guard does not load.
    let value = json!({
        "hash": rules.hash(), "states": states, "arms": arms, "gates": gates, "faults": [], "interpreted": [],
        "invariants": proofs.own, "warnings": proofs.warnings()
    });
    let dir = pack.name().display();
    format.answer(&value, |_| {
        let size = format!("{dir}: {states} states, {arms} arms, {gates} gates, no fault\nhash {}", rules.hash());
        let proved = proofs.own.iter().filter(|proof| proof.verdict == Verdict::Proved).count();
        let proved =
            (!proofs.own.is_empty()).then(|| format!("{proved} of {} invariants are proved", proofs.own.len()));
        let warnings = proofs.warnings().into_iter().map(|warning| format!("warning: {warning}"));
        [size].into_iter().chain(proved).chain(warnings).collect::<Vec<_>>().join("\n")
    })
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
