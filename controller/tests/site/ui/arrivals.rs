//! The pages follow a rack from its delivery sheet on.

use std::fs;

use serde_json::json;

use super::PageReader;
use crate::support::{eventually, host};

const PASSWORD: &str = "from-the-sheet";

impl PageReader {
    /// Lists the hosts `new-1` and so on for the rack `r9`. None is found, because their BMCs have no addresses.
    pub(super) async fn expect_hosts(&self, hosts: usize) {
        let mut sheet = "Name,Serial,Rack,BMC user,BMC password\n".to_owned();
        for n in 1..=hosts {
            sheet += &format!("new-{n},7XK2Q{n},r9,root,{PASSWORD}\n");
        }
        let path = self.desk.dir.path().join("delivery.csv");
        fs::write(&path, sheet).unwrap();
        self.desk.printed(&format!("host create --file {}", path.display())).await;
        for page in ["fleet", "hosts"] {
            eventually("the expected hosts to be counted", async || self.json(page).await["expected_hosts"] == hosts)
                .await;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rack_can_be_followed_from_its_expected_hosts() {
    let reader = PageReader::start(4).await;
    reader.report_all(4).await;
    reader.expect_hosts(101).await;
    for page in ["fleet", "hosts", "hosts?rack=r9", "attention", "racks"] {
        reader.says(page, "The site still expects 101 hosts.").await;
    }
    assert_eq!(reader.json("hosts?rack=r0").await["expected_hosts"], 0);
    reader.says("arrivals?rack=r9", "its BMC has no known address").await;
    reader.says("hosts/new-7", "new-7 is expected, but not a host yet: ").await;
    assert!(!reader.json("arrivals").await.to_string().contains(PASSWORD));
    let names = Vec::from_iter((1..=101).map(|n| format!("new-{n}")));
    assert_eq!(reader.column("arrivals?rack=r9", "expected", "name").await, names);

    let path = reader.desk.dir.path().join("host.yaml");
    let bmc = testbed::VendorBmc::start("generic").await.unwrap();
    fs::write(
        &path,
        format!("hosts: [{{name: found, machine_id: {}, rack: r9, bmc: {{url: '{}'}}}}]", host(9), bmc.url()),
    )
    .unwrap();
    reader.desk.printed(&format!("host create --file {}", path.display())).await;
    let old_rack = json!({"name": "r0", "expected": 0, "in_setup": 0, "need_attention": 1, "ready": 3});
    eventually("the hosts to be counted", async || {
        let page = reader.json("arrivals").await;
        page["racks"][0] == old_rack && page["hosts"].as_array().unwrap().len() == 2
    })
    .await;
    let new_rack = reader.json("arrivals?rack=r9").await;
    assert_eq!(new_rack["hosts"][0]["name"], "found");
    assert_eq!(new_rack["racks"][0]["expected"], 101);
    reader.says("arrivals?rack=r9", "0 of 102").await;
    reader.desk.controller.stop().await;
}
