//! `sitectl rules check`: the errors of a pack for people, as JSON, and as SARIF for the annotations of code reviews.

use std::collections::BTreeSet;

use rules::Diagnostic;
use serde_json::{Value, json};
use url::Url;

use super::pack::Pack;
use crate::{failure::Failure, output::Format};

/// Checks a pack, and shows its size and hash.
pub(super) fn check(pack: &Pack, format: Format) -> Result<String, Failure> {
    let rules = match format {
        Format::Sarif => {
            let faults = pack.check().err().unwrap_or_default().diagnostics;
            let text = Format::Json.answer(&sarif(pack, &faults), |_| String::new())?;
            return if faults.is_empty() { Ok(text) } else { Err(Failure::Found(text)) };
        }
        Format::Json => pack.check().map_err(|faults| as_json(&faults.diagnostics))?,
        _ => pack.load()?,
    };
    let (states, arms, gates) = rules.size();
    // Scripts read `interpreted`, the guards that are not compiled. A pack with such a guard does not load.
    let value = json!({
        "hash": rules.hash(), "states": states, "arms": arms, "gates": gates, "faults": [], "interpreted": []
    });
    let dir = pack.name().display();
    format.answer(&value, |_| {
        format!("{dir}: {states} states, {arms} arms, {gates} gates, no fault\nhash {}", rules.hash())
    })
}

/// The failure whose text is these errors as JSON.
pub(super) fn as_json(faults: &[Diagnostic]) -> Failure {
    Failure::Found(format!("{:#}", json!({ "faults": faults })))
}

fn sarif(pack: &Pack, faults: &[Diagnostic]) -> Value {
    let result = |fault: &Diagnostic| {
        let mut location = json!({ "artifactLocation": { "uri": uri(pack, &fault.place.file) } });
        if fault.place.line > 0 {
            location["region"] = json!({ "startLine": fault.place.line, "startColumn": fault.place.column.max(1) });
        }
        json!({
            "ruleId": fault.check,
            "level": "error",
            "message": { "text": format!("{} ({})", fault.message, fault.hint) },
            "locations": [{ "physicalLocation": location }],
        })
    };
    let checks: BTreeSet<&str> = faults.iter().map(|fault| fault.check).collect();
    let checks: Vec<Value> = checks.into_iter().map(|id| json!({ "id": id })).collect();
    json!({
        "$schema": "https://json.schemastore.org/sarif-2.1.0.json",
        "version": "2.1.0",
        "runs": [{
            "tool": { "driver": { "name": "sitectl rules check", "version": env!("CARGO_PKG_VERSION"), "rules": checks } },
            "columnKind": "unicodeCodePoints",
            "results": faults.iter().map(result).collect::<Vec<_>>(),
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
