//! These tests use recorded boots, other machines' logs, and what a hostile host can send. The controller's tests run
//! the whole exchange with swtpm.

mod recorded;

use std::{env, fs, path::Path};

use proptest::{collection::vec, prelude::*, sample::Index};
use proto::hardware::TpmQuote;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, SHA256};
use types::measured_boot::{Bank, Digest, Quoted};
use x509_parser::{certificate::X509Certificate, prelude::FromDer as _};

use self::recorded::{Boot, base64};
use crate::{
    Challenged, Refusal, certificate, challenge, event_log, expected, judge, keys, measurements::measurements,
    program_digests, quote, read_cas, sha256,
};

const TPM_ALG_SHA1: u16 = 0x0004;
const TPM_ALG_SHA256: u16 = 0x000b;

fn measured(boot: &Boot) -> Quoted {
    measurements(Bank::Sha256, boot.quote.pcrs.as_slice().try_into().unwrap(), &boot.expected, &boot.quote)
}

#[test]
fn a_clean_boot_and_a_repeated_download_show_the_same_firmware_and_the_served_image() {
    let clean = Boot::named("clean");
    let quoted = judge(&clean.challenged(), &clean.expected, &clean.quote).unwrap();
    assert_eq!((&quoted.image_fault, &quoted.log_fault, &quoted.certificate_fault), (&None, &None, &None));
    assert!(quoted.programs.iter().all(|program| !program.from_disk), "{quoted:?}");

    let again = Boot::named("download_repeated");
    assert_ne!((&again.quote.pcrs[1], &again.quote.pcrs[4]), (&clean.quote.pcrs[1], &clean.quote.pcrs[4]));
    assert_eq!(measured(&again), measured(&clean));
    assert!(!format!("{:?} {:?}", clean.expected, clean.quote).contains("fddaef882c44"), "the token is not kept");
}

#[test]
fn a_program_or_a_driver_from_the_disk_is_shown_with_its_path() {
    let clean = measured(&Boot::named("clean")).programs;
    for (name, pcr) in [("program_from_disk", 4), ("driver_from_disk", 2)] {
        let mut programs = measured(&Boot::named(name)).programs;
        programs.retain(|program| !clean.contains(program));
        let [program] = &programs[..] else { panic!("{programs:?}") };
        assert!(
            program.pcr == pcr && program.from_disk && program.origin.to_lowercase().ends_with(".efi"),
            "{program:?}"
        );
    }
}

#[test]
#[allow(clippy::type_complexity, reason = "a table of cases")]
fn another_kernel_initrd_or_command_line_is_a_wrong_image() {
    let changes: [(fn(&mut Boot), &str); 6] = [
        (|boot| boot.expected.files.kernels.clear(), "served kernel"),
        (|boot| boot.expected.files.initrds = [sha256(b"other")].into(), "PCR 9"),
        (|boot| boot.quote.command_line += " init=/bin/sh", "command line is not"),
        (|boot| boot.quote.command_line = Boot::named("program_from_disk").quote.command_line, "command line is not"),
        (|boot| boot.quote.command_line = boot.quote.command_line.replace("ttyS0", "x\trdinit=/x"), "line is not"),
        // This line matches the script, but is not what the kernel has measured.
        (|boot| boot.quote.command_line = boot.quote.command_line.replace("ttyS0", "ttyS1"), "PCR 9"),
    ];
    for (change, words) in changes {
        let mut boot = Boot::named("clean");
        change(&mut boot);
        let fault = measured(&boot).image_fault.unwrap();
        assert!(fault.contains(words), "{fault}");
    }
}

#[test]
fn a_cut_log_is_incomplete_and_pcrs_that_need_no_log_do_not_have_to_replay() {
    let mut boot = Boot::named("clean");
    boot.quote.pcrs[5][0] ^= 1;
    boot.quote.pcrs[0][0] ^= 1;
    assert_eq!(measured(&boot).log_fault, None);
    boot.quote.event_log.truncate(2_000);
    let quoted = measured(&boot);
    assert!(quoted.log_fault.unwrap().contains("log is incomplete") && quoted.image_fault.is_none());
}

#[test]
fn an_old_or_altered_quote_and_an_unrestricted_key_are_refused() {
    let boot = Boot::named("clean");
    let other = Boot::named("program_from_disk");
    let judged = |challenged: &Challenged, quote: &TpmQuote| judge(challenged, &boot.expected, quote).unwrap_err();
    let fresh = challenge(&boot.keys, Bank::Sha256, &boot.policy).unwrap().1;
    assert_eq!(judged(&fresh, &boot.quote), Refusal::Stale);
    assert_eq!(judged(&boot.challenged(), &other.quote), Refusal::Signature);
    assert_eq!(
        judged(&other.challenged(), &TpmQuote { pcrs: boot.quote.pcrs.clone(), ..other.quote.clone() }),
        Refusal::Values
    );
    // The host sends the same bytes, cut into other values.
    let mut shifted = boot.quote.clone();
    let last = shifted.pcrs[1].pop().unwrap();
    shifted.pcrs[2].insert(0, last);
    assert_eq!(judged(&boot.challenged(), &shifted), Refusal::Values);
    let of_other_bank = challenge(&boot.keys, Bank::Sha384, &boot.policy).unwrap().1;
    assert_eq!(judged(&of_other_bank, &boot.quote), Refusal::Selection("sha384"));

    // The attributes are bytes 6 to 9: restricted, fixedTPM and sensitiveDataOrigin are taken away, decrypt is added.
    for (byte, bit) in [(7, 0x01), (9, 0x02), (9, 0x20), (7, 0x02)] {
        let mut keys = boot.keys.clone();
        keys.attestation_key[byte] ^= bit;
        assert_eq!(challenge(&keys, Bank::Sha256, &boot.policy).unwrap_err(), Refusal::AttestationKey);
    }
}

#[test]
fn a_certificate_counts_for_its_own_key_and_a_known_issuer() {
    let Boot { keys, policy, .. } = Boot::named("clean");
    let mut key = keys::EndorsementKey::read(&keys.endorsement_key).unwrap();
    let issues = |ca: &&Vec<u8>| certificate::fault(&key, &keys.certificate, &[], &[(*ca).clone()]).is_none();
    let (issuer, root): (Vec<_>, Vec<_>) = policy.cas.iter().partition(issues);
    let root = [root[0].clone()];
    assert!(certificate::fault(&key, &keys.certificate, &[], &root).unwrap().contains("CN=swtpm-localca"));
    assert_eq!(certificate::fault(&key, &keys.certificate, issuer[0], &root), None);
    assert!(certificate::fault(&key, &[], &[], &policy.cas).unwrap().contains("no certificate"));
    key.material[9] ^= 1;
    assert!(certificate::fault(&key, &keys.certificate, &[], &policy.cas).unwrap().contains("another key"));
}

fn fixture(name: &str) -> Vec<u8> {
    fs::read(Path::new(&env::var("SITE_TEST_FIXTURES").unwrap()).join("tpm").join(name)).unwrap()
}

#[test]
#[ignore = "needs SITE_TEST_FIXTURES"]
fn needs_fixtures_other_machines_logs_replay_to_the_values_of_their_index() {
    let index = String::from_utf8(fixture("INDEX.md")).unwrap();
    let mut log = Vec::new();
    let mut is_sha1 = false;
    let mut compared = 0;
    for line in index.split("```").nth(1).unwrap().lines().skip(1) {
        if let Some((name, bank)) = line.split_once(", ") {
            log = fixture(&format!("{name}.eventlog"));
            is_sha1 = bank == "sha1";
            continue;
        }
        let (pcr, value) = line.trim().split_once(' ').unwrap();
        let id = if is_sha1 { TPM_ALG_SHA1 } else { TPM_ALG_SHA256 };
        let algorithm = if is_sha1 { &SHA1_FOR_LEGACY_USE_ONLY } else { &SHA256 };
        let replayed = event_log::replay(&event_log::events(&log, id), pcr.parse().unwrap(), algorithm).unwrap();
        assert_eq!(Digest::of(&replayed).to_string(), value, "{line}");
        compared += 1;
    }
    assert_eq!(compared, 21);
}

#[test]
#[ignore = "needs SITE_TEST_FIXTURES"]
fn needs_fixtures_a_dell_has_each_program_once_and_none_of_its_own_from_a_disk() {
    let mut boot = Boot::named("clean");
    boot.quote.event_log = fixture("dell-server.eventlog");
    let events = event_log::events(&boot.quote.event_log, TPM_ALG_SHA256);
    boot.quote.pcrs = (0..10).map(|pcr| event_log::replay(&events, pcr, &SHA256).unwrap()).collect();
    let quoted = measured(&boot);
    assert_eq!((events.len(), quoted.log_fault), (159, None));
    assert_eq!(quoted.programs.iter().filter(|program| program.pcr == 2 && !program.from_disk).count(), 30);
    for (file, from_disk) in [("System_Services.efi", false), ("shimx64.efi", true), ("grubx64.efi", true)] {
        let program = quoted.programs.iter().find(|program| program.origin.ends_with(file)).unwrap();
        assert_eq!(program.from_disk, from_disk, "{file}");
    }
}

#[test]
#[ignore = "needs SITE_TEST_FIXTURES"]
fn needs_fixtures_a_padded_certificate_is_verified_and_a_quote_of_sha1_is_refused() {
    let padded = fixture("st-ek-padded.der");
    let cas = read_cas(&fixture("maker-cas.pem")).unwrap();
    let (_, own) = X509Certificate::from_der(&padded).unwrap();
    assert_eq!((cas.len(), certificate::chain_fault(&own, &[], &cas)), (5, None));
    let without_issuer = certificate::chain_fault(&own, &[], &Boot::named("clean").policy.cas).unwrap();
    assert!(without_issuer.contains("Intermediate CA 05"), "{without_issuer}");

    let vm: serde_json::Value = serde_json::from_slice(&fixture("cloud-vm-quote.json")).unwrap();
    let sent = TpmQuote { attest: base64(&vm["Quote"]["Quote"]), ..Default::default() };
    assert_eq!(quote::quoted_pcrs(&sent, Bank::Sha256, &sha256(&[])), Err(Refusal::Selection("sha256")));
}

#[test]
fn a_log_past_the_limit_is_read_no_further() {
    // Each 32 bytes are an event of the oldest form.
    assert_eq!(event_log::events(&vec![0; 3 << 20], TPM_ALG_SHA1).len(), event_log::MAX_BYTES / 32);
}

fn spoil(bytes: &mut Vec<u8>, changes: &[(Index, u8)], cut: Option<Index>) {
    for (place, byte) in changes {
        *place.get_mut(bytes) = *byte;
    }
    bytes.truncate(cut.map_or(usize::MAX, |cut| cut.index(bytes.len())));
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn fuzz_no_altered_log_hides_a_program(changes in vec(any::<(Index, u8)>(), 1..6), cut in any::<Option<Index>>()) {
        let mut boot = Boot::named("driver_from_disk");
        let digests = |quoted: Quoted| quoted.programs.into_iter().map(|program| program.digest).collect::<Vec<_>>();
        let before = digests(measured(&boot));
        spoil(&mut boot.quote.event_log, &changes, cut);
        let after = measured(&boot);
        prop_assert!(after.log_fault.is_some() || digests(after) == before);
    }

    #[test]
    fn fuzz_no_altered_quote_passes(changes in vec(any::<(Index, u8)>(), 1..4), cut in any::<Option<Index>>()) {
        let boot = Boot::named("clean");
        let bank = Bank::Sha256;
        let signer = keys::AttestationKey::read(&boot.keys.attestation_key).unwrap().point;
        let mut sent = boot.quote.clone();
        let mut keys = boot.keys.clone();
        for bytes in [&mut sent.attest, &mut keys.endorsement_key, &mut keys.attestation_key, &mut keys.certificate] {
            spoil(bytes, &changes, cut);
        }
        prop_assert_eq!(quote::check_signature(&sent, &signer).is_ok(), sent.attest == boot.quote.attest);
        prop_assert!(quote::quoted_pcrs(&sent, bank, &sha256(b"another challenge")).is_err());
        prop_assert!(program_digests(&sent.attest).is_empty());
        if let Ok(key) = keys::EndorsementKey::read(&keys.endorsement_key) {
            let fault = certificate::fault(&key, &keys.certificate, &keys.certificate, &boot.policy.cas);
            let own = keys::EndorsementKey::read(&boot.keys.endorsement_key).unwrap();
            prop_assert!(fault.is_some() || key.material == own.material);
        }
        if let Ok(key) = keys::AttestationKey::read(&keys.attestation_key) {
            let own = keys::AttestationKey::read(&boot.keys.attestation_key).unwrap();
            prop_assert_eq!(key.name == own.name, keys.attestation_key == boot.keys.attestation_key);
        }
    }
}
