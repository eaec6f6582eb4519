//! A site whose certificates come from `sitectl pki`, set up as an installer would, with the settings that it prints.

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::Path,
    process::{Command, Output},
};

use proto::forge::{self, forge_client::ForgeClient};
use tonic::{
    Code,
    transport::{Certificate, Channel, ClientTlsConfig, Endpoint, Identity},
};
use x509_cert::{Certificate as Parsed, der::DecodePem as _, ext::pkix::SubjectAltName};

use crate::support::{Pair, Signer, config, dpu, eventually, now, start, write_tls};

/// Runs `sitectl`; `settings` are lines of a shell that export variables.
async fn sitectl(settings: &str, line: &str) -> Output {
    let mut command = Command::new("sh");
    command.env("SITECTL", env!("CARGO_BIN_EXE_sitectl")).args(["-c", &format!("{settings}\n\"$SITECTL\" {line}")]);
    tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap()
}

/// What a command that must work printed.
async fn printed(settings: &str, line: &str) -> String {
    let output = sitectl(settings, line).await;
    assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// What a command that must fail said, and its exit code.
async fn refused(settings: &str, line: &str) -> (i32, String) {
    let output = sitectl(settings, line).await;
    (output.status.code().unwrap(), String::from_utf8(output.stderr).unwrap().trim().to_owned())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_site_is_set_up_with_the_settings_that_pki_prints() {
    let dir = testbed::test_dir();
    let pki = dir.path().join("pki");
    let issue = |what: &str| format!("pki issue {what} --dir {}", pki.display());
    printed("", &format!("pki init oslo-1 --dir {}", pki.display())).await;
    let tls = printed("", &issue("controller localhost 127.0.0.1")).await;
    let ada = printed("", &issue("operator ada")).await;
    let billing = printed("", &issue("service billing --unit tenants")).await;
    assert!(billing.contains("billing.pem"), "{billing}");
    let machine = dpu(1, 0);
    printed("", &issue(&format!("machine {machine}"))).await;
    for key in ["ca", "dpu-ca", "controller", "ada"] {
        let mode = fs::metadata(pki.join(format!("{key}.key"))).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600, "{key}");
    }

    let daemon = start(dir.path(), config(dir.path(), &tls)).await;
    let url = format!("https://{}", daemon.address);
    let to = format!("export SITECTL_CONTROLLER={url}\n");
    assert!(printed(&format!("{to}{ada}"), "host list").await.contains("host-1"));
    // The name in the certificate counts, not the one that the client gives.
    let as_ada = format!("{to}{ada}\nexport USER=eve");
    printed(&as_ada, "host event host-1 rebooted --reason 'a new rack'").await;
    let events = printed(&as_ada, "events --who ada").await;
    assert!(events.ends_with("ada  host-1  reported rebooted  a new rack\n"), "{events}");

    let (asked, other) =
        (as_machine(&url, &pki, &machine, &machine).await, as_machine(&url, &pki, &machine, &dpu(1, 1)).await);
    assert_eq!((asked, other), (Code::Ok, Code::PermissionDenied));

    let exists = (1, format!("sitectl: {} exists already", pki.join("ada.pem").display()));
    assert_eq!(refused("", &issue("operator ada")).await, exists);
    let before = fs::read(pki.join("ada.pem")).unwrap();
    printed("", &issue("operator ada --days 7 --replace")).await;
    assert_ne!(fs::read(pki.join("ada.pem")).unwrap(), before);
    assert!(printed(&format!("{to}{ada}"), "host list").await.contains("host-1"));

    for name in ["controller", "ada", machine.as_str()] {
        let read = || Parsed::from_pem(fs::read(pki.join(format!("{name}.pem"))).unwrap()).unwrap();
        let names = |of: &Parsed| {
            let of = of.tbs_certificate();
            (of.subject().clone(), of.issuer().clone(), of.get_extension::<SubjectAltName>().unwrap())
        };
        let before = read();
        printed("", &issue(name).replacen("issue", "renew", 1)).await;
        assert!(read() != before && names(&read()) == names(&before), "{name}");
    }
    assert!(printed(&format!("{to}{ada}"), "host list").await.contains("host-1"));
    daemon.stop().await;
}

/// What the controller answers to the holder of a machine's certificate that asks for a DPU's configuration.
async fn as_machine(url: &str, pki: &Path, holder: &proto::MachineId, asked: &proto::MachineId) -> Code {
    let read = |name: &str| fs::read(pki.join(name)).unwrap();
    let tls = ClientTlsConfig::new()
        .ca_certificate(Certificate::from_pem(read("ca.pem")))
        .identity(Identity::from_pem(read(&format!("{holder}.pem")), read(&format!("{holder}.key"))));
    let channel = Endpoint::from_shared(url.to_owned()).unwrap().tls_config(tls).unwrap().connect().await.unwrap();
    let request = forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some(asked.into()) };
    ForgeClient::new(channel)
        .get_managed_host_network_config(request)
        .await
        .map_or_else(|status| status.code(), |_| Code::Ok)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_viewer_reads_with_the_settings_that_pki_prints() {
    let dir = testbed::test_dir();
    let pki = dir.path().join("pki").display().to_string();
    printed("", &format!("pki init oslo-1 --dir {pki}")).await;
    let tls = printed("", &format!("pki issue controller 127.0.0.1 --dir {pki}")).await;
    let issued = printed("", &format!("pki issue viewer bob --dir {pki}")).await;
    let daemon = start(dir.path(), config(dir.path(), &tls)).await;
    let bob = format!("{issued}\nexport SITECTL_CONTROLLER=https://{}", daemon.address);
    for line in ["host list", "host show host-1", "host explain host-1", "health list host-1", "dpu status"] {
        assert!(!printed(&bob, line).await.is_empty(), "{line}");
    }
    let refusal = "sitectl: a viewer may not call /site.Site/LabelHost: it only reads, so ask an operator";
    assert_eq!(refused(&bob, "host label host-1 a=b").await, (1, refusal.to_owned()));
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn mistakes_with_certificates_are_named() {
    let dir = testbed::test_dir();
    let [pki, other] = ["pki", "other"].map(|name| dir.path().join(name).display().to_string());
    for at in [&pki, &other] {
        printed("", &format!("pki init oslo-1 --dir {at}")).await;
        printed("", &format!("pki issue operator ada --dir {at}")).await;
    }
    printed("", &format!("pki issue service guest --unit guests --dir {pki}")).await;
    let tls = printed("", &format!("pki issue controller 127.0.0.1 --dir {pki}")).await;
    let daemon = start(dir.path(), config(dir.path(), &tls)).await;
    let (https, http) = (format!("https://{}", daemon.address), daemon.url());
    let with = |url: &str, ca: &str, cert: &str, key: &str| {
        format!("--controller {url} --ca {ca}/ca.pem --cert {cert}.pem --key {key}.key host list")
    };
    let mine = format!("{pki}/ada");
    for (line, code, words) in [
        (format!("--controller {https} --ca {pki}/ca.pem host list"), 1, "a client without a certificate may not call"),
        (with(&https, &other, &mine, &mine), 4, "the CA of --ca did not sign the controller's certificate"),
        (
            with(&https, &pki, &format!("{other}/ada"), &format!("{other}/ada")),
            4,
            "it may not trust the CA that signed --cert",
        ),
        (with(&https, &pki, &mine, &format!("{other}/ada")), 2, "--key does not belong to --cert"),
        (with(&http, &pki, &mine, &mine), 4, "it may expect https://"),
        (with(&https, &pki, &format!("{pki}/guest"), &format!("{pki}/guest")), 1, "OU=guests"),
        (format!("--controller https://127.0.0.1:1 --ca {pki}/ca.pem host list"), 4, "refused"),
        (format!("pki issue operator ../ada --dir {pki}"), 2, "`../ada`: a name has"),
        (format!("pki issue operator dpu-ca --dir {pki}"), 2, "that file is for a CA"),
        (format!("pki issue operator eve --dir {pki}/none"), 1, "`sitectl pki init` creates"),
        (format!("pki init oslo-2 --dir {pki}"), 1, "ca.pem exists already"),
    ] {
        let (told, said) = refused("", &line).await;
        assert!(told == code && said.contains(words), "{line}: {told} {said}");
    }
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn expired_certificates_and_wrong_ports_are_named() {
    let (dir, ca) = (testbed::test_dir(), Signer::new("site"));
    let at = dir.path().display();
    let metrics = testbed::reserved_address().unwrap();
    let plain = controller::Config { metrics_listen: Some(metrics), ..config(dir.path(), "") };
    let daemon = start(dir.path(), plain).await;
    let tls = write_tls(dir.path(), &ca);
    let (cert, key) = ca.machine_until(&dpu(1, 0), 1);
    fs::write(dir.path().join("server.pem"), cert).unwrap();
    fs::write(dir.path().join("server.key"), key).unwrap();
    let https = format!("--controller https://{} --ca {at}/ca.pem", daemon.address);
    for (options, code, words) in [
        (format!("{https} --cert {at}/server.pem --key {at}/server.key"), 2, "the certificate of --cert expired at 20"),
        (https, 4, "expect http://"),
        (format!("--controller http://{metrics}"), 4, "is not the port of its API"),
    ] {
        let (told, said) = refused("", &format!("{options} host list")).await;
        assert!(told == code && said.contains(words), "{options}: {told} {said}");
    }
    daemon.stop().await;
    let checked = controller::check_config(&config(dir.path(), tls)).await;
    let clients = checked.iter().find(|(part, _)| *part == "clients");
    let is_named = |fault: &controller::ServeError| fault.to_string().contains("server.pem: it expired at 20");
    assert!(matches!(clients, Some((_, controller::Checked::Wrong(fault))) if is_named(fault)), "{clients:?}");
}

/// What `check-config` warns of about certificates.
async fn warnings(config: &controller::Config) -> Vec<String> {
    let checked = controller::check_config(config).await.into_iter();
    let warning = |(part, checked)| match checked {
        controller::Checked::Warning(text) if part == "certificates" => Some(text),
        _ => None,
    };
    checked.filter_map(warning).collect()
}

/// The metric of the first end, in days.
async fn days_left(metrics: std::net::SocketAddr) -> i64 {
    testbed::install_crypto_provider();
    let text = reqwest::get(format!("http://{metrics}/metrics")).await.unwrap().text().await.unwrap();
    let left = text.lines().find_map(|line| line.strip_prefix("site_controller_certificate_expires_in_seconds "));
    (left.unwrap().parse::<i64>().unwrap() + 43_200) / 86_400
}

fn pair_in(pki: &Path, name: &str) -> Pair {
    let read = |ending: &str| fs::read_to_string(pki.join(format!("{name}.{ending}"))).unwrap();
    (read("pem"), read("key"))
}

fn connect(url: &str, ca: &str, (cert, key): &Pair) -> ForgeClient<Channel> {
    let tls = ClientTlsConfig::new().ca_certificate(Certificate::from_pem(ca)).identity(Identity::from_pem(cert, key));
    ForgeClient::new(Endpoint::from_shared(url.to_owned()).unwrap().tls_config(tls).unwrap().connect_lazy())
}

/// Whether the first DPU gets its configuration on a new connection.
async fn is_served(url: &str, ca: &str, pair: &Pair) -> bool {
    let request = forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&dpu(1, 0)).into()) };
    connect(url, ca, pair).get_managed_host_network_config(request).await.is_ok()
}

async fn renewed(url: &str, ca: &str, pair: &Pair) -> Pair {
    let request = forge::MachineCertificateRenewRequest::default();
    let issued = connect(url, ca, pair).renew_machine_certificate(request).await.unwrap().into_inner();
    let issued = issued.machine_certificate.unwrap();
    let text = |pem: Vec<u8>| String::from_utf8(pem).unwrap();
    (text([issued.public_key, issued.issuing_ca].concat()), text(issued.private_key))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ending_cas_are_warned_of_and_renewed_under_a_running_controller() {
    let dir = testbed::test_dir();
    let pki = dir.path().join("pki");
    let run = async |line: &str| printed("", &format!("pki {line} --dir {}", pki.display())).await;
    for line in ["init oslo-1", "renew ca --days 5", "renew dpu-ca --days 6", &format!("issue machine {}", dpu(1, 0))] {
        run(line).await;
    }
    let (tls, ada) = (run("issue controller 127.0.0.1").await, run("issue operator ada").await);
    let metrics = testbed::reserved_address().unwrap();
    let warned = warnings(&config(dir.path(), &tls)).await;
    for words in ["`CN=oslo-1 CA` in", "clients.pem expires in 5 days", "dpu-ca.pem expires in 6 days"] {
        assert!(warned.iter().any(|warning| warning.contains(words)), "{words}: {warned:?}");
    }
    let daemon =
        start(dir.path(), controller::Config { metrics_listen: Some(metrics), ..config(dir.path(), &tls) }).await;
    let (url, former_ca) = (format!("https://{}", daemon.address), pair_in(&pki, "ca").0);
    let machine = renewed(&url, &former_ca, &pair_in(&pki, dpu(1, 0).as_str())).await;
    assert_eq!(days_left(metrics).await, 5);

    run("renew ca").await;
    eventually("the other CA to end first", async || days_left(metrics).await == 6).await;
    run("renew dpu-ca").await;
    eventually("the controller's certificate to end first", async || days_left(metrics).await == 365).await;
    assert_eq!(warnings(&config(dir.path(), &tls)).await, [""; 0]);
    let machine = renewed(&url, &former_ca, &machine).await;
    let end = Parsed::load_pem_chain(machine.0.as_bytes()).unwrap()[0].tbs_certificate().validity().not_after;
    assert!(end.to_unix_duration().as_secs() > now().as_secs() + 29 * 86_400, "{end}");
    assert!(is_served(&url, &former_ca, &machine).await);
    printed(&format!("export SITECTL_CONTROLLER={url}\n{ada}"), "host list").await;
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_client_with_the_expired_certificate_of_a_renewed_ca_goes_on() {
    let (dir, over) = (testbed::test_dir(), Signer::until("over", 2020));
    let pki = dir.path().join("pki");
    let line = |line: &str| format!("pki {line} --dir {}", pki.display());
    printed("", &line("init oslo-1")).await;
    fs::write(pki.join("ca.pem"), &over.pem).unwrap();
    let (code, said) = refused("", &line("renew ca")).await;
    assert!(code == 1 && said.ends_with("ca.key is not its key"), "{said}");
    fs::write(pki.join("ca.key"), over.issuer.key().serialize_pem()).unwrap();
    printed("", &line("renew ca")).await;
    printed("", &line(&format!("issue machine {}", dpu(1, 0)))).await;
    let daemon = start(dir.path(), config(dir.path(), &printed("", &line("issue controller 127.0.0.1")).await)).await;
    assert!(is_served(&format!("https://{}", daemon.address), &over.pem, &pair_in(&pki, dpu(1, 0).as_str())).await);
    daemon.stop().await;
}

/// The steps of the manual. After each, the DPU and the operator get in, and the controller is never restarted.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn both_cas_are_replaced_while_their_trust_overlaps() {
    let dir = testbed::test_dir();
    let [old, new] = ["old", "new"].map(|name| dir.path().join(name));
    let run = async |pki: &Path, line: &str| printed("", &format!("pki {line} --dir {}", pki.display())).await;
    let mut tls = Vec::new();
    for pki in [&old, &new] {
        run(pki, "init oslo-1").await;
        run(pki, "issue operator ada").await;
        tls.push(run(pki, "issue controller 127.0.0.1").await);
    }
    run(&old, &format!("issue machine {}", dpu(1, 0))).await;
    let daemon = start(dir.path(), config(dir.path(), &tls[0])).await;
    let url = format!("https://{}", daemon.address);
    let both = |name: &str| [&old, &new].map(|pki| fs::read_to_string(pki.join(name)).unwrap()).concat();
    let lists = async |ca: &Path, pki: &Path| {
        let (ca, ada) = (ca.display(), pki.join("ada").display().to_string());
        sitectl("", &format!("--controller {url} --ca {ca} --cert {ada}.pem --key {ada}.key host list"))
            .await
            .status
            .success()
    };
    let first = pair_in(&old, dpu(1, 0).as_str());

    let (trusted, bundle) = (both("ca.pem"), dir.path().join("both.pem"));
    fs::write(&bundle, &trusted).unwrap();
    fs::write(old.join("clients.pem"), both("clients.pem")).unwrap();
    eventually("the new CA to be trusted", async || lists(&bundle, &new).await).await;
    assert!(lists(&bundle, &old).await && is_served(&url, &trusted, &first).await);

    for name in ["controller.key", "controller.pem", "dpu-ca.key"] {
        fs::copy(new.join(name), old.join(name)).unwrap();
    }
    let between = renewed(&url, &trusted, &first).await;
    assert!(is_served(&url, &trusted, &between).await, "half of the issuer's files are not used");
    fs::copy(new.join("dpu-ca.pem"), old.join("dpu-ca.pem")).unwrap();
    eventually("the new certificate to be shown", async || lists(&new.join("ca.pem"), &old).await).await;
    let second = renewed(&url, &trusted, &between).await;

    fs::copy(new.join("clients.pem"), old.join("clients.pem")).unwrap();
    eventually("the old CA to be distrusted", async || !is_served(&url, &trusted, &first).await).await;
    assert!(is_served(&url, &trusted, &second).await && lists(&bundle, &new).await && !lists(&bundle, &old).await);
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn certificates_that_are_not_valid_yet_are_named() {
    let (dir, ca) = (testbed::test_dir(), Signer::new("site"));
    let (at, tls) = (dir.path().display(), write_tls(dir.path(), &ca));
    let mut params = rcgen::CertificateParams::new(vec!["127.0.0.1".to_owned()]).unwrap();
    params.not_before = rcgen::date_time_ymd(1970, 1, 21) + now();
    let (cert, key) = ca.sign(&params);
    fs::write(dir.path().join("server.pem"), cert).unwrap();
    fs::write(dir.path().join("server.key"), key).unwrap();
    let checked = controller::check_config(&config(dir.path(), tls)).await;
    let clients = checked.iter().find(|(part, _)| *part == "clients");
    let is_named = |fault: &controller::ServeError| fault.to_string().contains("server.pem: it is not valid yet");
    assert!(matches!(clients, Some((_, controller::Checked::Wrong(fault))) if is_named(fault)), "{clients:?}");

    let daemon = start(dir.path(), config(dir.path(), tls)).await;
    let https = format!("--controller https://{} --ca {at}/ca.pem", daemon.address);
    for (options, words) in [
        (format!("{https} --cert {at}/server.pem --key {at}/server.key"), "the certificate of --cert is not valid yet"),
        (https, "the controller's certificate is not valid yet"),
    ] {
        let (_, said) = refused("", &format!("{options} host list")).await;
        assert!(said.contains(words), "{options}: {said}");
    }
    daemon.stop().await;
}

#[test]
fn a_part_of_the_cas_directory_is_not_taken_for_a_new_site() {
    for missing in ["ca.key", "ca.pem"] {
        let dir = tempfile::tempdir().unwrap();
        let run = |line: &str| {
            let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_sitectl"));
            command.current_dir(dir.path()).args(line.split(' ')).output().unwrap()
        };
        assert!(run("pki init oslo").status.success());
        fs::remove_file(dir.path().join("pki").join(missing)).unwrap();
        let said = String::from_utf8(run("pki issue operator bob").stderr).unwrap();
        assert!(said.contains("the machine that keeps the whole directory") && !said.contains("pki init"), "{said}");
    }
}
