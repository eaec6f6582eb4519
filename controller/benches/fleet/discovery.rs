//! How long discovery takes for a /22 with 100 hosts and their DPUs, while all other addresses never answer.

use std::{
    net::{SocketAddr, TcpListener},
    sync::Arc,
    time::Instant,
};

use anyhow::{Result, ensure};
use app::{
    explore::Explorer,
    ops::{Caller, Role},
};
use controller::{Redfish, RedfishSettings, RuleSettings, Site, store::Store};
use ipnet::IpNet;
use proto::site::{BmcSpec, DiscoverHostsRequest, HostSpec};
use testbed::{BMC_PASSWORD, BMC_USER, DpuCard, VendorBmc};

const PREFIX: &str = "127.77.0.0/22";
const PORT: u16 = 18_443;
const HOSTS: u16 = 100;

pub(crate) async fn measure(latency: f64) -> Result<()> {
    let (mut rows, mut silent) = (Vec::new(), Vec::new());
    for (place, address) in (0_u16..).zip(PREFIX.parse::<IpNet>()?.hosts()) {
        let (address, number) = (SocketAddr::new(address, PORT), place / 10);
        let card = DpuCard::numbered(number);
        let bmc = match place % 10 {
            0 if number < HOSTS => {
                let vendor = VendorBmc::VENDORS[usize::from(number) % VendorBmc::VENDORS.len()];
                let (bmc, serial) =
                    (VendorBmc::start_on(vendor, &card.base_mac, address).await?, format!("SN{number}"));
                bmc.describe_host(&serial, &format!("02:00:5e:00:01:{number:02x}"), &[card]);
                let login = BmcSpec { username: BMC_USER.into(), password: BMC_PASSWORD.into(), ..BmcSpec::default() };
                rows.push(HostSpec { serial, bmc: Some(login), ..HostSpec::default() });
                bmc
            }
            5 if number < HOSTS => {
                let bmc = VendorBmc::start_on("bluefield", &card.base_mac, address).await?;
                bmc.describe_dpu(&card);
                bmc
            }
            _ => {
                silent.push(TcpListener::bind(address)?);
                continue;
            }
        };
        bmc.set_faults(|faults| faults.slow_secs = latency);
    }

    let (dir, pack) = (tempfile::tempdir()?, testbed::workspace().join("rules/managed_host"));
    let store = Store::open(&format!("sqlite:{}", dir.path().join("site.db").display())).await?;
    let settings = RuleSettings {
        switches: rules::Site::default(),
        options: rules::LoadOptions::default(),
        dir: None,
        changed_share: 0.2,
        replace: false,
    };
    let rules = rules::load_pack(&pack).map_err(|error| anyhow::anyhow!("{error:?}"))?;
    let (site, operator) = (Site::resume(store, None, settings, Arc::new(rules)), Caller::new(Role::Operator, None));
    site.operations().add_hosts(&operator, &rows).await?;
    let explorer = Explorer::new(&site, Redfish::new(&RedfishSettings::default())?);
    let request = DiscoverHostsRequest { targets: vec![PREFIX.to_owned()], port: PORT.into(), http: true };
    let began = Instant::now();
    let report = explorer.discover(&operator, &request, &|_: &str, _: usize, _: usize| {}).await?;
    let (seconds, added) = (began.elapsed().as_secs_f64(), report.added.len());
    println!("{} addresses, {} of them silent: {added} hosts added in {seconds:.1} s", report.addresses, silent.len());
    ensure!(added == rows.len() && seconds < 120.0, "not all in time; left over: {:?}", report.left_over.first());
    Ok(())
}
