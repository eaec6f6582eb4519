//! The structure of the code: no circles of imports, the order of modules, and what each of the controller's crates must
//! not know.

#![allow(clippy::unwrap_used, clippy::panic, reason = "helpers of tests")]

mod imports;
mod module_order;
mod state_names;
mod unreached_tests;

use std::{
    fs,
    path::{Path, PathBuf},
};

use imports::{Crate, circles};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn manifest(dir: &str) -> toml::Table {
    fs::read_to_string(root().join(dir).join("Cargo.toml")).unwrap().parse().unwrap()
}

fn members() -> Vec<String> {
    manifest(".")["workspace"]["members"].clone().try_into().unwrap()
}

/// A snapshot consists of areas, and each area declares its facts, which read from a whole snapshot.
const RECURSIVE_TYPES: &str = "rules: ir/snapshot";

#[test]
fn no_files_or_folders_import_each_other() {
    let (mut found, mut count) = (Vec::new(), 0);
    for member in members().into_iter().chain(["controller/terraform".to_owned()]) {
        let src = root().join(&member).join("src");
        let programs =
            fs::read_dir(src.join("bin")).into_iter().flatten().map(|bin| bin.unwrap().path().join("main.rs"));
        for top in programs.chain([src.join("lib.rs"), src.join("main.rs")]).filter(|top| top.is_file()) {
            let imports = Crate::read(&top, |path| fs::read_to_string(path).ok()).imports();
            count += imports.len();
            found.extend(circles(&imports).into_iter().map(|circle| format!("{member}: {circle}")));
        }
    }
    assert!(count > 2_000, "only {count} imports were found");
    found.retain(|circle| !circle.starts_with(&format!("{RECURSIVE_TYPES}/")));
    assert!(found.is_empty(), "circles of imports:\n{}", found.join("\n"));
}

#[test]
fn a_circle_is_found_in_every_form() {
    let circles_of = |files: &[(&str, &str)]| {
        let read = |path: &Path| files.iter().find(|(name, _)| path == Path::new(name)).map(|file| file.1.to_owned());
        circles(&Crate::read(Path::new("lib.rs"), read).imports())
    };
    let lib = ("lib.rs", "mod a; mod b; pub use a::A; pub use b::B;");
    for (a, b, expected) in [
        ("use crate::b::B; struct A(B);", "use super::a::A; struct B(A);", &["a, b"][..]),
        ("use crate::{B as Other}; struct A(Other);", "struct B; fn f() { crate::A::new() }", &["a, b"]),
        ("use crate::b; struct A(b::B);", "struct B; fn f() { use crate::a::A; m!(A) }", &["a, b"]),
        ("use crate::B; struct A(B);", "struct B; // crate::A", &[]),
        ("use crate::B; struct A(B);", "struct B; #[cfg(test)] mod tests { use crate::A; }", &[]),
    ] {
        assert_eq!(circles_of(&[lib, ("a.rs", a), ("b.rs", b)]), expected, "{a} | {b}");
    }
    let parent = ("a.rs", "mod child; struct A(child::Child);");
    assert_eq!(circles_of(&[lib, parent, ("a/child.rs", "struct Child(super::A);"), ("b.rs", "")]), ["a/child, a/mod"]);
    let folders = [
        lib,
        ("a/mod.rs", "mod high; mod low; pub use low::A;"),
        ("a/high.rs", "struct High(crate::B);"),
        ("a/low.rs", "struct A;"),
        ("b.rs", "struct B(crate::A);"),
    ];
    assert_eq!(circles_of(&folders), ["a, b"]);
}

#[test]
fn each_crate_of_the_controller_lacks_what_it_must_not_know() {
    for (dir, unknown) in [
        ("controller/fleet", &["sqlx", "tokio", "tonic", "store", "app"][..]),
        ("controller/store", &["tonic", "app"]),
        ("controller/app", &["sqlx", "tonic", "axum", "clap"]),
        ("controller/sitectl", &["sqlx", "controller"]),
        ("controller", &["sqlx"]),
    ] {
        let manifest = manifest(dir);
        let dependencies = manifest["dependencies"].as_table().unwrap();
        assert_eq!(unknown.iter().find(|name| dependencies.contains_key(**name)), None, "{dir}");
    }
}

#[test]
fn all_development_commands_share_one_set_of_features() {
    let features = |dependency: &toml::Value| -> Vec<toml::Value> {
        dependency.get("features").and_then(toml::Value::as_array).cloned().unwrap_or_default()
    };
    let (shared, workspace) = (manifest("tests/features"), manifest("."));
    let mut lacking = Vec::new();
    for member in members().iter().filter(|member| *member != "tests/features") {
        let manifest = manifest(member);
        assert!(manifest["dev-dependencies"].get("features").is_some(), "{member} needs `features` for its tests");
        let tables = ["dependencies", "dev-dependencies"].iter().filter_map(|table| manifest.get(*table)?.as_table());
        for (name, dependency) in tables.flatten() {
            let is_ours = workspace["workspace"]["dependencies"][name].get("path").is_some();
            let is_shared = match shared["dependencies"].get(name).map(features) {
                Some(offered) => features(dependency).iter().all(|feature| offered.contains(feature)),
                None => is_ours && features(dependency).is_empty(),
            };
            lacking.extend((!is_shared).then(|| format!("{name} = {dependency}, of {member}")));
        }
    }
    assert!(lacking.is_empty(), "tests/features/Cargo.toml lacks:\n{}", lacking.join("\n"));
}

#[test]
fn no_interface_takes_a_boots_evidence_unverified() {
    let controller = Crate::read(&root().join("controller/src/lib.rs"), |path| {
        // This file stands in for the TPMs of a development site. No call reaches it.
        if path.ends_with("dev/measured_boot.rs") { Some(String::new()) } else { fs::read_to_string(path).ok() }
    });
    let names = controller.names();
    assert!(names.contains("attest_boot"));
    assert!(!names.contains("attest_simulated_boot"));
}

#[test]
fn nothing_in_fleet_awaits() {
    let names = Crate::read(&root().join("controller/fleet/src/lib.rs"), |path| fs::read_to_string(path).ok()).names();
    assert!(names.contains("HostRecord") && !names.contains("await"));
}

#[test]
fn handlers_and_pages_read_the_site_only_through_a_view_for_their_caller() {
    for (part, own) in [("api/site", "for_reader"), ("ui", "view")] {
        let names =
            Crate::read(&root().join("controller/src").join(part).join("mod.rs"), |path| fs::read_to_string(path).ok())
                .names();
        let unguarded = ["cached", "cached_now", "host_record"].into_iter().find(|name| names.contains(*name));
        assert_eq!((names.contains(own), unguarded), (true, None), "{part}");
    }
}
