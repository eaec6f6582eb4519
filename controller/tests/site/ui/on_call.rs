//! The pages for whoever is on call: lists, their order, instances, and what is urgent.

use std::{collections::BTreeSet, fs};

use serde_json::{Value, json};

use super::{HOSTILE, PAGES, PageReader};
use crate::support::{eventually, host};

/// In the tenant's user data, iPXE script and image URL.
const SECRET: &str = "only-for-the-tenant";

const GROUP: &str = "\
stateful_egress: true
rules:
- {direction: ingress, action: permit, protocol: tcp, destination_ports: 443}
- {direction: egress, action: permit, protocol: any}
";

impl PageReader {
    /// Eight hosts. 1 has `web` in the VPC `blue`, 2 has `db` in its peer `red`, 3 is out of service, 4 and 8 have
    /// failed, 5 has a tenant and is quarantined, 6 waits for a work order, and the DPUs of 7 have never reported.
    pub(super) async fn on_call() -> Self {
        let reader = Self::start(8).await;
        for (n, place) in [1, 2, 3, 4, 5, 6, 8].into_iter().flat_map(|n| [(n, 0), (n, 1)]) {
            reader.report(n, place, true).await;
        }
        let file = |name: &str, text: &str| {
            fs::write(reader.desk.dir.path().join(name), text).unwrap();
            reader.desk.dir.path().join(name).display().to_string()
        };
        let (group, script) = (file("group.yaml", GROUP), file("boot.ipxe", &format!("#!ipxe\nchain {SECRET}\n")));
        let user_data = file("user-data", &format!("#cloud-config\npassword: {SECRET}\n"));
        let image = format!("https://me:{SECRET}@images.example/db.raw?signature={SECRET}");
        for line in [
            "vpc create blue --tenant acme --prefix 10.20.0.0/24".to_owned(),
            "vpc create red --tenant acme --prefix 10.21.0.0/24".to_owned(),
            "vpc peer blue red".to_owned(),
            format!("security-group put https --tenant acme --file {group}"),
            "security-group attach https --vpc red".to_owned(),
            format!("instance create --host host-1 --vpc blue --name web --ipxe {script} --user-data {user_data}"),
            format!("instance create --host host-2 --vpc red --name db --image {image} --sha256 {}", "ab".repeat(32)),
            "instance create --host host-5 --vpc blue --name <img/src=x/onerror=alert(1)>".to_owned(),
            "dpu quarantine host-5".to_owned(),
            format!("health insert host-3 --probe Maintenance --classification PreventAllocations --message {HOSTILE}"),
            "host event host-6 credentials.nic_lockdown --argument value=due".to_owned(),
        ] {
            reader.desk.printed(&line).await;
        }
        eventually("the hosts to be counted", async || {
            let urgencies = reader.json("attention").await["hosts_by_urgency"].take();
            urgencies["tenant_waits"] == 1
                && urgencies["planned"] == 1
                && reader.json("work").await["orders"][0].is_object()
        })
        .await;
        reader
    }

    /// One field of all rows of a list, page by page.
    pub(super) async fn column(&self, page: &str, list: &str, field: &str) -> Vec<String> {
        let (mut all, mut from) = (Vec::new(), String::new());
        loop {
            let encoded: String = form_urlencoded::byte_serialize(from.as_bytes()).collect();
            let found = self.json(&format!("{page}&from={encoded}")).await;
            all.extend(found[list].as_array().unwrap().iter().map(|row| row[field].as_str().unwrap().to_owned()));
            found["next"].as_str().unwrap().clone_into(&mut from);
            if from.is_empty() {
                return all;
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_call_pages_list_the_site_and_begin_with_tenants_who_wait() {
    let reader = PageReader::on_call().await;
    for (page, pointer, expected) in [
        ("fleet", "/tenants_waiting", json!(1)),
        ("attention", "/groups/0/urgency", json!("tenant_waits")),
        ("attention", "/groups/0/hosts/0/name", json!("host-5")),
        ("attention", "/groups/0/hosts/0/instance/state", json!("provisioning")),
        ("attention", "/groups/1/trouble", json!("needs_operator")),
        ("attention?urgency=planned", "/groups/0/hosts/0/name", json!("host-3")),
        ("hosts", "/planned", json!(["host-3"])),
        ("hosts?tenant=acme&sort=-name", "/hosts/0/name", json!("host-5")),
        ("hosts?rack=r1", "/hosts", json!([])),
        ("hosts/host-3", "/planned", json!(true)),
        ("hosts/host-4", "/planned", json!(false)),
        ("dpus?status=silent", "/not_reporting", json!(2)),
        ("dpus?sort=report", "/dpus/1/host", json!("host-7")),
        ("dpus?name=HOST-2", "/dpus/0/reporting", json!(true)),
        ("racks", "/racks/0/instances", json!(3)),
        ("racks", "/racks/0/attention/planned", json!(1)),
        ("vpcs", "/vpcs/0/peers", json!(["red"])),
        ("vpcs", "/vpcs/0/instances", json!(2)),
        ("vpcs?group=https", "/vpcs/0/name", json!("red")),
        ("vpcs?show=red", "/group/rules/0/destination_ports", json!("443")),
        ("security-groups", "/groups/0/rules", json!(2)),
        ("instances?group=https", "/instances/0/name", json!("db")),
        ("instances?sort=-name", "/instances/0/name", json!("web")),
        ("instances/host-2", "/interfaces/0/security_group", json!("https")),
        ("instances/web", "/os/source", json!("script")),
        ("instances/db", "/os/image_url", json!("https://***@images.example/db.raw?***")),
        ("work", "/orders/0/host", json!("host-6")),
        ("work?host=host-1", "/orders", json!([])),
    ] {
        let whole = reader.json(page).await;
        assert_eq!(whole.pointer(pointer).unwrap_or(&Value::Null), &expected, "{page} {pointer}: {whole}");
    }
    assert_eq!(reader.column("dpus?status=silent", "dpus", "host").await, ["host-7"; 2]);
    for (page, status, words) in [
        ("hosts?sort=size", 400, "sort: expected one of name, state"),
        ("dpus?status=quiet", 400, "status: expected `silent`"),
        ("attention?urgency=x", 400, "urgency: expected one of tenant_waits"),
        ("instances/nobody", 404, "There is no instance `nobody`."),
        ("vpcs?show=%3Cb%3E", 404, "There is no VPC `&lt;b&gt;`."),
        ("instances/web?port=tcp/0", 200, "port: expected tcp/PORT"),
        ("instances/web?to=%3Cb%3E", 200, "There is no instance `&lt;b&gt;`."),
        ("fleet", 200, "href=\"/dpus?status=silent\""),
    ] {
        let (seen, text) = reader.get(page).await;
        assert!(seen == status && text.contains(words), "{page}: {seen} without {words}: {text}");
    }
    reader.desk.controller.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_call_an_instances_page_judges_as_sitectl_does() {
    let reader = PageReader::on_call().await;
    for (to, port, is_permitted) in [("db", "tcp/443", true), ("db", "tcp/22", false), ("host-5", "icmp", false)] {
        let page = reader.json(&format!("instances/web?to={to}&port={port}")).await;
        let expected = reader.desk.printed(&format!("instance reach web {to} --port {port} -o json")).await;
        let reach = &page["reach"]["destinations"][0]["reach"];
        assert_eq!(reach, &serde_json::from_str::<Value>(&expected).unwrap());
        assert_eq!(reach["permitted"], is_permitted, "{to} {port}");
    }
    let page = reader.json("instances/web").await;
    let names = page["reach"]["destinations"].as_array().unwrap().iter().map(|to| to["name"].as_str().unwrap());
    assert_eq!(Vec::from_iter(names), ["<img/src=x/onerror=alert(1)>", "db", "1.1.1.1"]);
    assert_eq!(page["reach"]["destinations"][2]["reach"]["permitted"], true);
    reader.desk.controller.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_call_every_link_leads_to_a_page_without_secrets_or_markup_of_users() {
    let reader = PageReader::on_call().await;
    let mut open = Vec::from(PAGES.map(str::to_owned));
    let mut known = BTreeSet::from_iter(open.clone());
    while let Some(page) = open.pop() {
        let (status, text) = reader.get(&page).await;
        assert_eq!(status, 200, "{page}: {text}");
        assert!(!text.contains(SECRET) && !text.contains('\u{202e}'), "{page}: {text}");
        assert!(page.contains(".json") || !text.contains("<img"), "{page}: {text}");
        // Pages with filters would lead to all their combinations.
        let links = text.split("href=\"/").skip(1).filter(|_| !page.contains('?'));
        let links = links.map(|rest| rest.split(['"', '#']).next().unwrap().replace("&amp;", "&"));
        // Each map of a top state is laid out anew, which takes long.
        open.extend(links.filter(|link| !link.starts_with("fleet?") && known.insert(link.clone())));
    }
    for kind in ["instances/", "vpcs/red", "security-groups/https", "hosts/host-7", "hosts?rack=r0", "work?host=host-6"]
    {
        assert!(known.iter().any(|page| page.starts_with(kind)), "no link to {kind}");
    }
    reader.desk.controller.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_call_lists_are_paged_in_natural_order() {
    let reader = PageReader::start(410).await;
    let mut names: Vec<_> = (1..=410).map(|n| format!("host-{n}")).collect();
    for sort in ["name", "rack", "tenant"] {
        assert_eq!(reader.column(&format!("hosts?sort={sort}"), "hosts", "name").await, names, "{sort}");
    }
    let of_dpus: Vec<_> = names.iter().flat_map(|name| [name.clone(), name.clone()]).collect();
    assert_eq!(reader.column("dpus?sort=name", "dpus", "host").await, of_dpus);
    names.reverse();
    assert_eq!(reader.column("hosts?sort=-rack", "hosts", "name").await, names);
    let racks: Vec<_> = (0..=10).map(|n| format!("r{n}")).collect();
    assert_eq!(reader.column("racks?sort=name", "racks", "name").await, racks);
    reader.desk.controller.stop().await;
}

/// Adds a failed host, whose BMC the rules leave alone.
async fn add_host_with_bmc(reader: &PageReader, number: usize) -> testbed::VendorBmc {
    let bmc = testbed::VendorBmc::start("dell").await.unwrap();
    bmc.set_login("root", "bmc-password");
    let path = reader.desk.dir.path().join("host.yaml");
    let id = host(number);
    let url = bmc.url();
    let spec = format!(
        "hosts:\n- name: host-{number}\n  machine_id: {id}\n  initial_state: Failed\n  \
         bmc: {{url: '{url}', username: root, password: bmc-password}}\n"
    );
    fs::write(&path, spec).unwrap();
    reader.desk.printed(&format!("host add --file {}", path.display())).await;
    bmc
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_call_the_list_reads_no_bmc_until_that_is_turned_on() {
    let reader = PageReader::start(1).await;
    let _only_listed = add_host_with_bmc(&reader, 8).await;
    let _opened = add_host_with_bmc(&reader, 9).await;
    reader.says("hosts", "host-8").await;
    // A read that the list had started would be ahead of this one.
    eventually("the BMC to be read", async || reader.json("hosts/host-9").await["machine"]["power"] == "on").await;
    let hosts = reader.json("hosts").await["hosts"].take();
    assert_eq!([&hosts[1]["power"], &hosts[2]["power"]], ["", "on"]);
    reader.desk.controller.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_call_a_hosts_page_reads_power_model_and_firmware_from_its_bmc() {
    let reader = PageReader::start_with(1, |config| config.sensors.power_in_host_list = true).await;
    let bmc = add_host_with_bmc(&reader, 9).await;
    let url = bmc.url();
    eventually("the list to show the power", async || reader.get("hosts").await.1.contains("good\">on<")).await;
    assert_eq!(reader.json("hosts").await["hosts"][1]["power"], "on");
    eventually("the BMC to be read", async || reader.json("hosts/host-9").await["machine"]["bmc_firmware"] != "").await;
    let machine = reader.json("hosts/host-9").await["machine"].take();
    assert!(machine["power"] == "on" && machine["model"] != "", "{machine}");
    let (_, page) = reader.get("hosts/host-9").await;
    assert!(page.contains(&format!("<a href=\"{url}\"")) && !page.contains("bmc-password"), "{page}");
    reader.desk.controller.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_page_of_a_leaking_host_suggests_to_turn_it_off_and_not_to_return_it() {
    let reader = PageReader::start(1).await;
    reader.report_all(1).await;
    reader.desk.succeed("host cordon host-1 --silence --reason drip").await;
    reader.says("hosts/host-1", "host uncordon host-1").await;

    reader.desk.succeed("health create host-1 --probe Leak --classification Leak --message wet").await;
    let (_, page) = reader.get("hosts/host-1").await;
    assert!(page.contains("host power host-1 off") && !page.contains("host uncordon"), "{page}");
    assert!(page.contains("notice verdict bad"), "{page}");
    reader.desk.controller.stop().await;
}
