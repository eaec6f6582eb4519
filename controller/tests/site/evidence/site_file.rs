//! `attestation` and `validation` of the site file.

use controller::SiteFile;

use super::has;

#[test]
fn an_empty_part_turns_measuring_on_and_what_cannot_work_is_refused_with_its_cause() {
    for (text, measures) in [("attestation:", true), ("attestation: {}", true), ("skus: []", false)] {
        assert_eq!(SiteFile::parse("s", text).unwrap().attestation.is_some(), measures, "{text}");
    }
    let digest = "ab".repeat(32);
    for (text, cause) in [
        ("attestation: {bundles: [{name: a, pcr0: abc}]}".to_owned(), "64 or 96 hex digits"),
        (format!("attestation: {{bundles: [{{name: a, pcr0: {digest}, state: gone}}]}}"), "active, retired or revoked"),
        (
            format!("attestation: {{bundles: [{{name: a, pcr0: {digest}}}, {{name: a, pcr0: {digest}}}]}}"),
            "another bundle",
        ),
        ("attestation: {cas: [none.pem]}".to_owned(), "`none.pem`: No such file"),
        ("attestation: {cas: Cargo.toml}".to_owned(), "has no certificate"),
        ("validation: []".to_owned(), "is empty"),
        ("validation: [{test: gpu}]".to_owned(), "disks, pcie or memory"),
        ("validation: [{test: disks, seconds: 5}]".to_owned(), "means nothing to `disks`"),
        ("validation: [{test: memory, seconds: 60, timeout_secs: 60}]".to_owned(), "more than `seconds`"),
        ("validation: [{test: memory}, {test: memory, contexts: cleanup}]".to_owned(), "can run twice"),
        ("validation: [{test: pcie, contexts: [release]}]".to_owned(), "ingestion, cleanup or request"),
        ("validation: [{test: pcie, skus: [gpu-8]}]".to_owned(), "no SKU `gpu-8`"),
        ("validation: [{name: a, program: tests/a}]".to_owned(), "sha256: is missing"),
        (format!("validation: [{{name: a, program: ../a, sha256: {digest}}}]"), "below `boot.directory`"),
        (format!("validation: [{{name: a, program: 'a; reboot', sha256: {digest}}}]"), "below `boot.directory`"),
    ] {
        has(&SiteFile::parse("s", &text).unwrap_err().to_string(), &[cause]);
    }
}
