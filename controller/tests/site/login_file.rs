//! Passwords that the controller has changed survive the loss of the login file, or the loss is refused.

use std::{
    fs,
    os::unix::{
        fs::{PermissionsExt as _, chown},
        process::CommandExt as _,
    },
    path::PathBuf,
    process::Command,
};

use controller::Config;
use proto::site;
use serde_json::Value;
use testbed::{BMC_USER, VendorBmc};

use crate::support::{Daemon, Database, SITE_FILE_PASSWORD, config, eventually, host, site_text, start};

/// A site of one host, whose BMC answers.
struct Site {
    dir: testbed::TestDir,
    bmc: VendorBmc,
    logins: PathBuf,
}

impl Site {
    async fn new(database: &Database) -> Self {
        testbed::install_crypto_provider();
        let (dir, bmc) = (testbed::test_dir(), VendorBmc::start("dell").await.unwrap());
        bmc.set_login(BMC_USER, SITE_FILE_PASSWORD);
        config(dir.path(), "[timing]\nsweep_secs = 0.2\n[bmc]\nlogin_file = 'bmc-logins.json'");
        let text = fs::read_to_string(dir.path().join("config.toml")).unwrap();
        fs::write(dir.path().join("config.toml"), text.replace("sqlite:site.db", &database.url)).unwrap();
        let hosts = format!(
            "- name: host-1\n  machine_id: {}\n  initial_state: Ready\n  mac: '9c:63:c0:a1:b2:c3'\n  oob_macs: []\n  dpus: []\n  \
             bmc: {{url: '{}', username: {BMC_USER}, password: {SITE_FILE_PASSWORD}}}\n",
            host(1),
            bmc.url()
        );
        fs::write(dir.path().join("site.yaml"), site_text(0) + hosts.as_str()).unwrap();
        let site = Self { logins: dir.path().join("bmc-logins.json"), dir, bmc };
        controller::create_site(site.config()).await.unwrap();
        site
    }

    fn config(&self) -> Config {
        Config::read(&self.dir.path().join("config.toml")).unwrap()
    }

    async fn start(&self) -> Daemon {
        start(self.dir.path(), self.config()).await
    }

    /// Why it does not start.
    async fn refusal(&self) -> String {
        controller::serve(self.config(), async {}).await.unwrap_err().to_string()
    }

    /// Whether the login file has the password that the BMC wants.
    fn has_password(&self) -> bool {
        let text = fs::read(&self.logins).unwrap_or_default();
        let parts = serde_json::Deserializer::from_slice(&text).into_iter::<Value>().map_while(Result::ok);
        let login = parts.filter_map(|part| part.get(host(1).as_str()).cloned()).last();
        login.is_some_and(|login| login["password"] == self.bmc.password().as_str())
    }

    async fn change_password(&self, daemon: &Daemon) {
        let before = self.bmc.password();
        let arguments = [("value".to_owned(), "due".to_owned())].into_iter().collect();
        let event = site::HostEvent { host: "host-1".into(), kind: "credentials.bmc".into(), arguments };
        daemon.operators().await.report_host_event(event).await.unwrap();
        eventually("a new password", async || self.bmc.password() != before && self.has_password()).await;
        eventually("the host to be ready", async || {
            let detail = daemon.operators().await.get_host(site::HostRef { host: "host-1".into() }).await.unwrap();
            detail.into_inner().summary.unwrap().state == "Ready"
        })
        .await;
    }

    /// Runs a program on the site, which has to end with this code and say this.
    async fn expect(&self, program: &str, line: &str, code: i32, words: &str) {
        let mut command = Command::new(program);
        command.current_dir(self.dir.path()).args(line.split(' ')).args(["--config", "config.toml"]);
        let (ended, said) = output(command).await;
        assert!(ended == code && said.contains(words), "{line}: {ended}: {said}");
    }

    fn beside(&self, part: &str) -> Vec<PathBuf> {
        let files = fs::read_dir(self.dir.path()).unwrap().map(|entry| entry.unwrap().path());
        files.filter(|file| file.to_str().unwrap().contains(part)).collect()
    }
}

const SITECTL: &str = env!("CARGO_BIN_EXE_sitectl");
const CONTROLLER: &str = env!("CARGO_BIN_EXE_site-controller");

async fn output(mut command: Command) -> (i32, String) {
    let done = tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap();
    (done.status.code().unwrap(), String::from_utf8([done.stdout, done.stderr].concat()).unwrap())
}

/// The commands that make and restore the backup `name` on this database.
fn commands(database: &Database, name: &str) -> (String, String) {
    if database.url.starts_with("sqlite:") {
        (format!("backup {name}"), format!("restore {name}"))
    } else {
        (format!("backup --external {name}"), format!("restore --external --logins {name}"))
    }
}

on_each_database! {
    a_running_controller_rewrites_its_login_file,
    nothing_hides_a_lost_login_file,
    a_restore_brings_back_the_newest_passwords,
    passwords_that_an_earlier_release_changed_are_missed,
}

async fn a_running_controller_rewrites_its_login_file(database: &Database) {
    let site = Site::new(database).await;
    let outdated = fs::read(&site.logins).unwrap();
    let daemon = site.start().await;
    site.change_password(&daemon).await;
    for marks in site.beside(".leader") {
        fs::remove_dir_all(marks).unwrap();
    }
    fs::remove_file(&site.logins).unwrap();
    eventually("the removed file", async || site.has_password()).await;
    for text in [&b""[..], &b"{\"damaged"[..], &outdated[..]] {
        fs::write(&site.logins, text).unwrap();
        eventually("the overwritten file", async || site.has_password()).await;
    }
    assert!(site.beside(".found-").iter().any(|file| fs::read(file).unwrap() == outdated));
    fs::remove_file(&site.logins).unwrap();
    daemon.stop().await;
    assert!(site.has_password());
    assert_eq!(fs::metadata(&site.logins).unwrap().permissions().mode() & 0o777, 0o600);
    site.start().await.stop().await;
}

async fn nothing_hides_a_lost_login_file(database: &Database) {
    let site = Site::new(database).await;
    // All of it is in the site file.
    fs::remove_file(&site.logins).unwrap();
    let daemon = site.start().await;
    site.change_password(&daemon).await;
    let outdated = fs::read(&site.logins).unwrap();
    site.change_password(&daemon).await;
    site.expect(SITECTL, &commands(database, "good").0, 0, "keep it secret").await;
    daemon.stop().await;

    for (text, state) in [(Some(&outdated[..]), "outdated"), (Some(&b""[..]), "empty"), (None, "missing")] {
        text.map_or_else(|| fs::remove_file(&site.logins), |text| fs::write(&site.logins, text)).unwrap();
        let (words, why) = (format!("bmc-logins.json: the login file is {state}"), site.refusal().await);
        assert!(why.contains(&words) && why.contains("sitectl restore --logins"), "{why}");
        site.expect(CONTROLLER, "check-config", 1, &words).await;
        site.expect(SITECTL, &commands(database, "bad").0, 1, &words).await;
        assert_eq!(fs::read(&site.logins).ok().as_deref(), text);
        assert_eq!(site.beside("/bad.").len() + usize::from(site.dir.path().join("bad").exists()), 0);
    }

    start(site.dir.path(), Config { accept_lost_logins: true, ..site.config() }).await.stop().await;
    site.start().await.stop().await;
    assert!(!site.has_password(), "it has that of the site file");
    site.expect(SITECTL, "restore --logins good", 0, "the former login file is").await;
    // The site is not paused, and the controller can log in.
    let daemon = site.start().await;
    site.change_password(&daemon).await;
    daemon.stop().await;
}

async fn a_restore_brings_back_the_newest_passwords(database: &Database) {
    let site = Site::new(database).await;
    let (outdated, daemon) = (fs::read(&site.logins).unwrap(), site.start().await);
    let (monday, tuesday) = (commands(database, "monday"), commands(database, "tuesday"));
    for (backup, _) in [&monday, &tuesday] {
        site.change_password(&daemon).await;
        site.expect(SITECTL, backup, 0, "keep it secret").await;
    }
    daemon.stop().await;

    site.expect(SITECTL, &monday.1, 0, "the site is paused").await;
    assert!(site.has_password(), "an older backup has replaced it");
    for text in [&outdated[..], &b""[..], &b"{\"damaged"[..]] {
        fs::write(&site.logins, text).unwrap();
        site.expect(SITECTL, &tuesday.1, 0, "the passwords of BMCs are those of the backup").await;
        assert!(site.has_password());
    }
    assert!(site.beside("json.before-restore-").iter().any(|file| fs::read(file).unwrap() == outdated));

    let saved = site.dir.path().join("tuesday/bmc-logins.json");
    let whole = fs::read(&saved).unwrap();
    fs::remove_file(&site.logins).unwrap();
    for text in [&whole[..40], &b""[..]] {
        fs::write(&saved, text).unwrap();
        site.expect(SITECTL, &tuesday.1, 1, "it is damaged").await;
        assert!(!site.logins.exists());
    }
    fs::write(&saved, &outdated).unwrap();
    site.expect(SITECTL, &tuesday.1, 1, "--accept-lost-logins").await;
    site.expect(SITECTL, &format!("{} --accept-lost-logins", tuesday.1), 0, "warning: ").await;
    fs::write(&saved, whole).unwrap();
    site.expect(SITECTL, &tuesday.1, 0, "the site is paused").await;
    site.start().await.stop().await;
    assert!(site.has_password());
}

async fn passwords_that_an_earlier_release_changed_are_missed(database: &Database) {
    let site = Site::new(database).await;
    site.bmc.set_login(BMC_USER, &testbed::marked_password("changed"));
    let login =
        serde_json::json!({"username": BMC_USER, "password": site.bmc.password(), "former": SITE_FILE_PASSWORD});
    fs::write(&site.logins, format!("{{\"{}\": {login}}}\n", host(1))).unwrap();
    site.start().await.stop().await;
    assert!(site.has_password());
    fs::remove_file(&site.logins).unwrap();
    assert!(site.refusal().await.contains("the login file is missing"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_standby_takes_over_only_with_the_passwords() {
    let database = Database::postgres().await;
    let site = Site::new(&database).await;
    let daemon = site.start().await;
    site.change_password(&daemon).await;
    let standby = Config { standby: true, ..site.config() };
    let mut apart = standby.clone();
    apart.bmc.login_file = Some(site.dir.path().join("own.logins"));
    let apart = tokio::spawn(controller::serve(apart, std::future::pending()));
    daemon.stop().await;
    eventually("the standby with a file of its own to end", async || apart.is_finished()).await;
    let why = apart.await.unwrap().unwrap_err().to_string();
    assert!(why.contains("own.logins: the login file is missing"), "{why}");
    let daemon = start(site.dir.path(), standby).await;
    site.change_password(&daemon).await;
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs root and PostgreSQL"]
async fn needs_root_needs_postgres_the_controllers_user_can_use_what_root_has_restored() {
    const USER: u32 = 65534;
    let database = Database::postgres().await;
    let site = Site::new(&database).await;
    let (dir, marks) = (site.dir.path(), site.logins.with_added_extension("leader"));
    site.expect(SITECTL, "backup --external monday", 0, "keep it secret").await;
    // A new machine. The user may not be able to reach the build directory.
    fs::remove_file(&site.logins).unwrap();
    fs::remove_dir_all(&marks).unwrap();
    chown(dir, Some(USER), Some(USER)).unwrap();
    let programs = tempfile::tempdir().unwrap();
    fs::set_permissions(programs.path(), fs::Permissions::from_mode(0o755)).unwrap();
    let (program, rules) = (programs.path().join("site-controller"), programs.path().join("rules"));
    let mut copy = Command::new("cp");
    copy.arg(CONTROLLER).arg(&program);
    assert_eq!(output(copy).await.0, 0);
    crate::support::copy_pack(&rules);
    let as_user = |arguments: &[&str]| {
        let mut command = Command::new(&program);
        command.current_dir(dir).uid(USER).gid(USER).args(arguments).args(["--config", "config.toml", "--rules"]);
        command.arg(&rules);
        command
    };

    site.expect(SITECTL, "restore --external --logins monday", 0, "the site is paused").await;
    let (code, said) = output(as_user(&["check-config"])).await;
    assert_eq!(code, 0, "{said}");
    let mut daemon = testbed::Process::new("controller", as_user(&[]), dir.join("log"));
    daemon.start().unwrap();
    eventually("the controller to serve", async || dir.join("address").exists()).await;
    drop(daemon);

    // As an earlier release has left it.
    chown(&marks, Some(0), Some(0)).unwrap();
    let (code, said) = output(as_user(&["check-config"])).await;
    assert!(code == 1 && said.contains("bmc-logins.json.leader: it has to be writable"), "{said}");
    site.expect(CONTROLLER, "check-config", 0, "bmc-logins.json.leader is root's").await;
    site.expect(SITECTL, "restore --external", 0, "the site is paused").await;
    let (code, said) = output(as_user(&["check-config"])).await;
    assert_eq!(code, 0, "{said}");
}
