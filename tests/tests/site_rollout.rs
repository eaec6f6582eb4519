//! Operators change what all DPUs share, as docs/rollouts.md shows it.

use std::{fs, os::unix::fs::PermissionsExt as _};

use anyhow::{Result, ensure};
use testbed::{SECS, SitePlan, on_site, until, workspace};

#[tokio::test]
async fn settings_templates_and_agents_are_rolled_out_under_a_running_tenant() -> Result<()> {
    let plan = SitePlan { more_config: "[rollout]\nsoak_secs = 0\n".into(), ..SitePlan::new(2, 1) };
    on_site(plan, async |site| {
        let (rented, free) = (site.ready_host().await?, site.host(1)?);
        site.dpus_ready(&free, SECS).await?;
        site.rent(&rented).await?;
        site.reaches(&rented, "Assigned/Ready", SECS).await?;
        site.dpus_ready(&rented, SECS).await?;
        let (history, dir) = (site.history(&rented).await?.len(), site.directory().to_owned());
        let write = |name: &str, text: &str| -> Result<String> {
            let path = dir.join(name);
            path.parent().map_or(Ok(()), fs::create_dir_all)?;
            fs::write(&path, text)?;
            fs::set_permissions(&path, fs::Permissions::from_mode(0o700))?;
            Ok(path.display().to_string())
        };

        let typo =
            write("typo.yaml", &fs::read_to_string(dir.join("site.yaml"))?.replace("10.20.0.0/16", "10.200.0.0/16"))?;
        let (fine, said) = site.sitectl(&format!("rollout apply --site-file {typo}"))?;
        ensure!(!fine && said.contains("OPENS: VPC `blue` is no longer isolated"), "{said}");

        let shipped = fs::read_to_string(workspace().join("templates/nvue/etv.nv.j2"))?;
        let templates = format!("--templates {}", dir.join("templates").display());
        write("templates/nvue/etv.nv.j2", &shipped.replace("{% include \"nvue/acl.nv.j2\" %}", ""))?;
        let (fine, said) = site.sitectl(&format!("rollout apply {templates}"))?;
        ensure!(!fine && said.contains("breaks the isolation policy"), "{said}");

        // No DPU has a routed VPC now.
        write("unused/nvue/fnn.nv.j2", "{{ nope }}")?;
        let (fine, said) = site.sitectl(&format!("rollout plan --templates {}", dir.join("unused").display()))?;
        ensure!(!fine && said.contains("`nope` is undefined"), "{said}");

        let crashing = write("crashing", "#!/bin/sh\nexit 3\n")?;
        let (fine, said) = site.sitectl(&format!("rollout apply --agent {crashing} --wait"))?;
        ensure!(!fine && said.contains("rolled back in stage 1") && said.contains("host-2-dpu"), "{said}");
        ensure!(site.metric("rollout_rolled_back")? == Some(1.0));
        site.dpus_ready(&free, SECS).await?;

        write("templates/nvue/etv.nv.j2", &format!("{shipped}[]\ninterface p0_if description = left\n"))?;
        let good = write("good", &format!("#!/bin/sh\nexec {} \"$@\"\n", site.programs().join("dpu-agent").display()))?;
        site.must(&format!("rollout apply --agent {good} {templates}"))?;
        site.controller.kill();
        site.start_controller().await?;
        let said = site.must("rollout status --wait")?;
        ensure!(said.contains("done in stage 2, on 2 of 2 DPUs"), "{said}");
        for host in [&rented, &free] {
            ensure!(site.runs(host.primary()?)?.text(&["interface", "p0_if", "description"]) == Some("left"));
            let runs =
                until("its software", SECS, async || Ok(site.dpu_status(host).await?.remove(0).software)).await?;
            let shown = site.must(&format!("dpu status {}", host.name))?;
            let is_shown = |digest: &str| shown.contains(&digest[..12]);
            ensure!(!runs.is_installed && is_shown(&runs.agent_sha256) && is_shown(&runs.templates_sha256), "{shown}");
        }
        ensure!(site.metric("rollout_confirmed_dpus")? == Some(2.0));
        ensure!(site.must("rollout list")?.contains("rolled back"));
        ensure!(site.must("rollout show 3 --template nvue/etv.nv.j2")?.contains("description = left"));
        ensure!(site.must("rollout rollback --dry-run")?.contains("back to configuration 1"));
        ensure!(site.history(&rented).await?.len() == history, "the tenant's host has been moved");
        Ok(())
    })
    .await
}
