//! `sitectl bmc check` without a controller.

use std::fs;

use testbed::{BMC_PASSWORD, RecordedBmc, TlsFront, VendorBmc};

use super::sitectl;

/// Runs a check, which has to end with this exit code and say these words.
async fn expect(arguments: &str, code: i32, words: &[&str]) {
    let controller = format!("http://{}", testbed::reserved_address().unwrap());
    let output = sitectl(&controller, &format!("bmc check {arguments}")).await;
    let text = output.text();
    assert_eq!(output.code, code, "{text}");
    assert!(words.iter().all(|word| text.contains(word)) && !text.contains(BMC_PASSWORD), "{text}");
}

#[tokio::test]
async fn a_server_is_checked_and_recorded() {
    let bmc = VendorBmc::start("dell").await.unwrap();
    bmc.describe_port("9c:63:c0:a1:b2:c3", true);
    let front = TlsFront::start(bmc.url(), false).await.unwrap();
    let address = front.url().trim_start_matches("https://");
    let dir = testbed::test_dir();
    let file = dir.path().join("password");
    fs::write(&file, format!("\u{feff}{BMC_PASSWORD}\r\n")).unwrap();
    let login = format!("--password-file {}", file.display());

    expect(address, 2, &["give --password-file"]).await;
    expect(&format!("https://root:{BMC_PASSWORD}@{address} {login}"), 2, &["must not carry a user"]).await;
    expect(&format!("{address} {login} --fingerprint {}", "0".repeat(64)), 1, &["no password was sent"]).await;
    assert_eq!(bmc.requests(), 1, "only the service root was read");

    let recording = dir.path().join("recording");
    let record = format!("{address} {login} --record {}", recording.display());
    expect(&record, 0, &["has the TLS key sha256:", "PowerEdge R760", "TpmSecurity", "Verdict: would work"]).await;
    expect(&record, 2, &["record into another directory"]).await;
    let recorded = RecordedBmc::open(&recording).await.unwrap();
    expect(&format!("{} {login}", recorded.url()), 0, &["has no TLS", "TpmSecurity", "Verdict: would work"]).await;

    bmc.describe_parts();
    bmc.set_leak(true);
    expect(&format!("{address} {login} -o json"), 1, &["\"would_work\": false", "has found a leak"]).await;
    assert_eq!(bmc.changes(), [""; 0]);
    // The directory is searched for passwords at the end, and with it the recording.
    fs::remove_file(file).unwrap();
}
