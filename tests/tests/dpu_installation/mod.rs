//! A DPU's installation by the real controller: an emulated BMC downloads the bundle, its `bf.cfg` runs in a throw-away
//! root, and the real agent starts with the token and the id that were left there.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context as _, Result, ensure};
use testbed::{Binaries, SECS, Site, SitePlan, VendorBmc, on_prepared, until};

const UPDATE: &str = "/redfish/v1/UpdateService/Actions/UpdateService.SimpleUpdate";

/// Stands for NVIDIA's bundle: more than one chunk of a download, and not text.
fn bundle() -> Vec<u8> {
    (0..300_000_u32).map(|place| place.to_le_bytes()[0] | 0x80).collect()
}

/// Success, and all that it printed.
fn run(command: &mut Command) -> Result<(bool, String)> {
    let output = command.output().with_context(|| format!("run {command:?}"))?;
    Ok((output.status.success(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()))
}

/// Writes the operator's files, and returns the tables that name them.
fn operators_files(site: &Site, address: &str) -> Result<String> {
    let (dir, shipped) = (site.directory(), testbed::workspace().join("agent/bluefield"));
    fs::write(dir.join("bundle.bfb"), bundle())?;
    let script = r#"set -e
        mkdir -p images package/DEBIAN package/usr/share/dpu-agent package/etc/dpu-agent
        cp -r "$0" package/usr/share/dpu-agent/ && cp "$0/config.toml" agent.toml
        echo example > package/etc/dpu-agent/config.toml && echo /etc/dpu-agent/config.toml > package/DEBIAN/conffiles
        printf 'Package: dpu-agent\nVersion: 1\nArchitecture: all\nMaintainer: tests\nDescription: without the program\n' \
            > package/DEBIAN/control
        dpkg-deb --build package agent.deb
        for version in 3.2.1 3.2.2; do
            mkdir -p hbn/scripts/$version hbn/configs/$version
            echo "echo hbn-dpu-setup.sh $version >> /calls" > hbn/scripts/$version/hbn-dpu-setup.sh
            echo "version: $version" > hbn/configs/$version/doca_hbn.yaml
        done
        python3 -m zipfile --create hbn.zip hbn
        echo image > hbn.tar && echo 'ssh-ed25519 AAAA $(not a command)' > keys.pub"#;
    let (done, said) = run(Command::new("sh").args(["-c", script]).arg(shipped).current_dir(dir))?;
    ensure!(done, "{said}");
    Ok(format!(
        "[boot]\nlisten = '{address}'\nurl = 'http://{address}'\ndirectory = 'images'\n\
         [dpu_install]\nbundle = 'bundle.bfb'\nhbn_image = 'hbn.tar'\nhbn_configs = 'hbn.zip'\nhbn_version = '3.2.2'\n\
         agent_package = 'agent.deb'\nagent_config = 'agent.toml'\nauthorized_keys = 'keys.pub'\n\
         nvconfig.PF_TOTAL_SF = 64\n"
    ))
}

/// A Ready host whose DPU has a BlueField's BMC, which is told to install it again.
struct Reinstalled {
    bmc: VendorBmc,
    download: PathBuf,
    boot_url: String,
}

impl Reinstalled {
    async fn start(site: &mut Site, port: u16) -> Result<Self> {
        let [_, a, b, c] = std::process::id().to_be_bytes();
        let address = format!("127.{}.{b}.{c}:{port}", a | 0x80);
        site.plan.more_config = operators_files(site, &address)?;
        let bmc = VendorBmc::start("bluefield").await?;
        let download = site.directory().join("downloaded.bfb");
        bmc.set_faults(|faults| faults.keeps_bundle_in = Some(download.clone()));
        site.start_hosts().await?;
        let file = site.directory().join("site.yaml");
        let mut hosts: serde_yaml::Value = serde_yaml::from_str(&fs::read_to_string(&file)?)?;
        let access = &mut hosts["hosts"][0]["dpus"][0]["bmc"];
        access["url"] = bmc.url().into();
        access["vendor"] = "".into();
        fs::write(file, serde_yaml::to_string(&hosts)?)?;
        site.start_controller().await?;
        site.start_agents()?;
        site.dpus_ready(&site.host(0)?, SECS).await?;
        site.must("host request host-1 dpu_reprovision")?;
        waits_for_agent(site).await?;
        Ok(Self { bmc, download, boot_url: format!("http://{address}") })
    }

    /// What follows the unchanged bundle in the BMC's download.
    fn bf_cfg(&self) -> Result<String> {
        let download = fs::read(&self.download)?;
        Ok(String::from_utf8(download.strip_prefix(bundle().as_slice()).context("the bundle was changed")?.to_vec())?)
    }

    fn url(&self) -> Result<String> {
        let body = self.bmc.last_body(UPDATE).context("the BMC was not asked")?;
        Ok(body["ImageURI"].as_str().context("no ImageURI")?.to_owned())
    }
}

async fn waits_for_agent(site: &Site) -> Result<()> {
    until("the wait for the agent", SECS, async || {
        Ok(site
            .must("host explain host-1")?
            .contains("waits: Waiting for the DPU's agent to report the id")
            .then_some(()))
    })
    .await
}

/// The status of a request from a loopback address.
fn status(from: &str, url: &str, more: &[&str]) -> Result<String> {
    let options = ["--silent", "--noproxy", "*", "--output", "/dev/null", "--write-out", "%{http_code}", "--interface"];
    Ok(run(Command::new("curl").args(options).args([from, url]).args(more))?.1)
}

fn in_root(dpu: &Path, step: &str) -> Result<(bool, String)> {
    let script = testbed::workspace().join("tests/tests/dpu_installation/throwaway-root.sh");
    run(Command::new("unshare").arg("--mount").arg(script).arg(dpu).arg(step))
}

fn site() -> Result<Site> {
    Site::prepare(SitePlan { tls: true, ..SitePlan::new(1, 1) }, Binaries::ready(false)?)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root, curl and dpkg"]
async fn needs_root_a_dpu_is_installed_only_when_its_new_agent_says_so() -> Result<()> {
    on_prepared(site()?, async |site| {
        let installing = Reinstalled::start(site, 18_081).await?;
        let (host, dpu) = (site.host(0)?, site.directory().join("dpu"));
        fs::create_dir(&dpu)?;
        fs::write(dpu.join("bf.cfg"), installing.bf_cfg()?)?;
        assert_eq!(in_root(&dpu, "install")?, (true, "yes pf0hpf,pf0vf0-pf0vf13\n".to_owned()));
        let read = |path: &str| fs::read_to_string(dpu.join(path)).with_context(|| path.to_owned());
        assert_eq!(read("root/root/.ssh/authorized_keys")?, "ssh-ed25519 AAAA $(not a command)\n");

        for file in ["root/nvconfig", "root/nvconfig.next"] {
            fs::write(dpu.join(file), "NUM_OF_VFS=3\nNVME_EMULATION_ENABLE=1\n")?;
        }

        // A DPU that is open to its host is not installed.
        fs::write(dpu.join("root/fail"), "mlxprivhost\n")?;
        let (done, said) = in_root(&dpu, "boot")?;
        ensure!(!done && read("root/var/lib/dpu-agent/installation-id").is_err(), "{said}");
        fs::remove_file(dpu.join("root/fail"))?;
        let (done, said) = in_root(&dpu, "boot")?;
        ensure!(done, "{said}");
        let calls = read("root/calls")?;
        for call in [
            "mlxprivhost -d /dev/mst/mt41692_pciconf0 r --disable_rshim",
            "NUM_OF_VFS=14 ",
            "ctr --namespace k8s.io images import",
            "hbn-dpu-setup.sh 3.2.2",
            "systemctl enable dpu-agent",
        ] {
            ensure!(calls.contains(call), "{call} is not among\n{calls}");
        }
        assert_eq!(read("etc/kubelet.d/doca_hbn.yaml")?, "version: 3.2.2\n");
        assert_eq!(read("etc/dpu-agent/ca.pem")?.trim(), fs::read_to_string(site.directory().join("ca.pem"))?.trim());
        let settings = agent::Settings::parse(&read("etc/dpu-agent/config.toml")?).map_err(anyhow::Error::msg)?;
        assert_eq!(settings.machine_id, host.primary()?.id);
        ensure!(read("root/var/lib/hbn/etc/supervisor/conf.d/dpu-agent-dhcpd.conf").is_ok());

        // The id stands only if the settings are in effect after the next boot.
        let (id_file, next) = ("root/var/lib/dpu-agent/installation-id", read("root/nvconfig.next")?);
        ensure!(!next.contains("NVME_EMULATION") && next.ends_with("PF_TOTAL_SF=64\n"), "{next}");
        let id = read(id_file)?;
        let (done, said) = in_root(&dpu, "check")?;
        ensure!(!done && said.contains("NUM_OF_VFS is 3, not 14") && read(id_file)? != id, "{said}");
        fs::write(dpu.join("root/nvconfig"), next)?;
        let (done, said) = in_root(&dpu, "check")?;
        ensure!(done && read(id_file)? == id && read("root/var/lib/dpu-agent/nvconfig").is_err(), "{said}");

        // The former agent has been reporting all the time.
        waits_for_agent(site).await?;
        let (token, own) = (read("root/var/lib/dpu-agent/token")?, site.directory().join("dpus/host-1-dpu0"));
        site.agent(host.primary()?)?.kill();
        fs::remove_file(own.with_extension("pem"))?;
        fs::remove_file(own.with_extension("key"))?;
        fs::write(own.with_extension("token"), &token)?;
        fs::write(own.join("agent/installation-id"), read("root/var/lib/dpu-agent/installation-id")?)?;
        site.agent(host.primary()?)?.start()?;
        until("the next step", SECS, async || {
            Ok(site.must("host history host-1 --limit 100")?.contains("PoweringOffHost").then_some(()))
        })
        .await?;
        assert_eq!(status("127.0.0.1", &installing.url()?, &[])?, "404");
        ensure!(!site.tails().contains(&token) && !site.must("events")?.contains(&token), "the token is in a log");
        Ok(())
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs curl and dpkg"]
async fn only_its_bmc_gets_a_dpus_bundle() -> Result<()> {
    on_prepared(site()?, async |site| {
        let installing = Reinstalled::start(site, 18_082).await?;
        let url = installing.url()?;
        let (of_dpu, _) = url.rsplit_once('/').context("a path")?;
        let tokens = |site: &Site| Ok::<_, anyhow::Error>(site.must("events")?.matches("got its bundle").count());
        assert_eq!(tokens(site)?, 1);
        for (from, url, more, expected) in [
            ("127.0.0.2", url.clone(), &[][..], "403"),
            ("127.0.0.1", format!("{of_dpu}/{}.bfb", "0".repeat(32)), &[], "404"),
            ("127.0.0.1", url.clone(), &["--head"], "200"),
            ("127.0.0.2", format!("{}/dpu/files/hbn-image.tar", installing.boot_url), &["--range", "1-2"], "206"),
            ("127.0.0.2", format!("{}/dpu/files/plain.bfb", installing.boot_url), &[], "200"),
            ("127.0.0.2", format!("{}/dpu/files/agent.toml", installing.boot_url), &[], "404"),
        ] {
            assert_eq!(status(from, &url, more)?, expected, "{from} {url} {more:?}");
        }
        assert_eq!(tokens(site)?, 1);

        site.must("host request host-1 dpu_reprovision_restart")?;
        until("the second download", SECS, async || Ok((tokens(site)? == 2).then_some(()))).await?;
        assert_ne!(installing.url()?, url);
        assert_eq!(status("127.0.0.1", &url, &[])?, "404");
        Ok(())
    })
    .await
}
