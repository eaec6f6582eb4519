//! Ordinary tasks run to their end on the simulated machines of `site-controller dev`.

use std::{fs, process::Command};

use anyhow::{Result, ensure};
use testbed::{DevSite, until};

/// Time limit in seconds for a task, which can have several restarts of a host.
const TASK_SECS: f64 = 150.0;

/// Waits until the output of a command contains a text.
async fn shows(dev: &DevSite, line: &str, text: &str) -> Result<()> {
    until(text, TASK_SECS, async || {
        tokio::time::sleep(std::time::Duration::from_millis(300)).await;
        let output = dev.must(line)?;
        ensure!(output.contains(text), "{output}\n{}", dev.must("host list")?);
        Ok(Some(()))
    })
    .await
}

/// Waits until a host has been in a state, and is `Ready` after it.
async fn passes(dev: &DevSite, host: &str, state: &str) -> Result<()> {
    shows(dev, &format!("host history {host} --limit 200 -o json"), state).await?;
    shows(dev, "host list --state Ready -o name", host).await
}

#[tokio::test]
async fn a_tenant_gets_a_host_and_gives_it_back() -> Result<()> {
    let dev = DevSite::start(&["--hosts", "3"]).await?;
    dev.must("instance create --host any --vpc blue --name web")?;
    shows(&dev, "host list --state Assigned/Ready -o name", "host-3").await?;
    dev.must("instance delete web")?;
    passes(&dev, "host-3", "WaitingForCleanup").await
}

#[tokio::test]
async fn the_spare_host_is_added() -> Result<()> {
    let dev = DevSite::start(&["--hosts", "1"]).await?;
    dev.must(&format!("host add --file {}", dev.directory().join("spare-host.yaml").display()))?;
    passes(&dev, "spare-1", "DPUInit").await
}

#[tokio::test]
async fn a_host_with_the_spare_dpu_is_offered_only_after_a_reset() -> Result<()> {
    let dev = DevSite::start(&["--hosts", "3"]).await?;
    dev.must("dpu forget host-3-dpu0")?;
    let added = dev.must(&format!("host add --file {}", dev.directory().join("spare-dpu.yaml").display()))?;
    ensure!(added.contains("the next start is refused"), "{added}");
    shows(&dev, "dpu status host-3 -o json", &format!("fm100ds{:0>52}", 5)).await?;
    shows(&dev, "host list --state Ready", "1/1").await?;
    shows(&dev, "host list --state Ready", "its new DPU has not been set up").await?;
    let (is_accepted, said) = dev.sitectl("instance create web --host host-3 --vpc blue")?;
    ensure!(!is_accepted && said.contains("host reset"), "{said}");
    dev.must("host reset host-3 --yes")?;
    passes(&dev, "host-3", "DPUInit").await?;
    shows(&dev, "host list --allocatable -o name", "host-3").await
}

#[tokio::test]
async fn power_and_passwords_of_a_host_change() -> Result<()> {
    let dev = DevSite::start(&["--hosts", "5"]).await?;
    let logins = || fs::read_to_string(dev.directory().join("site.db.logins"));
    let first_passwords = logins()?.matches("simulated-bmc").count();
    dev.must("host request host-4 maintenance --argument operation=power_cycle")?;
    dev.must("host event host-5 credentials.bmc --argument value=due")?;
    passes(&dev, "host-4", "Maintenance").await?;
    passes(&dev, "host-5", "RotatingBmc").await?;
    let after = logins()?;
    ensure!(first_passwords > 0 && after.matches("simulated-bmc").count() != first_passwords, "no password is new");
    Ok(())
}

#[tokio::test]
async fn a_hosts_entry_changes_nothing_and_its_login_is_shown_only_with_an_audit_event() -> Result<()> {
    let dev = DevSite::start(&["--hosts", "3"]).await?;
    let (entry, file) = (dev.must("host entry host-3")?, dev.directory().join("host-3.yaml"));
    ensure!(entry.starts_with("hosts:\n- name: host-3\n") && entry.contains("- name: host-3-dpu0"), "{entry}");
    ensure!(!entry.contains("simulated-bmc"), "{entry}");
    fs::write(&file, entry)?;
    let added = dev.must(&format!("host add --file {}", file.display()))?;
    ensure!(added.contains("0 changed, 1 unchanged"), "{added}");
    for machine in ["host-3", "host-3-dpu0"] {
        ensure!(dev.must(&format!("bmc login {machine}"))?.trim_end().ends_with("\nroot\nsimulated-bmc"));
        ensure!(dev.must("events")?.contains(&format!("read the BMC's password of {machine}")));
    }
    Ok(())
}

#[tokio::test]
async fn new_firmware_reaches_the_dpus_of_free_hosts_and_a_bad_file_only_one() -> Result<()> {
    let dev = DevSite::start(&["--hosts", "5"]).await?;
    let publish = |version: &str, content: &str| {
        let file = dev.directory().join(format!("firmware/{version}"));
        fs::write(&file, content)?;
        let sum = String::from_utf8(Command::new("sha256sum").arg(file).output()?.stdout)?;
        let files = format!("{{bmc: {{name: {version}, sha256: '{sum:.64}'}}}}");
        let catalogue = format!("directory: firmware\ndpus: [{{versions: {{bmc: {version}}}, files: {files}}}]\n");
        anyhow::Ok(fs::write(dev.directory().join("firmware.yaml"), catalogue)?)
    };
    let updated = || {
        let has_begun =
            |host: &u8| dev.must(&format!("host history host-{host}")).is_ok_and(|it| it.contains("DPURepro"));
        Vec::from_iter((1..=5).filter(has_begun))
    };
    publish("BF-25.01-1", "not signed")?;
    shows(&dev, "firmware list", "stopped by host-").await?;
    ensure!(updated().len() == 1, "{:?}", updated());

    publish("BF-25.04-1", "BMC_Firmware BF-25.04-1\n")?;
    shows(&dev, "firmware list", "BF-25.04-1   BF-25.04-1  3").await?;
    ensure!(updated() == [3, 4, 5], "{:?}", updated());
    Ok(())
}

#[tokio::test]
async fn a_backup_is_restored() -> Result<()> {
    let mut dev = DevSite::start(&["--hosts", "3"]).await?;
    let config = dev.directory().join("site-controller.toml").display().to_string();
    let (found, output) = dev.sitectl("backup found")?;
    // On a machine that also has a real site, it asks which one is meant.
    ensure!(
        if found { output.contains("3 hosts") } else { output.contains(&format!("--config {config}")) },
        "{output}"
    );
    dev.must(&format!("backup monday --config {config}"))?;
    dev.must("vpc create green --tenant acme --prefix 10.21.0.0/24")?;
    dev.stop_controller().await?;
    dev.must(&format!("restore monday --config {config}"))?;
    dev.start_controller().await?;
    shows(&dev, "resume", "the site is resumed").await?;
    let vpcs = dev.must("vpc list")?;
    ensure!(vpcs.contains("blue") && !vpcs.contains("green"), "{vpcs}");
    Ok(())
}

#[tokio::test]
async fn a_host_is_power_cycled_and_a_tenants_only_with_force() -> Result<()> {
    let dev = DevSite::start(&[]).await?;
    for (line, is_done, words) in [
        ("host power host-3 cycle", true, "power_cycle done for host-3"),
        ("host power host-1 cycle", false, "has an instance of acme"),
        ("host power host-1 cycle --force", true, "power_cycle done for host-1"),
        ("host power host-2 bmc-reset --force", true, "bmc_reset done for host-2"),
    ] {
        let (has_succeeded, said) = dev.sitectl(line)?;
        assert!(has_succeeded == is_done && said.contains(words), "{line}: {said}");
    }
    assert!(dev.must("host show host-1")?.contains("redfish.ac_power_cycle"));
    Ok(())
}

#[tokio::test]
async fn an_account_that_a_tenant_leaves_on_the_bmc_withholds_the_host_until_an_operator_has_looked() -> Result<()> {
    let dev = DevSite::start(&["--hosts", "3"]).await?;
    dev.must("instance create --host host-3 --vpc blue --name web")?;
    shows(&dev, "host list --state Assigned/Ready -o name", "host-3").await?;
    let account = dev.directory().join("new-account/host-3");
    fs::write(&account, "")?;
    // The accounts that the host's firmware makes at each boot are never named.
    fs::write(dev.directory().join("uefi-accounts/host-3"), "")?;
    dev.must("instance delete web")?;
    passes(&dev, "host-3", "WaitingForCleanup").await?;
    let (is_created, said) = dev.sitectl("instance create --host host-3 --vpc blue --name next")?;
    ensure!(!is_created && said.contains("changed: `intruder` is new (Administrator)"), "{said}");
    ensure!(said.matches("is new").count() == said.matches("`intruder`").count(), "{said}");
    let said = dev.must("bmc accept-accounts --selector name=host-3 --account monitor")?;
    ensure!(said.contains("left out host-3: more has changed"), "{said}");
    ensure!(!dev.sitectl("bmc accept-accounts host-3 --account monitor")?.0, "another account was accepted");

    fs::remove_file(&account)?;
    dev.must("bmc accept-accounts host-3")?;
    until("the next tenant", TASK_SECS, async || {
        Ok(dev.sitectl("instance create --host host-3 --vpc blue --name next")?.0.then_some(()))
    })
    .await?;
    let (is_accepted, said) = dev.sitectl("bmc accept-accounts host-3")?;
    ensure!(!is_accepted && said.contains("no new account"), "{said}");
    Ok(())
}
