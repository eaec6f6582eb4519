//! The layers of the crate: `ir`, then `lang` and `eval`, then `suite`, then `prove`. A source file imports what stands below it, never
//! what stands beside or above.

#[test]
fn a_source_file_imports_nothing_above_or_beside_its_layer() {
    let layers: [&[testbed::Room<'_>]; 4] =
        [&[("ir", &[])], &[("lang", &[]), ("eval", &[])], &[("suite", &[])], &[("prove", &[])]];
    testbed::check_floors(concat!(env!("CARGO_MANIFEST_DIR"), "/.."), &layers);
}
