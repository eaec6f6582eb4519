//! The simulation makes each call of the API that can change something, unless it is left out on purpose.

use std::{collections::BTreeSet, fs, io, path::Path};

/// These calls are left out, for these reasons.
const LEFT_OUT: [(&str, &[&str]); 10] = [
    (
        "they only read, although they are not bound to GET",
        &["PlanHosts", "PlanRollout", "PlanRollback", "CheckRequest", "ReplayRules"],
    ),
    (
        "the simulation has no consoles",
        &["OpenHostConsole", "OpenInstanceConsole", "WriteConsole", "ReadInstanceConsoleLog"],
    ),
    (
        "it has no listeners, and so no sign-in",
        &["LoginToPage", "CreateEnrolmentToken", "RevokeEnrolmentTokens", "ConfirmApiTokens"],
    ),
    ("its hosts are known from the start", &["DiscoverHosts", "RemoveExpectedHost", "UpdateHost"]),
    ("its machines have neither TLS keys nor TPMs", &["AcceptBmcKey", "AcceptTpm"]),
    (
        "it has no validation tests, counters or extension services",
        &["WaiveTest", "ResetCounter", "PutExtensionService", "DeleteExtensionService"],
    ),
    ("its servers have one interface, and nobody logs in to them", &["DeleteSegment", "PutSshKey", "DeleteSshKey"]),
    ("they change no machine", &["ShowBmcLogin", "UpdateRetention", "DeleteImage"]),
    ("it stores requests and health reports with other calls", &["RequestHostIf", "PutReport"]),
    ("its operator looks at each BMC, and accepts them one by one", &["AcceptNamedBmcAccounts"]),
];

fn sources(path: &Path) -> io::Result<String> {
    if path.is_dir() {
        fs::read_dir(path)?.map(|entry| sources(&entry?.path())).collect()
    } else {
        fs::read_to_string(path)
    }
}

/// Turns `AddHosts` into `.add_hosts(`.
fn method_call(name: &str) -> String {
    let words =
        name.chars().map(|letter| if letter.is_uppercase() { format!("_{letter}") } else { letter.to_string() });
    format!(".{}(", words.collect::<String>().trim_start_matches('_').to_lowercase())
}

#[test]
fn only_the_listed_calls_are_left_out() {
    let proto = fs::read_to_string(testbed::workspace().join("proto/site.proto")).unwrap();
    let code = sources(&testbed::workspace().join("tests/simulation/src")).unwrap();
    let changing = proto.split("\n  rpc ").skip(1).filter(|call| !call.contains("get: \""));
    let names = changing.map(|call| call.split('(').next().unwrap());
    let never_made: BTreeSet<&str> = names.filter(|name| !code.contains(&method_call(name))).collect();
    let left_out: BTreeSet<&str> = LEFT_OUT.iter().flat_map(|(_, calls)| calls.iter().copied()).collect();
    assert_eq!(never_made, left_out);
}
