//! The start and the end of `site-controller dev`, and what keeps it apart from a real site.

use std::{fs, io::ErrorKind, net::TcpListener};

use anyhow::Result;
use testbed::{DevSite, SECS, until};

use super::programs::run;

#[tokio::test]
async fn dev_has_a_tenant_and_a_stuck_host_and_leaves_nothing_behind() -> Result<()> {
    let mut dev = DevSite::start(&[]).await?;
    let greeting = dev.process.log();
    assert_eq!(greeting.lines().count(), 5, "{greeting}");
    assert!(greeting.contains(&dev.page()), "{greeting}");
    assert_eq!(dev.must("host list -o name")?.lines().count(), 8);
    assert_eq!(dev.must("host list --state Assigned/Ready -o name")?, "host-1\n");
    let columns = dev.must("host list --selector name=host-3 --columns name,gpus,serial -o csv")?;
    assert!(columns.to_lowercase().starts_with("host,gpus,serial") && columns.contains("host-3,8,"), "{columns}");
    let withheld =
        async || Ok(Some(dev.must("host list --not-allocatable -o name")?).filter(|names| !names.trim().is_empty()));
    assert_eq!(testbed::until("the failing drive to be found", 120.0, withheld).await?, "host-6\n");
    let explained = dev.must("host explain host-2")?;
    assert!(
        explained.contains("Assigned/WaitingForNetworkConfig") && explained.contains("BgpPeeringTor"),
        "{explained}"
    );
    let suggested: Vec<_> = greeting.lines().filter(|line| line.starts_with("  ")).collect();
    assert_eq!(suggested.len(), 4);
    for line in suggested {
        let output = dev.command("sh").env_remove("SITECTL_CONTROLLER").args(["-c", line]).output()?;
        assert!(output.status.success(), "{line}: {output:?}");
    }

    fs::remove_file(dev.directory().join("uplink-down/host-2-dpu0"))?;
    dev.must("instance wait cache --timeout 100")?;

    dev.process.signal("INT")?;
    until("the end", SECS, async || Ok((!dev.process.is_running()).then_some(()))).await?;
    assert_eq!(dev.process.log(), greeting);
    assert!(!dev.directory().exists());
    assert_eq!(fs::read_dir(dev.work_dir())?.count(), 0);
    Ok(())
}

#[tokio::test]
async fn dev_runs_an_operators_rules_on_any_number_of_hosts() -> Result<()> {
    let folder = tempfile::tempdir()?;
    run(folder.path(), "sitectl init .")?;
    let ready = folder.path().join("rules/ready.rhai");
    fs::write(&ready, fs::read_to_string(&ready)?.replace("Nothing is requested", "Idle by our rules"))?;
    let dev = DevSite::start(&["--hosts", "21", "--rules", &folder.path().join("rules").to_string_lossy()]).await?;
    assert_eq!(dev.must("host list -o name")?.lines().count(), 21);
    assert!(dev.must("host explain host-21")?.contains("Idle by our rules"));

    fs::write(&ready, "state(")?;
    let (code, output) = run(folder.path(), "site-controller dev --port 0 --hosts 1 --rules rules")?;
    assert!(code == Some(1) && output.contains("ready.rhai"), "{output}");
    assert_eq!(fs::read_dir(folder.path())?.count(), 3, "its directory is left");
    Ok(())
}

#[test]
fn dev_refuses_taken_ports_and_the_options_of_a_real_site() -> Result<()> {
    let (folder, taken) = (tempfile::tempdir()?, TcpListener::bind("127.0.0.1:0")?);
    let port = taken.local_addr()?.port();
    for (arguments, error) in [
        (format!("--port {port}"), "Choose another port with --port"),
        (format!("--port 0 --ui-port {port}"), "Choose another port with --ui-port"),
        (format!("--port 0 --metrics-port {port}"), "Choose another port with --metrics-port"),
        ("--listen 0.0.0.0:0".to_owned(), "listens only on loopback"),
        ("--port 0 --config site.toml".to_owned(), "--config is for a real site"),
        ("--port 0 --database sqlite:site.db".to_owned(), "--database is for a real site"),
        ("--port 0 --site-file site.yaml".to_owned(), "--site-file is for a real site"),
        ("--port 0 --rules missing".to_owned(), "cannot read rules at missing"),
        ("--port 0 --hosts 0".to_owned(), "--hosts"),
    ] {
        let (code, output) = run(folder.path(), &format!("site-controller dev {arguments}"))?;
        assert!(matches!(code, Some(1 | 2)) && output.contains(error), "{arguments}: {output}");
        assert_eq!(fs::read_dir(folder.path())?.count(), 0, "{arguments}");
    }
    Ok(())
}

#[tokio::test]
async fn dev_calls_no_bmc_but_its_own() -> Result<()> {
    let (dev, other) = (DevSite::start(&["--hosts", "1"]).await?, TcpListener::bind("127.0.0.1:0")?);
    let (id, address) = (testbed::host_id(99), other.local_addr()?);
    let bmc = format!("{{url: 'http://{address}', username: root, password: x}}");
    fs::write(dev.work_dir().join("real.yaml"), format!("hosts: [{{name: real, machine_id: {id}, bmc: {bmc}}}]"))?;
    dev.must("host add --file real.yaml")?;
    let (_, shown) = dev.sitectl("host show real --bmc --ask")?;
    assert!(shown.contains("calls only its own simulated BMCs"), "{shown}");
    other.set_nonblocking(true)?;
    assert_eq!(other.accept().err().map(|error| error.kind()), Some(ErrorKind::WouldBlock));
    Ok(())
}

#[tokio::test]
async fn a_host_of_dev_is_validated_and_measured_and_has_a_console() -> Result<()> {
    let dev = DevSite::start(&["--hosts", "3", "--enforce-measured-boot"]).await?;
    let shows = async |command: &str, text: &str| {
        until(text, 120.0, async || Ok(dev.must(command)?.contains(text).then_some(()))).await
    };
    dev.must("instance delete db --yes")?;
    shows("host validations host-1", "passed").await?;
    // The wipe counts only with evidence of the boot that has done it.
    shows("host list --state Ready -o name", "host-1").await?;
    let typed = dev.command("sh").args(["-c", "echo root | sitectl host console host-3"]).output()?;
    assert!(typed.status.success(), "{typed:?}");
    Ok(())
}
