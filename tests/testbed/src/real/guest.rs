//! Runs a test under User-Mode Linux, whose kernel has VRFs whatever this machine's has.
//!
//! The guest sees this machine's files read-only, has its own `/run` and `/var`, and has no network device.

use std::{
    env,
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt as _,
    process::{Command, Stdio},
    thread,
};

use super::{Part, require};

/// Set in the guest.
const IN_GUEST: &str = "TESTBED_IN_GUEST";
const PASSED: &str = "the guest's test has passed";
/// Seconds after which a guest is killed.
const LIMIT: &str = "600";

/// Runs `test` in a guest: the calling test is started again there, with the directory of the programs.
///
/// # Panics
/// If the test fails, or the guest does not run it.
pub fn in_guest(test: impl FnOnce()) {
    if env::var_os(IN_GUEST).is_some() {
        test();
        return println!("{PASSED}");
    }
    require(&[Part::Namespaces, Part::Guest]);
    let programs = crate::Binaries::ready(false).expect("the programs").path("");
    let programs = programs.canonicalize().expect("the directory of the programs");
    let (program, thread) = (env::current_exe().expect("this program"), thread::current());
    let name = thread.name().expect("the name of the test");
    // The guest has a `/dev` of its own, so it would not see a directory in `/dev/shm`.
    let directory = tempfile::tempdir_in("/tmp").expect("a directory in /tmp");
    let init = directory.path().join("init");
    let script = format!(
        "#!/bin/sh\nexport {IN_GUEST}=1 SITE_BIN_DIR='{}'\n{}\n'{}' --include-ignored --nocapture --exact '{name}' 2>&1\n\
         busybox poweroff -f\n",
        programs.display(),
        include_str!("guest.sh"),
        program.display(),
    );
    fs::write(&init, script).and_then(|()| fs::set_permissions(&init, Permissions::from_mode(0o755))).expect("init");
    // The kernel signals its whole process group when it halts.
    let done = Command::new("unshare")
        .args(["--net", "--pid", "--fork", "--kill-child", "timeout", "--signal=KILL", LIMIT, "setsid", "--wait"])
        .args([
            "linux.uml",
            "mem=768M",
            "rootfstype=hostfs",
            "rootflags=/",
            "ro",
            "quiet",
            "con=null",
            "con0=null,fd:1",
        ])
        .args([format!("init={}", init.display()), format!("uml_dir={}", directory.path().display())])
        .stdin(Stdio::null())
        .output()
        .expect("User-Mode Linux runs");
    let printed = String::from_utf8_lossy(&[done.stdout, done.stderr].concat()).into_owned();
    assert!(printed.contains(PASSED), "{printed}");
}
