//! A backup of a busy site, and what a site does that was set back to one.

use std::{
    collections::BTreeSet,
    fs,
    os::unix::fs::PermissionsExt as _,
    path::Path,
    process::Command,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use controller::SiteFile;
use proto::{common, forge, site};
use tonic::{Code, Status};

use crate::support::{
    DPUS, Daemon, Database, TENANT, acknowledgement, allocation, config, config_of, dpu, eventually, healthy,
    site_text, start,
};

/// Exit code and output of `sitectl` in a directory, with its configuration.
async fn sitectl(dir: &Path, line: &str, variables: &[(&str, &str)]) -> (i32, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_sitectl"));
    command.current_dir(dir).args(line.split(' ')).envs(variables.iter().copied());
    let done = tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap();
    (done.status.code().unwrap(), String::from_utf8([done.stdout, done.stderr].concat()).unwrap())
}

async fn must(dir: &Path, line: &str) -> String {
    let (code, said) = sitectl(dir, line, &[]).await;
    assert_eq!(code, 0, "{line}: {said}");
    said
}

fn vpc(number: usize) -> site::CreateVpcRequest {
    site::CreateVpcRequest {
        name: format!("vpc-{number:04}"),
        tenant_organization_id: TENANT.into(),
        prefixes: vec![format!("10.{}.{}.0/24", 20 + number / 256, number % 256)],
        ..Default::default()
    }
}

async fn ask(daemon: &Daemon, host: usize, place: usize) -> Result<forge::ManagedHostNetworkConfigResponse, Status> {
    let request = forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&dpu(host, place)).into()) };
    Ok(daemon.forge().await.get_managed_host_network_config(request).await?.into_inner())
}

/// The DPUs of a host apply what they are told, and return their reports.
async fn acknowledge(daemon: &Daemon, host: usize) -> Vec<forge::DpuNetworkStatus> {
    let mut reports = Vec::new();
    for place in 0..DPUS {
        let report = acknowledgement(&dpu(host, place), &ask(daemon, host, place).await.unwrap());
        daemon.forge().await.record_dpu_network_status(report.clone()).await.unwrap();
        reports.push(report);
    }
    reports
}

async fn rent(daemon: &Daemon, host: usize, vpc: &site::Vpc) -> Result<(), Status> {
    let prefix = common::VpcPrefixId { value: vpc.prefixes[0].id.clone() };
    let network_details = Some(forge::instance_interface_config::NetworkDetails::VpcPrefixId(prefix));
    let interface = forge::InstanceInterfaceConfig { network_details, ..Default::default() };
    daemon.forge().await.allocate_instance(allocation(host, vec![interface])).await.map(drop)
}

async fn state(daemon: &Daemon, host: &str) -> String {
    let detail = daemon.operators().await.get_host(site::HostRef { host: host.into() }).await.unwrap();
    detail.into_inner().summary.unwrap().state
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_under_load_has_all_that_was_acknowledged() {
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), config(dir.path(), "")).await;
    let (made, mut client) = (Arc::new(AtomicUsize::new(0)), daemon.operators().await);
    let counted = Arc::clone(&made);
    let load = tokio::spawn(async move {
        for number in 0..900 {
            client.create_vpc(vpc(number)).await.unwrap();
            counted.fetch_add(1, Ordering::SeqCst);
        }
    });
    eventually("changes", async || made.load(Ordering::SeqCst) >= 5).await;
    let before = made.load(Ordering::SeqCst);
    // In the test's directory only login files may have passwords.
    let vault = tempfile::tempdir().unwrap();
    let backup = vault.path().join("monday");
    let said = must(dir.path(), &format!("backup {}/ --config config.toml", backup.display())).await;
    assert!(said.contains("has the database with 1 hosts, and the passwords of their BMCs: keep it secret\n"));
    let after = made.load(Ordering::SeqCst);
    eventually("later changes", async || made.load(Ordering::SeqCst) > after + 1 || load.is_finished()).await;
    load.abort();
    assert!(load.await.err().is_none_or(|error| error.is_cancelled()), "a change was refused");
    for (file, mode) in [("", 0o700), ("site.db", 0o600), ("bmc-logins.json", 0o600)] {
        assert_eq!(fs::metadata(backup.join(file)).unwrap().permissions().mode() & 0o777, mode, "{file}");
    }

    let damaged = vault.path().join("damaged");
    fs::create_dir(&damaged).unwrap();
    let whole = fs::read(backup.join("site.db")).unwrap();
    fs::write(damaged.join("site.db"), &whole[..whole.len() / 2]).unwrap();
    let restore = |from: &Path| format!("restore {} --config config.toml --reason drill", from.display());
    for (line, why) in [
        (format!("backup {} --config config.toml", backup.display()), "exists already"),
        (restore(&backup), "stop it first"),
        (restore(vault.path()), "has no site"),
        (restore(&damaged), "malformed"),
    ] {
        let (code, said) = sitectl(dir.path(), &line, &[]).await;
        assert!(code == 1 && said.contains(why), "{line}: {said}");
    }
    daemon.stop().await;

    let logins = dir.path().join("site.db.logins");
    fs::remove_file(&logins).unwrap();
    let said = must(dir.path(), &restore(&backup)).await;
    assert!(said.contains("\nthe former one is site.db.before-restore-"), "{said}");
    assert_eq!(fs::read(logins).unwrap(), fs::read(backup.join("bmc-logins.json")).unwrap());
    let daemon = start(dir.path(), config(dir.path(), "")).await;
    let vpcs = daemon.operators().await.list_vpcs(site::ListVpcsRequest::default()).await.unwrap().into_inner().vpcs;
    assert!((before..=after + 1).contains(&vpcs.len()), "{} is not within {before} and {after}", vpcs.len());
    let names: BTreeSet<_> = vpcs.iter().map(|vpc| vpc.name.clone()).collect();
    assert_eq!(names, (0..vpcs.len()).map(|number| vpc(number).name).collect());
    assert!(vpcs.iter().all(|vpc| vpc.prefixes.len() == 1));
    let events = must(dir.path(), &format!("events --limit 1 --controller {}", daemon.url())).await;
    assert!(events.contains("monday  drill\n") && events.contains("restored the backup"), "{events}");
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restored_site_waits_until_its_dpus_confirm_it() {
    let (dir, vault) = (testbed::test_dir(), tempfile::tempdir().unwrap());
    let daemon = start(dir.path(), config_of(dir.path(), 2, "")).await;
    let blue = daemon.operators().await.create_vpc(vpc(0)).await.unwrap().into_inner();
    acknowledge(&daemon, 1).await;
    acknowledge(&daemon, 2).await;
    let backup = vault.path().join("monday").display().to_string();
    must(dir.path(), &format!("backup {backup} --config config.toml")).await;

    // What the backup lacks: a tenant on host-1, and host-3.
    rent(&daemon, 1, &blue).await.unwrap();
    eventually("the tenant's network", async || !ask(&daemon, 1, 0).await.unwrap().use_admin_network).await;
    let with_tenant = acknowledge(&daemon, 1).await;
    let three = site::AddHostsRequest { hosts: SiteFile::parse("s", &site_text(3)).unwrap().hosts };
    daemon.operators().await.add_hosts(three.clone()).await.unwrap();
    daemon.stop().await;
    must(dir.path(), &format!("restore {backup} --config config.toml")).await;

    let daemon = start(dir.path(), config_of(dir.path(), 2, "")).await;
    let resume = async || sitectl(dir.path(), &format!("resume --controller {}", daemon.url()), &[]).await;
    let any =
        sitectl(dir.path(), &format!("instance create --host any --vpc vpc-0000 --controller {}", daemon.url()), &[])
            .await;
    assert!(any.1.starts_with("sitectl: the site is paused"), "{any:?}");
    // Both hosts look free and healthy, and so does the tenant's address.
    let second_vpc = daemon.operators().await.create_vpc(vpc(1)).await.map(drop);
    for refusal in [rent(&daemon, 1, &blue).await, rent(&daemon, 2, &blue).await, second_vpc] {
        assert!(refusal.as_ref().is_err_and(|why| why.message().ends_with("`sitectl resume`")), "{refusal:?}");
    }
    assert_eq!(ask(&daemon, 3, 0).await.unwrap_err().code(), Code::FailedPrecondition, "NOT_FOUND would isolate it");
    // Higher versions must not hide that its DPU is ahead.
    for reason in ["one", "two", "three"] {
        must(dir.path(), &format!("dpu quarantine host-1 --reason {reason} --controller {}", daemon.url())).await;
    }
    daemon.forge().await.record_dpu_network_status(with_tenant[0].clone()).await.unwrap();
    acknowledge(&daemon, 2).await;
    let (code, said) = resume().await;
    let lines: Vec<String> = said.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect();
    assert!(code == 1 && lines[0].starts_with("the site stays paused: 2 of 5 DPUs have confirmed"), "{said}");
    assert_eq!(
        lines[3..6],
        [
            &format!("{} is not in the backup: add its host", dpu(3, 0)),
            "host-1-dpu0 host-1 serves an instance that is not in the backup",
            "host-1-dpu1 host-1 has not reported since the restore",
        ]
    );
    assert!(said.contains("`dpu accept host-1-dpu0` disconnects instance") && said.contains("host-1 ERASED"), "{said}");

    let mut operators = daemon.operators().await;
    operators.add_hosts(three).await.unwrap();
    let refusal = ask(&daemon, 3, 0).await.unwrap_err();
    assert!(refusal.message().ends_with("has no loopback address yet"), "others may use it: {refusal}");
    for place in 0..DPUS {
        daemon.forge().await.record_dpu_network_status(healthy(&dpu(3, place))).await.unwrap();
    }
    operators.accept_dpu(site::AcceptDpuRequest { dpu: "host-1-dpu0".into() }).await.unwrap();
    let (code, said) = resume().await;
    assert!(code == 1 && said.contains("does not run the site's configuration yet"), "{said}");
    acknowledge(&daemon, 1).await;
    assert_eq!(state(&daemon, "host-1").await, "Ready", "the rules would have it cleaned by now");
    let (code, said) = resume().await;
    assert!(code == 0 && said.starts_with("the site is resumed: 6 of 6 DPUs"), "{said}");
    let clear = format!("dpu quarantine host-1 --clear --controller {}", daemon.url());
    let (code, said) = sitectl(dir.path(), &clear, &[]).await;
    assert!(code == 0 && said.contains("so it stays quarantined"), "{said}");
    eventually("the lost tenant's data to be erased", async || state(&daemon, "host-1").await.contains("Cleanup"))
        .await;
    rent(&daemon, 2, &blue).await.unwrap();
    acknowledge(&daemon, 3).await;
    // A DPU that the backup lacks is isolated only if it shows that it has no tenant.
    assert_eq!(ask(&daemon, 9, 0).await.unwrap_err().code(), Code::FailedPrecondition);
    let idle = forge::DpuNetworkStatus { network_config_version: Some("V1-T1".into()), ..healthy(&dpu(9, 0)) };
    assert_eq!(daemon.forge().await.record_dpu_network_status(idle).await.unwrap_err().code(), Code::NotFound);
    drop(operators);
    daemon.stop().await;
}

on_each_database! {
    a_database_restored_by_others_is_paused_until_resumed,
}

async fn a_database_restored_by_others_is_paused_until_resumed(database: &Database) {
    let dir = testbed::test_dir();
    let first = controller::Config { database: database.url.clone(), ..config(dir.path(), "") };
    let later = controller::Config { new_site: false, ..first.clone() };
    controller::create_site(first).await.unwrap();
    let variables = [(controller::DATABASE_VARIABLE, database.url.as_str())];
    let (code, said) = sitectl(dir.path(), "restore --external --config config.toml", &variables).await;
    assert!(code == 0 && said.starts_with("the restored database has 1 hosts\n"), "{said}");
    let daemon = start(dir.path(), later.clone()).await;
    assert_eq!(daemon.operators().await.create_vpc(vpc(0)).await.unwrap_err().code(), Code::FailedPrecondition);
    let is_told = async |line: &str| {
        let (_, said) = sitectl(dir.path(), &format!("{line} --controller {}", daemon.url()), &[]).await;
        said.contains("no host moves until `sitectl resume`")
    };
    for line in ["host list", "host show host-1", "host explain host-1", "top"] {
        assert!(is_told(line).await, "{line}");
    }
    let said = must(dir.path(), &format!("resume --force --controller {}", daemon.url())).await;
    assert!(said.starts_with("the site is resumed: 0 of 2 DPUs") && !is_told("host list").await, "{said}");
    let acts = daemon.operators().await.list_acts(site::ListActsRequest::default()).await.unwrap().into_inner().acts;
    assert_eq!(acts.iter().filter(|act| act.call == "ResumeSite").count(), 1, "{acts:?}");
    daemon.stop().await;
    let daemon = start(dir.path(), later).await;
    daemon.operators().await.create_vpc(vpc(0)).await.unwrap();
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_repeats_no_installation() {
    use fleet::{InstallSource, InstallStage, Installation};

    let dir = testbed::test_dir();
    let settings = config_of(dir.path(), 2, "");
    let (database, hosts) = (settings.database.clone(), [1, 2].map(testbed::host_id));
    start(dir.path(), settings).await.stop().await;
    let store = controller::store::Store::open(&database).await.unwrap();
    let mut tx = store.write().await.unwrap();
    for (host, stage) in hosts.iter().zip([InstallStage::Pending, InstallStage::Done]) {
        let installation = Installation { attempt: 1, source: InstallSource::Image, requested: true, stage };
        tx.put_finding(host, &installation.finding(controller::Timestamp::now())).await.unwrap();
    }
    tx.commit().await.unwrap();
    store.close().await;
    drop(store);

    let vault = tempfile::tempdir().unwrap();
    let backup = vault.path().join("monday");
    must(dir.path(), &format!("backup {} --config config.toml", backup.display())).await;
    must(dir.path(), &format!("restore {} --config config.toml --reason drill", backup.display())).await;
    let store = controller::store::Store::open(&database).await.unwrap();
    let mut stages = Vec::new();
    for host in &hosts {
        let findings = store.read().await.unwrap().findings(host).await.unwrap();
        stages.extend(findings.iter().filter_map(Installation::read).map(|installation| installation.stage));
    }
    assert!(matches!(stages.as_slice(), [InstallStage::Failed { .. }, InstallStage::Done]), "{stages:?}");
    store.close().await;
}

/// The site has the package's layout below a root, and loses all of it but what `backup create` says it needs.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_site_comes_back_on_an_empty_machine_and_rents_a_host() {
    let lost = testbed::test_dir();
    let etc = lost.path().join("etc");
    for directory in ["etc", "var/boot/x86_64", "var/dpu", "opt"] {
        fs::create_dir_all(lost.path().join(directory)).unwrap();
    }
    let downloads = [
        ("var/boot/x86_64/ipxe.efi", "x"),
        ("var/boot/x86_64/vmlinuz", "x"),
        ("var/boot/x86_64/initrd.img", "x"),
        ("var/dpu/bfb", "Bf"),
        ("var/dpu/tar", "x"),
        ("var/dpu/zip", "PK"),
        ("var/dpu/deb", "!<arch>"),
    ];
    for (name, text) in downloads.into_iter().chain([("opt/agent.toml", "controller = 'http://127.0.0.1:1'")]) {
        fs::write(lost.path().join(name), text).unwrap();
    }
    let tables = "[boot]\nlisten = '127.0.0.1:0'\nurl = 'http://127.0.0.1:1'\ndirectory = '../var/boot'\n\
        [dpu_install]\nbundle = '../var/dpu/bfb'\nhbn_image = '../var/dpu/tar'\nhbn_configs = '../var/dpu/zip'\n\
        agent_package = '../var/dpu/deb'\nagent_config = '../opt/agent.toml'";
    config_of(&etc, 2, tables);
    let metrics = testbed::reserved_address().unwrap();
    let settings =
        fs::read_to_string(etc.join("config.toml")).unwrap().replace("sqlite:site.db", "sqlite:../var/site.db");
    let settings = settings.replace("metrics_listen = '127.0.0.1:0'", &format!("metrics_listen = '{metrics}'"));
    fs::write(etc.join("config.toml"), settings).unwrap();
    let read = |etc: &Path| controller::Config::read(&etc.join("config.toml")).unwrap();
    let daemon = start(&etc, controller::Config { new_site: true, ..read(&etc) }).await;
    let vpc = daemon.operators().await.create_vpc(vpc(0)).await.unwrap().into_inner();
    let vault = tempfile::tempdir().unwrap();
    let backup = vault.path().join("monday");
    let said = must(&etc, &format!("backup create {} --config config.toml -o json", backup.display())).await;
    daemon.stop().await;

    let new = testbed::test_dir();
    fs::create_dir(new.path().join("var")).unwrap();
    let listed: serde_json::Value = serde_json::from_str(&said).unwrap();
    let copy = |is_replaceable: bool| {
        for kept in listed["also_keep"].as_array().unwrap().iter().filter(|one| one["is_replaceable"] == is_replaceable)
        {
            // The shipped rules are outside the root.
            let path = fs::canonicalize(kept["path"].as_str().unwrap()).unwrap();
            if let Ok(relative) = path.strip_prefix(lost.path().canonicalize().unwrap()) {
                let mut command = Command::new("cp");
                command.current_dir(lost.path()).args(["-r", "--parents"]).arg(relative).arg(new.path());
                assert!(command.status().unwrap().success());
            }
        }
    };
    copy(false);
    let etc = new.path().join("etc");
    must(&etc, &format!("restore {} --config config.toml --reason fire", backup.display())).await;
    let daemon = start(&etc, read(&etc)).await;
    let missing = async || {
        let text = reqwest::get(format!("http://{metrics}/metrics")).await.unwrap().text().await.unwrap();
        text.lines().find_map(|line| line.strip_prefix("site_controller_boot_files_missing ")).unwrap().to_owned()
    };
    assert_eq!(missing().await, downloads.len().to_string());
    for host in 1..=2 {
        acknowledge(&daemon, host).await;
    }
    must(&etc, &format!("resume --controller {}", daemon.url())).await;
    eventually("a host to be rented", async || rent(&daemon, 1, &vpc).await.is_ok()).await;
    copy(true);
    assert_eq!(missing().await, "0");
    daemon.stop().await;
}
