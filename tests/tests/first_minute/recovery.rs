//! A recovery on the development site, after a tenant has changed what its instances' DPUs let pass.

use std::fs;

use anyhow::Result;
use testbed::{DevSite, until};

use super::instance_states::{PATIENCE_SECS, api, reach};

const EGRESS: &str = "{direction: egress, action: permit, protocol: any}";

fn write_group(site: &DevSite, ports: &[u16]) -> Result<()> {
    let rule = |port| format!("{{direction: ingress, action: permit, protocol: tcp, destination_ports: {port}}}, ");
    Ok(fs::write(
        site.work_dir().join("fw.yaml"),
        format!("rules: [{}{EGRESS}]", String::from_iter(ports.iter().map(rule))),
    )?)
}

async fn until_address(site: &DevSite, name: &str, state: &str) -> Result<()> {
    until(&format!("{name} to be {state}"), PATIENCE_SECS, async || {
        Ok((api(site, &format!("public-addresses/{name}"))?["state"] == state).then_some(()))
    })
    .await
}

async fn restore_monday(site: &mut DevSite) -> Result<()> {
    let config = site.directory().join("site-controller.toml");
    site.stop_controller().await?;
    site.must(&format!("restore monday --config {} --reason drill", config.display()))?;
    site.start_controller().await?;
    Ok(())
}

/// Returns the dry run once it has this text.
async fn dry_run_with(site: &DevSite, text: &str) -> Result<String> {
    until(text, PATIENCE_SECS, async || Ok(Some(site.must("resume --dry-run")?).filter(|said| said.contains(text))))
        .await
}

#[tokio::test]
async fn a_recovery_names_what_it_would_open_and_an_operator_closes_that_first() -> Result<()> {
    let mut site = DevSite::start(&["--hosts", "4"]).await?;
    write_group(&site, &[22, 80])?;
    for line in [
        "security-group create fw --tenant acme --file fw.yaml",
        "vpc create red --tenant acme --prefix 10.20.9.0/24",
        "vpc peer blue red",
        "vpc create loose --tenant acme --prefix 10.20.8.0/24 --no-source-check",
        "instance create router --host host-4 --vpc loose",
        "public-address create moved --tenant acme",
        "instance update db --security-group fw",
        "instance create web --host host-3 --vpc blue --security-group fw --public-address moved",
    ] {
        site.must(line)?;
    }
    reach(&site, "web", "ready", &[]).await?;
    reach(&site, "router", "ready", &[]).await?;
    let config = site.directory().join("site-controller.toml");
    site.must(&format!("backup create monday --config {}", config.display()))?;

    write_group(&site, &[80, 443])?;
    for line in [
        "vpc update loose --source-check on",
        "security-group update fw --file fw.yaml",
        "vpc peer blue red --end",
        "public-address attach moved db",
        "public-address create front --tenant acme",
        "public-address attach front web",
    ] {
        site.must(line)?;
    }
    for name in ["moved", "front"] {
        until_address(&site, name, "attached").await?;
    }
    reach(&site, "router", "ready", &[]).await?;
    restore_monday(&mut site).await?;

    dry_run_with(&site, "(db) of acme: the public address 203.0.113.1").await?;
    dry_run_with(&site, "(router) of acme: packets with a foreign source address").await?;
    dry_run_with(&site, "(web) of acme: the public address 203.0.113.2").await?;
    // The site reserves a reported address a moment after it has noted the report.
    let said = dry_run_with(&site, "acme has taken public address 203.0.113.2").await?;
    let (opened, cut) = said.split_once("What would be cut").unwrap_or_default();
    for line in [
        "(web) of acme: ingress: traffic such as tcp/22 from",
        "(db) of acme: the peering of VPC `blue` with VPC `red`",
        "(web) of acme: the public address 203.0.113.1",
    ] {
        assert!(opened.contains(line), "{line}: {said}");
    }
    assert!(cut.contains("tcp/443") && !said.contains("tcp/80"), "{said}");
    assert!(cut.contains("acme has taken public address 203.0.113.2 after the backup, and keeps it"), "{said}");
    assert!(!said.contains("169.254.169.254"), "the site's own rules are no difference: {said}");
    assert!(site.must("dpu show host-3-dpu0")?.contains("OPENS"));

    for (line, refusal) in [
        ("security-group update fw --file fw.yaml", "would permit ingress such as tcp/443"),
        ("security-group create other --tenant acme --file fw.yaml", "the site is paused"),
        ("public-address attach 203.0.113.2 db", "only to the instance whose DPU routes it today"),
        ("public-address delete 203.0.113.2", "the site is paused"),
    ] {
        let (is_accepted, said) = site.sitectl(line)?;
        assert!(!is_accepted && said.contains(refusal), "{line}: {said}");
    }
    write_group(&site, &[80])?;
    for line in [
        "vpc update loose --source-check on",
        "security-group update fw --file fw.yaml",
        "vpc peer blue red --end",
        "public-address attach moved db",
        "public-address create front --tenant acme",
        "public-address attach front web",
    ] {
        site.must(line)?;
    }
    assert!(!site.sitectl("public-address create new --tenant acme")?.0, "a paused site gives out no address");
    let said = site.must("resume --dry-run")?;
    assert!(!said.contains("OPENS") && !said.contains("the public address"), "{said}");

    for dpu in ["host-1-dpu0", "host-3-dpu0", "host-4-dpu0"] {
        assert!(said.contains(&format!("`dpu accept {dpu}`")), "{dpu} is still fenced: {said}");
        site.must(&format!("dpu accept {dpu} --yes"))?;
    }
    // The peering has ended for the instance of host-2 too, if its DPU has got that far.
    site.sitectl("dpu accept host-2-dpu0 --yes")?;
    until("the resume", PATIENCE_SECS, async || Ok(site.sitectl("resume")?.0.then_some(()))).await?;
    until_address(&site, "front", "attached").await?;
    assert_eq!(api(&site, "public-addresses/front")?["address"], "203.0.113.2");

    // A stopped instance's DPU has no power, and cannot confirm that an address has left.
    site.must("instance stop web --wait")?;
    until("the DPU to stop", PATIENCE_SECS, async || {
        let id = &api(&site, "dpus/host-3-dpu0")?["machine_id"];
        Ok(site
            .directory()
            .join("dpus")
            .join(id.as_str().unwrap_or_default())
            .join("host-is-off")
            .exists()
            .then_some(()))
    })
    .await?;
    site.must("public-address attach front db")?;
    until_address(&site, "front", "attached").await
}

#[tokio::test]
async fn a_recovery_neither_reopens_a_partition_nor_guesses_an_adopted_instances_disk() -> Result<()> {
    let mut site = DevSite::start(&["--hosts", "4"]).await?;
    let image = format!("--image https://images.example/good.raw --sha256 {}", "ab".repeat(32));
    site.must("ib create fast --tenant acme")?;
    site.must("instance create left --host host-3 --vpc blue --ib fast")?;
    reach(&site, "left", "ready", &[]).await?;
    let config = site.directory().join("site-controller.toml");
    site.must(&format!("backup create monday --config {}", config.display()))?;
    site.must("instance update left --ib none")?;
    site.must(&format!("instance create later --host host-4 --vpc blue {image}"))?;
    for name in ["left", "later"] {
        reach(&site, name, "ready", &[]).await?;
    }
    restore_monday(&mut site).await?;

    dry_run_with(&site, "(left) of acme: the InfiniBand partition `fast`").await?;
    dry_run_with(&site, "instances that are not in the backup: 1").await?;
    assert!(site.must("instance adopt --all --yes")?.contains("its system disk"));
    dry_run_with(&site, "4 of 4 DPUs").await?;
    assert!(!site.sitectl("resume")?.0, "the opening holds the resume");
    for line in ["instance update later --ib fast", "instance update left --label job=7"] {
        let (is_accepted, said) = site.sitectl(line)?;
        assert!(!is_accepted && said.contains("paused"), "{line}: {said}");
    }
    site.must("instance update left --ib none")?;
    assert!(!site.must("resume")?.contains("OPENS"));

    reach(&site, "later", "ready", &[]).await?;
    let usage: serde_json::Value = serde_json::from_str(&site.must("tenant usage --from 2020-01-01 -o json")?)?;
    let of_later = usage.as_array().and_then(|all| all.iter().find(|record| record["name"] == "later"));
    assert!(
        of_later.is_some_and(|record| record["first_ready_at"].as_str().is_some_and(|at| !at.is_empty())),
        "{usage}"
    );
    let (is_accepted, said) = site.sitectl(&format!("instance reinstall later {image}"))?;
    assert!(!is_accepted && said.contains("--disk serial="), "{said}");
    site.must(&format!("instance reinstall later {image} --disk serial=SIM000004D0"))?;
    Ok(())
}

#[tokio::test]
async fn an_adoption_takes_the_key_of_a_partition_that_was_deleted_since_the_backup() -> Result<()> {
    let mut site = DevSite::start(&["--hosts", "4"]).await?;
    for line in [
        "tenant create beta",
        "vpc create green --tenant beta --prefix 10.20.9.0/24",
        "ib create former --tenant acme --pkey 0x110",
        "ib create other --tenant acme --pkey 0x111",
        "instance create moved --host host-3 --vpc blue --ib former",
    ] {
        site.must(line)?;
    }
    reach(&site, "moved", "ready", &[]).await?;
    site.must(&format!("backup create monday --config {}", site.directory().join("site-controller.toml").display()))?;
    site.must("instance update moved --ib other")?;
    reach(&site, "moved", "ready", &[]).await?;
    site.must("ib delete former")?;
    until("the key to be free", PATIENCE_SECS, async || {
        Ok(site.sitectl("ib create later --tenant beta --pkey 0x110")?.0.then_some(()))
    })
    .await?;
    site.must("instance create new --host host-4 --vpc green --ib later")?;
    reach(&site, "new", "ready", &[]).await?;
    restore_monday(&mut site).await?;

    dry_run_with(&site, "(moved) of acme: the InfiniBand partition `former`").await?;
    dry_run_with(&site, "instances that are not in the backup: 1").await?;
    let (is_adopted, said) = site.sitectl("instance adopt --all --yes")?;
    assert!(!is_adopted && said.contains("(moved). If that has ended"), "{said}");
    dry_run_with(&site, "--ib other`").await?;
    site.must("instance update moved --ib other")?;
    until("the ports to read as members", PATIENCE_SECS, async || {
        let said = site.must("ib status host-3")?;
        let members = said.lines().filter(|line| line.starts_with("host-3") && line.contains(" member "));
        Ok((members.count() == 8).then_some(()))
    })
    .await?;
    let said = site.must("instance adopt --all --yes")?;
    assert!(said.contains("removes partition `former` of acme"), "{said}");
    site.must("resume --force")?;
    reach(&site, "new", "ready", &[]).await?;
    let partitions = site.must("ib list")?;
    assert!(partitions.contains("recovered-0x110") && !partitions.contains("former"), "{partitions}");
    Ok(())
}

#[tokio::test]
async fn the_advice_for_an_address_of_an_ended_instance_leads_to_the_adoption() -> Result<()> {
    let mut site = DevSite::start(&["--hosts", "4"]).await?;
    site.must("instance create old --host host-3 --vpc blue")?;
    reach(&site, "old", "ready", &[]).await?;
    site.must(&format!("backup create monday --config {}", site.directory().join("site-controller.toml").display()))?;
    site.must("instance delete old --yes --wait")?;
    site.must("instance create new --host host-4 --vpc blue")?;
    reach(&site, "new", "ready", &[]).await?;
    restore_monday(&mut site).await?;

    dry_run_with(&site, "instances that are not in the backup: 1").await?;
    dry_run_with(&site, "(old) of acme has ended since the backup").await?;
    let (is_adopted, said) = site.sitectl("instance adopt --all --yes")?;
    assert!(!is_adopted && said.contains("delete it, quarantine host-3, accept the DPUs there"), "{said}");
    for line in
        ["instance delete old --yes", "dpu quarantine host-3 --yes", "dpu accept host-3-dpu0 --yes", "resume --force"]
    {
        site.must(line)?;
    }
    until("the adoption", PATIENCE_SECS, async || Ok(site.sitectl("instance adopt --all --yes")?.0.then_some(())))
        .await?;
    reach(&site, "new", "ready", &[]).await?;
    site.must("dpu quarantine host-3 --clear")?;
    Ok(())
}

#[tokio::test]
async fn a_fenced_dpu_says_which_partition_its_acceptance_opens_and_which_key_it_cuts() -> Result<()> {
    let mut site = DevSite::start(&["--hosts", "4"]).await?;
    site.must("ib create former --tenant acme --pkey 0x110")?;
    site.must("ib create other --tenant acme --pkey 0x111")?;
    site.must("instance create moved --host host-3 --vpc blue --ib former")?;
    reach(&site, "moved", "ready", &[]).await?;
    site.must(&format!("backup create monday --config {}", site.directory().join("site-controller.toml").display()))?;
    // The end of a quarantine gives the DPU a newer version, which a change of the partition need not.
    site.must("instance update moved --ib other")?;
    site.must("dpu quarantine host-3 --yes")?;
    assert!(site.must("dpu quarantine host-3 --clear")?.contains("its InfiniBand ports join `other`"));
    reach(&site, "moved", "ready", &[]).await?;
    restore_monday(&mut site).await?;

    dry_run_with(&site, "runs a newer version").await?;
    site.must("resume --force")?;
    until("the DPU to name both changes", PATIENCE_SECS, async || {
        let said = site.must("dpu show host-3-dpu0")?;
        let changes =
            ["(moved) of acme: the InfiniBand partition `former`", "(moved) of acme: the InfiniBand key 0x111"];
        Ok(changes.iter().all(|change| said.contains(change)).then_some(()))
    })
    .await
}

#[tokio::test]
async fn an_instance_that_was_reinstalled_since_the_backup_has_to_name_its_disk_again() -> Result<()> {
    let mut site = DevSite::start(&["--hosts", "4"]).await?;
    let image = format!("--image https://images.example/good.raw --sha256 {}", "ab".repeat(32));
    site.must(&format!("instance create moved --host host-4 --vpc blue {image} --disk serial=SIM000004D0"))?;
    reach(&site, "moved", "ready", &[]).await?;
    let config = site.directory().join("site-controller.toml");
    site.must(&format!("backup create monday --config {}", config.display()))?;
    site.must("instance reinstall moved --disk serial=SIM000004D1 --wait")?;
    restore_monday(&mut site).await?;

    dry_run_with(&site, "runs a newer version").await?;
    let (is_done, said) = site.sitectl("host power host-3 off")?;
    assert!(!is_done && said.contains("is stored, but not done until the paused site resumes"), "{said}");
    site.must("host power host-3 off --force")?;
    fs::write(site.directory().join("leak/host-3"), "")?;
    until("the BMC to show the leak", PATIENCE_SECS, async || {
        Ok(site.must("host sensors host-3 -o json")?.contains("\"leak\"").then_some(()))
    })
    .await?;
    for line in [
        "host power host-3 on",
        "host request host-3 maintenance --argument operation=power_on --argument immediate=true",
        "host power --selector name=host-3 on --yes",
    ] {
        let (is_done, said) = site.sitectl(line)?;
        assert!(!is_done && said.contains("host-3 leaks"), "{line}: {said}");
    }
    site.must("host power host-3 on --risk-damage")?;
    site.must("resume --force")?;
    // This request would wait for the acceptance, and then overwrite the disk that the backup names.
    let (is_accepted, said) = site.sitectl("instance reinstall moved")?;
    assert!(!is_accepted && said.contains("has not confirmed"), "{said}");
    site.must("dpu accept host-4-dpu0")?;
    reach(&site, "moved", "ready", &[]).await?;
    for line in ["reinstall moved", "reinstall moved --disk size=3840GB", "update moved --every-boot --yes"] {
        let (is_accepted, said) = site.sitectl(&format!("instance {line}"))?;
        assert!(!is_accepted && said.contains("--disk serial="), "{line}: {said}");
    }

    // The recovery begins again with the same backup, whose choice of a disk is still wrong.
    restore_monday(&mut site).await?;
    dry_run_with(&site, "runs a newer version").await?;
    site.must("dpu accept host-4-dpu0")?;
    site.must("resume --force")?;
    reach(&site, "moved", "ready", &[]).await?;
    let (is_accepted, said) = site.sitectl("instance reinstall moved")?;
    assert!(!is_accepted && said.contains("--disk serial="), "{said}");
    site.must("instance reinstall moved --disk serial=SIM000004D1")?;
    Ok(())
}

#[tokio::test]
async fn a_restore_ends_installations_at_every_boot_and_gives_an_ended_instance_nothing_of_its_successor() -> Result<()>
{
    let mut site = DevSite::start(&["--hosts", "4"]).await?;
    let image = format!("--image https://images.example/good.raw --sha256 {}", "ab".repeat(32));
    site.must(&format!("instance create fresh --host host-3 --vpc blue {image} --every-boot"))?;
    site.must("instance create ended --host host-4 --vpc blue")?;
    for name in ["fresh", "ended"] {
        reach(&site, name, "ready", &[]).await?;
    }
    let is_installed_at_every_boot = |site: &DevSite| -> Result<bool> {
        let id = api(site, "servers/fresh")?["id"].take();
        let instance = api(site, &format!("instances/{}", id.as_str().unwrap_or_default()))?;
        Ok(instance["config"]["os"]["run_provisioning_instructions_on_every_boot"] == true)
    };
    assert!(is_installed_at_every_boot(&site)?);
    site.must(&format!("backup create monday --config {}", site.directory().join("site-controller.toml").display()))?;
    site.must("instance delete ended --yes --wait")?;
    until("the host to be free", PATIENCE_SECS, async || {
        Ok(site.sitectl("instance create later --host host-4 --vpc blue")?.0.then_some(()))
    })
    .await?;
    reach(&site, "later", "ready", &[]).await?;
    restore_monday(&mut site).await?;

    assert!(!is_installed_at_every_boot(&site)?);
    assert!(site.must("instance history fresh")?.contains("no longer installed at every boot"));
    dry_run_with(&site, "instances that are not in the backup: 1").await?;
    site.must("resume --force")?;
    for (line, words) in
        [("console", "has no console until"), ("stop", "only be deleted"), ("reboot", "only be deleted")]
    {
        let (is_accepted, said) = site.sitectl(&format!("instance {line} ended"))?;
        assert!(!is_accepted && said.contains(words), "{line}: {said}");
    }
    Ok(())
}
