//! The top-level modules of the agent and of the rule engine stand in layers. A file imports only from its own module and
//! from lower layers, also in its tests and behind features.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

use crate::{imports::written_paths, root};

/// A folder or file of `src`, with the names that others import from it through the crate's root.
type Module = (&'static str, &'static [&'static str]);

/// A crate's modules, from the lowest layer to the highest. Modules of one layer may not import from each other.
type Layers = [&'static [Module]];

const AGENT: &Layers = &[
    &[("simulated", &[])],
    &[("parse", &[])],
    &[("lint", &[])],
    &[("render", &[])],
    &[("state", &["MAX_FILE_BYTES"])],
    &[("config", &["Settings"])],
    &[("https", &[])],
    &[("hbn", &[])],
    &[("health", &[])],
    &[("dhcp", &[])],
    &[("controller", &[])],
    &[("desired", &[])],
    &[("metadata", &[])],
    &[("apply", &[])],
    &[("card", &[])],
    &[("program", &["Program"])],
    &[("agent", &[])],
    &[("fabric", &[])],
    &[("cli", &[])],
];

const RULES: &Layers = &[&[("ir", &[])], &[("lang", &[]), ("eval", &[])], &[("suite", &[])], &[("prove", &[])]];

#[test]
fn a_module_of_the_agent_imports_only_those_below_it() {
    check_crate("agent", AGENT);
}

#[test]
fn a_module_of_the_rule_engine_imports_only_those_below_it() {
    check_crate("rules", RULES);
}

fn check_crate(dir: &str, layers: &Layers) {
    let src = root().join(dir).join("src");
    let modules: Vec<&str> = layers.iter().copied().flatten().map(|(name, _)| *name).collect();
    for entry in fs::read_dir(&src).unwrap().map(Result::unwrap) {
        let name = entry.file_name().into_string().unwrap();
        let is_listed = name == "bin" || modules.contains(&name.as_str());
        assert!(is_listed || !entry.path().is_dir(), "`{name}` is in no layer");
    }
    let mut faults = Vec::new();
    let mut imports = 0;
    for module in modules {
        let single = src.join(module).with_extension("rs");
        let files = if single.is_file() { vec![single] } else { files_below(&src.join(module)) };
        for path in files {
            let code = fs::read_to_string(&path).unwrap();
            imports += names_from_root(&code).len();
            faults.extend(faults_of(path.strip_prefix(&src).unwrap().to_str().unwrap(), &code, layers));
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    assert!(imports > 50, "only {imports} imports were found");
}

fn files_below(dir: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for path in fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            files.extend(files_below(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    files
}

/// Returns the names that follow `crate::` in a file.
fn names_from_root(code: &str) -> BTreeSet<String> {
    let from_root = written_paths(code).into_iter().filter(|path| path[0] == "crate");
    from_root.filter_map(|path| path.get(1).cloned()).collect()
}

/// Returns the height and the name of the module that is or offers `name`.
fn find_module(layers: &Layers, name: &str) -> Option<(usize, &'static str)> {
    layers.iter().enumerate().find_map(|(height, layer)| {
        let (module, _) = layer.iter().find(|(module, offered)| *module == name || offered.contains(&name))?;
        Some((height, *module))
    })
}

/// Returns what is wrong with the imports of a file. `file` is its path below `src`.
fn faults_of(file: &str, code: &str, layers: &Layers) -> Vec<String> {
    let own = file.split('/').next().unwrap().trim_end_matches(".rs");
    let (own_height, _) = find_module(layers, own).unwrap();
    let mut faults = Vec::new();
    for name in names_from_root(code) {
        match find_module(layers, &name) {
            None => faults.push(format!("{file} imports `{name}`, which is in no layer")),
            Some((height, module)) if module == own || height < own_height => {}
            Some(_) => faults.push(format!("{file} imports `{name}`, which is not below it")),
        }
    }
    // The tests within a file are one level deeper, so their `super` is the file itself.
    let without_tests = code.split("#[cfg(test)]\nmod ").next().unwrap();
    let depth = file.trim_end_matches("/mod.rs").split('/').count();
    if without_tests.contains(&"super::".repeat(depth)) {
        faults.push(format!("{file} leaves its module by `super`"));
    }
    faults
}

#[test]
fn an_import_that_is_not_below_is_found_in_every_form() {
    const LAYERS: &Layers = &[&[("ir", &["Snapshot"])], &[("lang", &[]), ("eval", &["RuleSet"])], &[("suite", &[])]];
    const OF_LANG: &str = "imports `lang`, which is not below it";
    for (file, code, fault) in [
        ("ir/pack.rs", "use crate::lang::declare::Wanted;", OF_LANG),
        ("ir/pack.rs", "pub use crate::lang::declare::Wanted;", OF_LANG),
        ("ir/pack.rs", "use crate::RuleSet;", "imports `RuleSet`, which is not below it"),
        ("lang/load.rs", "use crate::{eval::RuleSet, ir::pack::Pack};", "imports `eval`, which is not below it"),
        ("eval/env.rs", "use crate::{\n    ir::{a, b::{c, d}},\n    lang::lower,\n};", OF_LANG),
        ("eval/env.rs", "#[cfg(test)]\nmod tests { use crate::{ir::a, lang::lower}; }", OF_LANG),
        ("eval/env.rs", "fn f() -> impl Sized + use<> { m!(crate::lang::lower()) }", OF_LANG),
        ("eval/env.rs", "struct A(#[serde(with = \"crate::lang::text\")] B);", OF_LANG),
        ("eval/a/b.rs", "let x = crate::suite::read_tests(y);", "imports `suite`, which is not below it"),
        ("suite/mod.rs", "use crate::load_pack;", "imports `load_pack`, which is in no layer"),
        ("suite/mod.rs", "use crate::*;", "imports `*`, which is in no layer"),
        ("ir/snapshot/dpu.rs", "use super::super::super::lang;", "leaves its module by `super`"),
        ("ir/snapshot/mod.rs", "use super::super::lang;", "leaves its module by `super`"),
    ] {
        assert_eq!(faults_of(file, code, LAYERS), [format!("{file} {fault}")], "{code}");
    }
    for (file, code) in [
        ("suite/graph.rs", "use crate::{eval::RuleSet, ir::pack, lang::load, Snapshot};"),
        ("ir/a.rs", "// use crate::lang;\n/// See [`crate::lang`].\nuse super::pack;"),
        ("eval/a.rs", "use crate::RuleSet;"),
        ("eval/mod.rs", "#[cfg(test)]\nmod tests {\n    use super::*;\n}"),
    ] {
        assert_eq!(faults_of(file, code, LAYERS), [""; 0], "{code}");
    }
}
