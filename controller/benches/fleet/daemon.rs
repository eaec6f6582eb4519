//! The controller as a process of its own, so that its CPU time and memory can be read from outside.

use std::{
    collections::HashMap,
    fs,
    io::{Read as _, Write as _},
    net::{SocketAddr, TcpStream},
    path::{Path, PathBuf},
    process::Command,
    time::{Duration, Instant},
};

use anyhow::{Context, Result, bail};
use testbed::Process;
use tonic::transport::{Certificate, ClientTlsConfig, Endpoint, Identity};

/// The shipped rules.
pub(crate) const PACK: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../rules/managed_host");
/// Longest time for a start, which reads the site file of a large site.
const START: Duration = Duration::from_secs(3600);
/// Linux counts CPU time in hundredths of a second, whatever its own clock is.
const TICKS: f64 = 100.0;

pub(crate) struct Daemon {
    process: Process,
    dir: PathBuf,
    /// Where it says that it serves.
    address_file: PathBuf,
    /// Address of its metrics.
    metrics: SocketAddr,
    /// Address of its boot service, which it has if its directory has boot files.
    boot: SocketAddr,
    /// Address of its web UI.
    ui: SocketAddr,
}

/// What the controller has used since its start, or between two moments.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Usage {
    at: Instant,
    pub(crate) seconds: f64,
    /// Seconds on all cores.
    pub(crate) cpu: f64,
    pub(crate) statements: f64,
    pub(crate) rows: f64,
    pub(crate) decisions: f64,
    pub(crate) unchanged: f64,
    /// Bytes for the disk.
    pub(crate) written: f64,
}

impl Usage {
    pub(crate) fn since(&self, before: &Self) -> Self {
        Self {
            at: self.at,
            seconds: (self.at - before.at).as_secs_f64(),
            cpu: self.cpu - before.cpu,
            statements: self.statements - before.statements,
            rows: self.rows - before.rows,
            decisions: self.decisions - before.decisions,
            unchanged: self.unchanged - before.unchanged,
            written: self.written - before.written,
        }
    }

    pub(crate) fn evaluations(&self) -> f64 {
        self.decisions + self.unchanged
    }
}

/// Makes certificates, which controllers in that directory then ask for. All clients use an operator's.
pub(crate) fn make_certificates(dir: &Path) -> Result<()> {
    for words in ["init bench", "issue controller 127.0.0.1", "issue operator client"] {
        let done =
            Command::new(env!("CARGO_BIN_EXE_sitectl")).current_dir(dir).arg("pki").args(words.split(' ')).output()?;
        anyhow::ensure!(done.status.success(), "sitectl pki {words}: {}", String::from_utf8_lossy(&done.stderr));
    }
    Ok(())
}

impl Daemon {
    /// A controller with its files in `dir`, where the site file is already. It runs its built-in rules.
    pub(crate) fn new(program: &Path, dir: &Path, name: &str, database: &str) -> Result<Self> {
        // The controller says only where it serves agents, so its metrics get a port that is free now.
        let (metrics, ui) = (testbed::reserved_address()?, testbed::reserved_address()?);
        let standby = database.starts_with("postgres");
        let mut config = format!(
            "listen = '127.0.0.1:0'\nmetrics_listen = '{metrics}'\ndatabase = '{database}'\nstandby = {standby}\n\
             ui_listen = '{ui}'\nsite_file = 'site.yaml'\naddress_file = '{name}.address'\n\
             [site]\nattestation = false\n\
             bom_validation = false\ndpf = false\ninfiniband = false\nnvlink = false\nspdm = false\nsupernics = false\n\
             hardware_health = 'disabled'\nmachine_validation = false\n[rollout]\nsoak_secs = 0\n"
        );
        if dir.join("pki").exists() {
            config += "[tls]\ncert = 'pki/controller.pem'\nkey = 'pki/controller.key'\nclient_ca = 'pki/clients.pem'\n";
        }
        let boot = testbed::reserved_address()?;
        if dir.join("boot").exists() {
            config += &format!(
                "[boot]\nlisten = '{boot}'\nurl = 'http://{boot}'\ndirectory = 'boot'\nexternal_dpu_install = true\n"
            );
        }
        let file = |ending| dir.join(name).with_extension(ending);
        fs::write(file("toml"), config)?;
        let mut command = Command::new(program);
        command.arg("--config").arg(file("toml"));
        let process = Process::new("site-controller", command, file("log"));
        Ok(Self { process, dir: dir.to_owned(), address_file: file("address"), metrics, boot, ui })
    }

    pub(crate) fn ui_address(&self) -> SocketAddr {
        self.ui
    }

    pub(crate) fn boot_address(&self) -> SocketAddr {
        self.boot
    }

    /// From its next start on, it keeps one address, which is returned, and has these further sections.
    pub(crate) fn fix_address(&self, sections: &str) -> Result<SocketAddr> {
        let (address, file) = (testbed::reserved_address()?, self.address_file.with_extension("toml"));
        let config = fs::read_to_string(&file)?.replacen("127.0.0.1:0", &address.to_string(), 1);
        fs::write(file, config + sections)?;
        Ok(address)
    }

    pub(crate) fn kill(&mut self) {
        self.process.kill();
    }

    pub(crate) async fn start(&mut self, new_site: bool) -> Result<()> {
        self.launch(new_site)?;
        self.serves().await
    }

    fn launch(&mut self, new_site: bool) -> Result<()> {
        let _ = fs::remove_file(&self.address_file);
        if new_site {
            self.process.add_once("--new-site");
        }
        self.process.start()
    }

    /// Starts as a standby, kills the active controller, and returns the seconds until this one serves.
    pub(crate) async fn replace(&mut self, active: &mut Self) -> Result<f64> {
        self.launch(false)?;
        let waits = async || Ok(self.process.log().contains("this standby has the site in memory").then_some(()));
        testbed::until("the standby", 600.0, waits).await?;
        let began = Instant::now();
        active.process.kill();
        self.serves().await?;
        Ok(began.elapsed().as_secs_f64())
    }

    async fn serves(&mut self) -> Result<()> {
        let began = Instant::now();
        while !self.address_file.exists() {
            if !self.process.is_running() || began.elapsed() > START {
                bail!("the controller does not start:\n{}", self.process.tail(20));
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        Ok(())
    }

    pub(crate) async fn stop(&mut self) -> Result<()> {
        if self.process.stop().await { Ok(()) } else { bail!("the controller failed:\n{}", self.process.tail(20)) }
    }

    pub(crate) fn endpoint(&self) -> Result<Endpoint> {
        let (address, pki) = (fs::read_to_string(&self.address_file)?, self.dir.join("pki"));
        // As the agent does.
        let to = |scheme| {
            Endpoint::from_shared(format!("{scheme}://{}", address.trim())).map(|it| it.http2_header_table_size(0))
        };
        if !pki.exists() {
            return Ok(to("http")?);
        }
        let read = |name| fs::read(pki.join(name));
        let tls = ClientTlsConfig::new()
            .ca_certificate(Certificate::from_pem(read("ca.pem")?))
            .identity(Identity::from_pem(read("client.pem")?, read("client.key")?));
        Ok(to("https")?.tls_config(tls)?)
    }

    /// Waits until no host is left to be evaluated.
    pub(crate) async fn quiet(&self) -> Result<()> {
        self.until_none(&["reconcile_queued", "reconcile_running"]).await
    }

    /// Waits until all these gauges are 0.
    pub(crate) async fn until_none(&self, gauges: &[&str]) -> Result<()> {
        self.until_none_every(gauges, Duration::from_millis(20)).await
    }

    /// Does the same with this pause between two scrapes. These do not hold up the caller's thread.
    pub(crate) async fn until_none_every(&self, gauges: &[&str], pause: Duration) -> Result<()> {
        let address = self.metrics;
        loop {
            let metrics = tokio::task::spawn_blocking(move || scrape(address)).await??;
            if gauges.iter().map(|name| value(&metrics, name)).sum::<Result<f64>>()? == 0.0 {
                return Ok(());
            }
            tokio::time::sleep(pause).await;
        }
    }

    /// Waits for the one evaluation of each host that follows a start, which is no cost of the calls beside it.
    pub(crate) async fn settled(&self, hosts: usize) -> Result<()> {
        while self.usage()?.evaluations() < hosts as f64 {
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
        self.quiet().await
    }

    /// Waits until so many DPUs count as up.
    pub(crate) async fn until_up(&self, dpus: usize) -> Result<()> {
        while value(&self.metrics()?, "dpus_up")? < dpus as f64 {
            tokio::time::sleep(Duration::from_secs(2)).await;
        }
        Ok(())
    }

    pub(crate) fn usage(&self) -> Result<Usage> {
        let metrics = self.metrics()?;
        Ok(Usage {
            at: Instant::now(),
            seconds: 0.0,
            cpu: cpu_seconds(self.process.id().context("the controller does not run")?)?,
            statements: value(&metrics, "database_statements_total")?,
            rows: value(&metrics, "database_rows_total")?,
            decisions: value(&metrics, "reconcile_decisions_total")?,
            unchanged: value(&metrics, "reconcile_unchanged_total")?,
            written: field(&self.proc_file("io")?, "write_bytes:")?,
        })
    }

    pub(crate) fn resident_kib(&self) -> Result<u64> {
        Ok(field(&self.proc_file("status")?, "VmRSS:")? as u64)
    }

    pub(crate) fn peak_resident_kib(&self) -> Result<f64> {
        field(&self.proc_file("status")?, "VmHWM:")
    }

    pub(crate) fn metrics(&self) -> Result<Metrics> {
        scrape(self.metrics)
    }

    /// A page of the web UI. With certificates, it would need a login.
    pub(crate) fn page(&self, path: &str) -> Result<String> {
        http_get(self.ui, path)
    }

    fn proc_file(&self, name: &str) -> Result<String> {
        let process = self.process.id().context("the controller does not run")?;
        Ok(fs::read_to_string(format!("/proc/{process}/{name}"))?)
    }
}

/// Returns the CPU time that a process has used.
pub(crate) fn cpu_seconds(process: u32) -> Result<f64> {
    let stat = fs::read_to_string(format!("/proc/{process}/stat"))?;
    // After the name in parentheses: state, and then 10 fields up to utime and stime.
    let fields: Vec<&str> = stat.rsplit(')').next().unwrap_or_default().split_whitespace().collect();
    let ticks = fields.iter().skip(11).take(2).map(|field| field.parse::<f64>()).sum::<Result<f64, _>>()?;
    Ok(ticks / TICKS)
}

fn scrape(address: SocketAddr) -> Result<Metrics> {
    let text = http_get(address, "/metrics")?;
    let values = text.lines().filter_map(|line| line.rsplit_once(' '));
    let own = |name: &str| name.strip_prefix("site_controller_").map(str::to_owned);
    Ok(values.filter_map(|(name, value)| Some((own(name)?, value.parse().ok()?))).collect())
}

/// The whole response, with its head.
fn http_get(address: SocketAddr, path: &str) -> Result<String> {
    let (mut stream, mut text) = (TcpStream::connect(address)?, String::new());
    stream.write_all(format!("GET {path} HTTP/1.0\r\nHost: localhost\r\n\r\n").as_bytes())?;
    stream.read_to_string(&mut text)?;
    let status = text.lines().next().unwrap_or_default();
    anyhow::ensure!(status.contains(" 200 "), "{path}: {status}");
    Ok(text)
}

fn field(text: &str, name: &str) -> Result<f64> {
    let line = text.lines().find_map(|line| line.strip_prefix(name)).with_context(|| format!("no {name}"))?;
    Ok(line.split_whitespace().next().unwrap_or_default().parse()?)
}

pub(crate) type Metrics = HashMap<String, f64>;

fn value(metrics: &Metrics, name: &str) -> Result<f64> {
    metrics.get(name).copied().with_context(|| format!("there is no metric {name}"))
}
