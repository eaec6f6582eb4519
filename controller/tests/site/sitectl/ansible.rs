//! `sitectl host list --output ansible`, as the real Ansible reads it.

use std::{fs, path::Path, process::Stdio};

use proto::forge;
use serde_json::{Value, json};
use testbed::real::{Part, require};

use super::Desk;
use crate::support::{DPUS, acknowledgement, config_of, dpu, eventually, site_text, start};

/// Ansible would make `42` of it.
const TEMPLATE: &str = "{{6*7}}";

/// Standard output of one of Ansible's programs, which must not warn.
fn ansible(dir: &Path, program: &str, arguments: &[&str]) -> String {
    let mut command = std::process::Command::new(program);
    command.current_dir(dir).env("HOME", dir).env("LC_ALL", "C.UTF-8").stdin(Stdio::null());
    let output = command.args(["--inventory", "inventory.yaml"]).args(arguments).output().unwrap();
    assert!(output.status.success() && output.stderr.is_empty(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

async fn confirm_network(desk: &Desk) {
    let mut forge = desk.controller.forge().await;
    for id in (0..DPUS).map(|place| dpu(1, place)) {
        let request = forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&id).into()) };
        let wanted = forge.get_managed_host_network_config(request).await.unwrap();
        forge.record_dpu_network_status(acknowledgement(&id, wanted.get_ref())).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs ansible-core"]
async fn needs_ansible_the_inventory_has_groups_and_variables_and_no_template() {
    require(&[Part::Ansible]);
    let dir = testbed::test_dir();
    let config = config_of(dir.path(), 2, "");
    fs::write(dir.path().join("site.yaml"), site_text(2).replace("  oob_macs:", "  rack: row-7\n  oob_macs:")).unwrap();
    let daemon = start(dir.path(), config).await;
    let desk = Desk::at(daemon, dir);
    confirm_network(&desk).await;
    desk.json("host label host-1 pool=a-b").await;
    desk.json("host label host-2 pool=a_b spare=no").await;
    desk.json(&format!("vpc create blue --tenant {TEMPLATE} --prefix 192.0.2.0/24")).await;
    desk.json(&format!("instance create --host host-1 --vpc blue --name {TEMPLATE}")).await;
    let path = desk.dir.path();
    let save = async |filter: &str| {
        let output = desk.run(&format!("host list {filter} -o ansible")).await;
        fs::write(path.join("inventory.yaml"), &output.stdout).unwrap();
        output.stdout
    };
    eventually("the instance's address", async || {
        confirm_network(&desk).await;
        save("").await.contains("ansible_host")
    })
    .await;

    let read: Value = serde_json::from_str(&ansible(path, "ansible-inventory", &["--list"])).unwrap();
    for (group, hosts) in [
        ("rack_row_7", json!(["host-1", "host-2"])),
        ("label_pool_a_b", json!(["host-1"])),
        ("label_pool_a_b__3d5f", json!(["host-2"])),
        ("tenant___6_7____7b7b2a7d7d", json!(["host-1"])),
    ] {
        assert_eq!(read[group]["hosts"], hosts, "{group}: {read}");
    }
    let (rented, free) = (&read["_meta"]["hostvars"]["host-1"], &read["_meta"]["hostvars"]["host-2"]);
    assert!(rented["ansible_host"].as_str().unwrap().starts_with("192.0.2."), "{rented}");
    assert_eq!((&free["ansible_host"], &free["rackgate_state"]), (&Value::Null, &json!("Ready")));
    assert_eq!(free["rackgate_labels"], json!({ "pool": "a_b", "spare": "no" }));
    // `debug` runs in Ansible's own process, and connects to no host.
    let message = "msg='is {{ rackgate_tenant }} and {{ rackgate_instance_name }}'";
    let shown = ansible(path, "ansible", &["host-1", "--connection", "local", "-m", "debug", "-a", message]);
    assert!(shown.contains(&format!("is {TEMPLATE} and {TEMPLATE}")), "{shown}");

    save("--tenant nobody").await;
    assert!(!ansible(path, "ansible-inventory", &["--list"]).contains("host-"));
    desk.controller.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_plain_list_of_hosts_is_an_inventory() {
    let desk = Desk::start().await;
    desk.expect(&[
        ("host list -o ansible", 0, "    \"host-2\":\n      rackgate_machine_id: \"fm100h"),
        ("host list -o ansible --watch", 2, "cannot be used with"),
        ("host list -o ansible --group-by rack", 2, "cannot be used with"),
        ("vpc list -o ansible", 2, "ansible is for `host list` only"),
    ])
    .await;
    desk.controller.stop().await;
}
