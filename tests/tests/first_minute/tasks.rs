//! Ordinary tasks run to their end on the simulated machines of `site-controller dev`.

use std::fs;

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
async fn a_dpu_is_replaced_by_the_spare_one() -> Result<()> {
    let dev = DevSite::start(&["--hosts", "3"]).await?;
    dev.must("dpu forget host-3-dpu0")?;
    dev.must(&format!("host add --file {}", dev.directory().join("spare-dpu.yaml").display()))?;
    shows(&dev, "dpu status host-3 -o json", &format!("fm100ds{:0>52}", 5)).await?;
    shows(&dev, "host list --state Ready", "1/1").await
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
        ("host power host-2 off --force", false, "where the rules take no power request"),
    ] {
        let (has_succeeded, said) = dev.sitectl(line)?;
        assert!(has_succeeded == is_done && said.contains(words), "{line}: {said}");
    }
    assert!(dev.must("host show host-1")?.contains("redfish.ac_power_cycle"));
    Ok(())
}
