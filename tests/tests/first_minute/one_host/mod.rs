//! Runs the commands of `docs/one-host.md` to the page's end, with a simulated BMC and host.

mod host;
mod network;
mod reader;

use std::{fs, path::Path};

use anyhow::{Result, bail};
use host_agent::simulated::FakeMachine;
use testbed::{BMC_PASSWORD, VendorBmc, reserved_address, workspace};
use tokio::net::UnixListener;

use self::{
    host::{Host, NAME},
    network::{BMC_ADDRESS, HOST_MAC, serve_kea},
    reader::Reader,
};

const SERIAL: &str = "7XK2Q41";
const BMC_MAC: &str = "02:00:5e:00:01:41";

/// Returns the lines of the page's shell blocks.
fn commands() -> Result<Vec<String>> {
    let page = fs::read_to_string(workspace().join("docs/one-host.md"))?.replace("\\\n", "");
    let blocks = page.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next());
    Ok(blocks.flat_map(str::lines).map(str::trim).filter(|line| !line.is_empty()).map(str::to_owned).collect())
}

fn lockdown(bmc: &VendorBmc) -> serde_json::Value {
    const ATTRIBUTES: &str = "/redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/DellAttributes/iDRAC.Embedded.1";
    bmc.property(ATTRIBUTES, "/Attributes/Lockdown.1.SystemLockdown").unwrap_or_default()
}

async fn follow_page(folder: &Path, host: &Host) -> Result<()> {
    let mut reader = Reader::new(folder, host)?;
    let mut was_locked_in_use = false;
    for line in commands()? {
        println!("$ {line}");
        if let Err(error) = reader.follow(&line).await {
            let explained = reader.run(&["sitectl", "host", "explain", NAME]).await.unwrap_or_default();
            bail!("`{line}`: {error:#}\n{explained}\n{}", reader.controller.tail(30));
        }
        if line.starts_with("ssh ") {
            was_locked_in_use = lockdown(&host.bmc) == "Enabled" && !host.bmc.uefi_password().is_empty();
        }
    }
    assert!(was_locked_in_use);
    assert_eq!(lockdown(&host.bmc), "Disabled");
    assert!(host.bmc.uefi_password().is_empty());
    assert!(!host.machine.has_image());
    Ok(())
}

#[tokio::test]
#[ignore = "needs curl"]
async fn needs_curl_the_trial_on_one_host_ends_with_the_host_wiped_and_unlocked() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let folder = folder.path();
    let bmc = VendorBmc::start_on("dell", HOST_MAC, (BMC_ADDRESS, 0).into()).await?;
    bmc.set_login("root", BMC_PASSWORD);
    bmc.describe_host(SERIAL, BMC_MAC, &[]);
    bmc.describe_port(HOST_MAC, true);
    fs::write(folder.join("bmc-password"), BMC_PASSWORD)?;
    fs::write(folder.join("kea.log"), "")?;
    let kea = UnixListener::bind(folder.join("kea.socket"))?;
    let machine = FakeMachine::new(folder.join("machine"), SERIAL, SERIAL, HOST_MAC);
    let host =
        Host { bmc, machine, boot_service: reserved_address()?, api: reserved_address()?, pki: folder.join("pki") };
    tokio::select! {
        followed = Box::pin(follow_page(folder, &host)) => followed,
        () = Box::pin(host.run()) => bail!("the host has stopped"),
        ended = serve_kea(kea) => bail!("Kea has stopped: {ended:?}"),
    }
}
