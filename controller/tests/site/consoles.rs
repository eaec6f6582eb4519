//! Serial consoles, with the real `ipmitool` and `ipmi_sim`, and the real `ssh` and `sshd`. The test is the host's serial port.

use std::{
    fs,
    io::{BufRead as _, BufReader},
    process::{Command, Stdio},
    sync::Arc,
    time::Duration,
};

use ::store::Author;
use app::{
    consoles::{Consoles, Viewer},
    drivers::Driver as _,
    ops::{Caller, OpError, Role},
};
use controller::{Redfish, RedfishSettings};
use proto::site::{self, OpenHostConsoleRequest, WriteConsoleRequest, site_server::Site as _};
use serde_json::json;
use tempfile::TempDir;
use testbed::{
    BMC_PASSWORD, BMC_USER, Process,
    real::{Part, require},
};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
};

use crate::support::{ManagedSite, eventually};

fn caller(role: Role) -> Caller {
    Caller::new(role, Some(Author::controller("a test")))
}

fn request(take_over: bool) -> OpenHostConsoleRequest {
    OpenHostConsoleRequest { host: "host-1".into(), take_over }
}

struct Rig {
    site: ManagedSite,
    directory: TempDir,
    serial: TcpListener,
    port: u16,
}

impl Rig {
    async fn new(vendor: &str, state: &str) -> Self {
        let (site, directory) = (ManagedSite::of_vendor(vendor, true, state).await, tempfile::tempdir().unwrap());
        let (serial, port) =
            (TcpListener::bind("127.0.0.1:0").await.unwrap(), testbed::reserved_address().unwrap().port());
        Self { site, directory, serial, port }
    }

    /// Starts `ipmi_sim`, and has the host's Redfish service name its port.
    fn ipmi(&self) -> Process {
        require(&[Part::Ipmi]);
        let (bmc, protocols) = (self.site.vendor(), "/redfish/v1/Managers/1/NetworkProtocol");
        bmc.add("/redfish/v1/Managers/1", &json!({ "NetworkProtocol": { "@odata.id": protocols } }));
        bmc.add(protocols, &json!({ "IPMI": { "ProtocolEnabled": true, "Port": self.port } }));
        let settings = format!(
            "name \"bmc\"\nset_working_mc 0x20\nstartlan 1\naddr 127.0.0.1 {}\npriv_limit admin\nguid {}\nendlan\n\
             sol \"tcp:{}\" 115200\nuser 2 true \"{BMC_USER}\" \"{BMC_PASSWORD}\" admin 10 none md5\n",
            self.port,
            "a".repeat(32),
            self.serial.local_addr().unwrap(),
        );
        fs::write(self.directory.path().join("lan.conf"), settings).unwrap();
        let controller =
            "mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02 persist_sdr\nmc_enable 0x20\n";
        fs::write(self.directory.path().join("commands"), controller).unwrap();
        let mut command = Command::new("ipmi_sim");
        command.args(["-n", "-c", "lan.conf", "-f", "commands", "-s", "."]).current_dir(self.directory.path());
        self.start("ipmi_sim", command)
    }

    fn start(&self, name: &str, command: Command) -> Process {
        let mut process = Process::new(name, command, self.directory.path().join("log"));
        process.start().unwrap();
        process
    }

    fn consoles(&self, more: &str) -> Consoles {
        let text =
            format!("[consoles]\nenabled = true\ndirectory = {:?}\n{more}", self.directory.path().join("consoles"));
        let bmc = Arc::new(Redfish::new(&RedfishSettings::default()).unwrap());
        Consoles::new(&self.site.app, bmc, fleet::Config::parse("c", &text).unwrap().consoles)
    }

    /// `ipmi_sim` connects at the first session, and stays.
    async fn host(&self) -> TcpStream {
        self.serial.accept().await.unwrap().0
    }

    async fn site_log(&self) -> String {
        self.site.app.operations().host_console_log(&caller(Role::Viewer), "host-1").await.unwrap().text
    }
}

async fn sees(viewer: &mut Viewer, text: &str) {
    let mut seen = Vec::new();
    while seen.len() < text.len() {
        seen.extend(viewer.next().await.unwrap());
    }
    assert_eq!(String::from_utf8_lossy(&seen), text);
}

async fn write(consoles: &Consoles, role: Role, viewer: &Viewer, text: &str) -> Result<(), OpError> {
    let request = WriteConsoleRequest { ticket: viewer.ticket().to_owned(), data: text.into() };
    Ok(consoles.write_detailed(&caller(role), request).await?)
}

async fn receives(host: &mut TcpStream, text: &str) {
    let mut received = vec![0; text.len()];
    host.read_exact(&mut received).await.unwrap();
    assert_eq!(String::from_utf8_lossy(&received), text);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs ipmitool and ipmi_sim"]
async fn needs_ipmi_viewers_share_a_session_that_no_key_escapes_from_and_a_foreign_one_is_taken_only_on_request() {
    let (rig, operator) = (Rig::new("hpe", "Ready").await, caller(Role::Operator));
    let (_bmc, consoles) = (rig.ipmi(), rig.consoles(""));
    let mut other = Command::new("ipmitool");
    other.args(format!("-I lanplus -H 127.0.0.1 -p {} -U {BMC_USER} -E -C 3 sol activate", rig.port).split(' '));
    let mut other =
        other.env("IPMI_PASSWORD", BMC_PASSWORD).stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    // Without a terminal, `ipmitool` complains of that once its session stands.
    let mut messages = BufReader::new(other.stderr.take().unwrap()).lines();
    assert!(messages.any(|line| line.unwrap().contains("tcgetattr")), "the other session has not begun");
    let mut host = rig.host().await;
    let refusal = consoles.open_host(&operator, &request(false)).await.err().unwrap().to_string();
    assert!(refusal.contains("somebody else has the BMC's session"), "{refusal}");

    let mut first = consoles.open_host(&operator, &request(true)).await.unwrap();
    other.kill().and_then(|()| other.wait()).unwrap();
    let mut second = consoles.open_host(&operator, &request(false)).await.unwrap();
    for typed in ["~", ".ls\r", "~", ".\r~?"] {
        write(&consoles, Role::Operator, &second, typed).await.unwrap();
    }
    receives(&mut host, "~.ls\r~.\r~?").await;
    host.write_all(b"\x1b[1mlogin: ").await.unwrap();
    sees(&mut first, "\x1b[1mlogin: ").await;
    sees(&mut second, "\x1b[1mlogin: ").await;
    assert!(matches!(write(&consoles, Role::Tenant, &first, "x").await, Err(OpError::PermissionDenied(_))));

    let arguments =
        fs::read_dir("/proc").unwrap().flatten().filter_map(|process| fs::read(process.path().join("cmdline")).ok());
    let own: Vec<_> = arguments.map(|line| String::from_utf8_lossy(&line).into_owned()).collect();
    let own: Vec<_> =
        own.iter().filter(|line| line.starts_with("ipmitool") && line.contains(&rig.port.to_string())).collect();
    assert!(own.len() == 1 && !own[0].contains(BMC_PASSWORD), "{}", own.len());
    let audit = site::ListActsRequest { host: "host-1".into(), ..Default::default() };
    let audit = format!("{:?}", rig.site.operators.list_acts(tonic::Request::new(audit)).await.unwrap());
    assert!(audit.contains("took the console over") && audit.contains("opened the console"), "{audit}");

    consoles.close_all().await;
    assert_eq!(rig.site_log().await, "", "the rules record no free host");
    rig.consoles("").open_host(&operator, &request(false)).await.expect("the BMC's session is free again");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs ipmitool and ipmi_sim"]
async fn needs_ipmi_a_tenants_console_ends_with_the_release_and_nobody_else_gets_its_log() {
    let (rig, tenant) = (Rig::new("hpe", "Ready").await, caller(Role::Tenant));
    let (_bmc, mut consoles) = (rig.ipmi(), rig.consoles("for_tenants = true"));
    rig.site.acknowledge_all(1).await;
    let vpc = rig.site.create_vpc().await;
    let instance = rig.site.create_instance(1, &vpc).await;
    let (id, record) = (instance.value.as_str(), rig.site.record(1).await);
    assert!(consoles.open_instance_detailed(&tenant, id).await.is_err(), "it is not handed over yet");
    let (version, mut tx) = (record.host.desired_network_version, rig.site.store.write().await.unwrap());
    tx.set_host_network(&record.host.id, version, false, None, controller::Timestamp::now()).await.unwrap();
    let restart = fleet::Finding::new(fleet::FindingId::RESTART, true, controller::Timestamp::now());
    tx.put_finding(&record.host.id, &restart).await.unwrap();
    tx.commit().await.unwrap();
    // Here the rules both record the console and let the tenant attach.
    rig.site.put_in_state(&record.host.id, "Assigned/NetworkConfigUpdate/WaitingForConfigSynced").await;
    let refusal = rig.consoles("").open_instance_detailed(&tenant, id).await.err().unwrap();
    assert!(matches!(refusal.error(), OpError::PermissionDenied(_)), "{refusal}");

    let mut viewer = consoles.open_instance_detailed(&tenant, id).await.unwrap();
    let mut host = rig.host().await;
    host.write_all(b"\x1b[2Jtenant's words\r\n").await.unwrap();
    sees(&mut viewer, "\x1b[2Jtenant's words\r\n").await;
    let owner = Role::OfTenant(crate::support::TENANT.into());
    let own = consoles.open_instance_detailed(&caller(owner.clone()), id).await.unwrap();
    let by_another = write(&consoles, Role::OfTenant("another".into()), &own, "x").await;
    assert!(matches!(by_another, Err(OpError::NotFound(_))));
    write(&consoles, owner, &own, "own").await.unwrap();
    receives(&mut host, "own").await;
    write(&consoles, Role::Tenant, &viewer, "root\r").await.unwrap();
    receives(&mut host, "root\r").await;

    rig.site.release(&instance).await.unwrap();
    assert!(write(&consoles, Role::Tenant, &viewer, "reboot\r").await.is_err());
    assert!(viewer.next().await.unwrap_err().to_string().contains("is released"));
    assert!(consoles.open_instance_detailed(&tenant, id).await.is_err());
    consoles.close_all().await;
    assert_eq!(
        rig.consoles("for_tenants = true").instance_log_detailed(&tenant, id).await.unwrap().text,
        "tenant's words\n"
    );
    assert_eq!(rig.site_log().await, "");

    let (record, mut tx) = (rig.site.record(1).await, rig.site.store.write().await.unwrap());
    let ended = record.instance.unwrap().id;
    tx.set_host_network(&record.host.id, record.host.desired_network_version, true, None, controller::Timestamp::now())
        .await
        .unwrap();
    tx.release_instance(ended).await.unwrap();
    tx.add_console_log(&record.host.id, Some(ended), "late").await.unwrap();
    assert_eq!(tx.console_log(&record.host.id, Some(ended)).await.unwrap(), "");
    tx.commit().await.unwrap();

    // The host is still in a state that the rules record.
    eventually("the site's own session", async || {
        tokio::time::sleep(Duration::from_millis(50)).await;
        consoles.pass().await.unwrap();
        let record = rig.site.record(1).await;
        record.finding(&record.host.id, fleet::FindingId::CONSOLE_SESSION).is_some()
    })
    .await;
    host.write_all(b"wiping\r\n").await.unwrap();
    eventually("the site's recording", async || rig.site_log().await == "wiping\n").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs root, ssh and sshd"]
async fn needs_sshd_a_grace_host_has_its_console_by_ssh_while_its_key_stays_the_same() {
    require(&[Part::Ssh, Part::Namespaces]);
    let (rig, operator) = (Rig::new("grace", "Ready").await, caller(Role::Operator));
    let system = rig.site.vendor().property("/redfish/v1/Systems", "/Members").unwrap();
    for system in system.as_array().unwrap() {
        rig.site
            .vendor()
            .add(system["@odata.id"].as_str().unwrap(), &json!({ "SerialConsole": { "SSH": { "Port": rig.port } } }));
    }
    // The server has users of its own, in a mount namespace.
    let script = format!(
        "rm -f key && ssh-keygen -q -t ed25519 -N '' -f key && \
         printf '{BMC_USER}:x:0:0::/:/bin/sh\nsshd:x:1:1::/:/bin/false\n' >passwd && mount --bind passwd /etc/passwd && \
         echo {BMC_USER}:$(echo $PASSWORD | openssl passwd -6 -stdin)::::::: >shadow && \
         mount --bind shadow /etc/shadow && mount -t tmpfs none /run && mkdir /run/sshd && \
         exec /usr/sbin/sshd -D -e -f /dev/null -h $PWD/key -o ListenAddress=127.0.0.1:{} -o PermitRootLogin=yes -o UsePAM=no \
         -o PrintMotd=no -o PrintLastLog=no -o 'ForceCommand=stty raw -echo; printf ready; exec cat'",
        rig.port
    );
    let start = async || {
        let mut command = Command::new("unshare");
        command.args(["--mount", "sh", "-c", &script]).env("PASSWORD", BMC_PASSWORD).current_dir(rig.directory.path());
        let server = rig.start("sshd", command);
        eventually("sshd", async || TcpStream::connect(("127.0.0.1", rig.port)).await.is_ok()).await;
        server
    };
    let (mut server, consoles) = (start().await, rig.consoles(""));
    let mut viewer = consoles.open_host(&operator, &request(false)).await.unwrap();
    sees(&mut viewer, "ready").await;
    write(&consoles, Role::Operator, &viewer, "\r~.ls").await.unwrap();
    sees(&mut viewer, "\r~.ls").await;
    consoles.close_all().await;

    server.kill();
    let _server = start().await;
    let refusal = consoles.open_host(&operator, &request(false)).await.err().unwrap().to_string();
    assert!(refusal.contains("SSH key has changed"), "{refusal}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenants_recording_begins_with_the_restart_and_not_with_its_network() {
    let rig = Rig::new("hpe", "Ready").await;
    let operator = caller(Role::Operator);
    let bmc = rig.site.vendor();
    let redfish = Arc::new(Redfish::new(&RedfishSettings::default()).unwrap());
    let settings = fleet::Config::parse("c", "[consoles]\nenabled = true").unwrap().consoles;
    let consoles = Consoles::simulated(&rig.site.app, redfish, settings, Arc::new(move |_| Some(bmc.open_console())));
    let echo = async |text: &str| {
        let mut viewer = consoles.open_host(&operator, &request(false)).await.unwrap();
        write(&consoles, Role::Operator, &viewer, text).await.unwrap();
        sees(&mut viewer, text).await;
        consoles.close_all().await;
    };
    rig.site.acknowledge_all(1).await;
    let vpc = rig.site.create_vpc().await;
    let instance = rig.site.create_instance(1, &vpc).await;
    let host = rig.site.record(1).await.host;
    let mut tx = rig.site.store.write().await.unwrap();
    tx.set_host_network(&host.id, host.desired_network_version, false, None, controller::Timestamp::now())
        .await
        .unwrap();
    tx.commit().await.unwrap();
    rig.site.put_in_state(&host.id, "Assigned/WaitingForNetworkConfig").await;
    echo("discovery").await;

    let mut tx = rig.site.store.write().await.unwrap();
    let restart = fleet::Finding::new(fleet::FindingId::RESTART, true, controller::Timestamp::now());
    tx.put_finding(&host.id, &restart).await.unwrap();
    tx.commit().await.unwrap();
    echo("tenant").await;
    assert_eq!(rig.site_log().await, "discovery");
    assert_eq!(consoles.instance_log_detailed(&operator, &instance.value).await.unwrap().text, "tenant");
}
