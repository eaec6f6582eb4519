//! Each response in `tests/fixtures/nvue` renders to its golden file. `UPDATE_GOLDEN=1` rewrites those files.

use std::{env, fs};

use super::responses::{directory, files, response};

/// Names of the files with this ending, without it.
fn named(ending: &str) -> Vec<String> {
    let files = fs::read_dir(directory()).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let mut names: Vec<_> = files.filter_map(|file| file.strip_suffix(ending).map(str::to_owned)).collect();
    names.sort();
    names
}

#[test]
fn every_response_renders_to_its_golden_file() {
    let update = env::var_os("UPDATE_GOLDEN").is_some_and(|value| value == "1");
    let names = named(".input.json");
    assert!(names.len() >= 19, "only {} responses", names.len());
    let mut faults = Vec::new();
    for name in &names {
        let (path, rendered) = (directory().join(format!("{name}.golden.yaml")), files(&response(name)).nvue);
        if update {
            fs::write(&path, &rendered).unwrap();
        }
        let golden = fs::read_to_string(&path).unwrap_or_default();
        if golden != rendered {
            let equal = golden.lines().zip(rendered.lines()).take_while(|(golden, ours)| golden == ours).count();
            let [golden, rendered] = [&golden, &rendered].map(|text| text.lines().nth(equal).unwrap_or("<end>"));
            faults.push(format!("{name}.golden.yaml:{}: has `{golden}`, rendered is `{rendered}`", equal + 1));
        }
    }
    assert!(faults.is_empty(), "{}\nIf that is intended, run with UPDATE_GOLDEN=1.", faults.join("\n"));
    assert_eq!(named(".golden.yaml"), names, "a golden file has no response");
}
