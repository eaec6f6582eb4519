//! Hardware health: recorded machines, and what BMCs do wrong.

use std::{
    collections::BTreeMap,
    process::Command,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use axum::{
    Json, Router,
    extract::State,
    http::{Method, StatusCode, Uri},
    response::{IntoResponse as _, Response},
};
use bmc::{
    Access, VendorTables,
    health::{EverRead, Pace, PartKind, Reading, Sensors as _, faults},
};
use serde_json::{Value, json};

use super::{client, vendor};

type Resources = BTreeMap<String, Value>;

fn pace() -> Pace {
    Pace::new(Duration::from_secs(120), || false)
}

fn found(reading: &Reading) -> Vec<String> {
    faults(&reading.parts).iter().map(|fault| format!("{} {}", fault.class.name(), fault.part)).collect()
}

/// Serves resources as they are, and a number as that status. It ignores `$expand`, and has no sessions.
async fn serve(resources: Resources) -> Access {
    async fn answer(State(all): State<Arc<Resources>>, method: Method, uri: Uri) -> Response {
        let path = uri.path().trim_end_matches('/');
        let page = uri.query().filter(|query| !query.contains("expand")).map(|query| format!("{path}?{query}"));
        match all.get(page.as_deref().unwrap_or(path)).filter(|_| method == Method::GET) {
            Some(Value::Number(_)) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
            Some(body) => Json(body).into_response(),
            None => StatusCode::NOT_FOUND.into_response(),
        }
    }
    let resources = resources.into_iter().map(|(path, body)| (path.trim_end_matches('/').to_owned(), body)).collect();
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(axum::serve(listener, Router::new().fallback(answer).with_state(Arc::new(resources))).into_future());
    Access { url, username: "root".into(), password: "not checked".into(), ..Access::default() }
}

#[tokio::test]
#[ignore = "needs the reference fixtures"]
async fn needs_fixtures_recorded_machines_have_their_faults_and_no_others() {
    for (name, expected, sensors) in [
        ("dell", &[][..], 33),
        ("lenovo", &[], 236),
        ("nvidia_gh200", &[], 247),
        ("nvidia_gbswitch", &[], 5),
        ("hpe", &["critical drive DA00001C"], 40),
        ("dell_multi_dpu", &["intrusion event SEC0033"], 38),
        ("nvidia_gb200", &["critical chassis HGX_CPU_0", "critical chassis HGX_CPU_1", "broken leak_detector"], 236),
    ] {
        let file = testbed::reference_fixtures().join(format!("redfish_health/{name}.json.gz"));
        let json = Command::new("gzip").arg("-dc").arg(file).output().unwrap().stdout;
        let (access, redfish) = (serve(serde_json::from_slice(&json).unwrap()).await, client());
        let reading = redfish.full(&access, &pace()).await.unwrap();
        let found = found(&reading);
        let fits = found.len() == expected.len() && found.iter().zip(expected).all(|(is, start)| is.starts_with(start));
        assert!(fits && reading.unread.is_empty(), "{name}: {found:?} {:?}", reading.unread);
        let listed = reading.parts.iter().filter(|part| part.kind == PartKind::Sensor).count();
        assert!(listed >= sensors, "{name}: {listed} sensors");
        let log = redfish.log(&access, &pace()).await.unwrap();
        assert!(log.unread.is_empty() && (name != "dell" || log.entries[0].id == "1024"), "{name}: {log:?}");
    }
}

fn link(path: &str) -> Value {
    json!({ "@odata.id": format!("/redfish/v1{path}") })
}

/// A machine with these power supplies.
fn machine(supplies: &[(&str, Value)]) -> Resources {
    let members: Vec<_> = supplies.iter().map(|(id, _)| link(&format!("/Chassis/1/Supplies/{id}"))).collect();
    let fixed = [
        ("", json!({ "Systems": link("/Systems"), "Chassis": link("/Chassis"), "Managers": link("/Managers") })),
        ("/Managers", json!({ "Members": [] })),
        ("/Systems", json!({ "Members": [link("/Systems/1")] })),
        ("/Systems/1", json!({ "PowerState": "On" })),
        ("/Chassis", json!({ "Members": [link("/Chassis/1")] })),
        ("/Chassis/1", json!({ "PowerSubsystem": link("/Chassis/1/Power") })),
        ("/Chassis/1/Power", json!({ "PowerSupplies": link("/Chassis/1/Supplies") })),
        ("/Chassis/1/Supplies", json!({ "Members": members })),
    ];
    let own = supplies.iter().map(|(id, body)| (format!("/redfish/v1/Chassis/1/Supplies/{id}"), body.clone()));
    fixed.into_iter().map(|(path, body)| (format!("/redfish/v1{path}"), body)).chain(own).collect()
}

#[tokio::test]
async fn parts_are_told_apart_by_their_paths_and_one_that_cannot_be_read_hides_no_other() {
    let supply = |health: Value, state: &str| json!({ "Name": "PSU", "Status": { "Health": health, "State": state } });
    let without_input = || supply(json!("Critical"), "UnavailableOffline");
    let access = serve(machine(&[
        ("well", supply(json!("OK"), "Enabled")),
        ("without-input", without_input()),
        ("without-input", without_input()),
        ("empty", supply(json!("Critical"), "Absent")),
        ("untold", supply(Value::Null, "Enabled")),
        ("mistyped", json!({ "Status": "Critical", "PowerInputWatts": "many" })),
        ("failing", json!(500)),
    ]))
    .await;
    let reading = client().full(&access, &pace()).await.unwrap();
    let paths: Vec<_> = faults(&reading.parts).into_iter().map(|fault| fault.path).collect();
    assert_eq!(paths, ["/redfish/v1/Chassis/1/Supplies/without-input"]);
    assert_eq!(reading.parts.iter().filter(|part| part.kind == PartKind::PowerSupply).count(), 5);
    assert!(matches!(reading.unread.as_slice(), [why] if why.contains("500")), "{:?}", reading.unread);
}

#[tokio::test]
async fn a_pass_only_reads_and_waits_for_other_work() {
    let ((bmc, access), redfish) = (vendor("dell").await, client());
    bmc.describe_parts();
    bmc.set_leak(true);
    let first = redfish.quick(&access, None, &pace()).await.unwrap();
    assert_eq!(found(&first), ["leak leak_detector ColdPlate"]);

    let (is_busy, before) = (Arc::new(AtomicBool::new(true)), bmc.requests());
    let flag = Arc::clone(&is_busy);
    let pace = Pace::new(Duration::from_secs(120), move || flag.load(Ordering::SeqCst));
    let (second, ()) = tokio::join!(redfish.quick(&access, first.layout.clone(), &pace), async {
        tokio::time::sleep(Duration::from_millis(100)).await;
        assert_eq!(bmc.requests(), before);
        is_busy.store(false, Ordering::SeqCst);
    });
    assert_eq!(second.unwrap().parts, first.parts);
    assert!(bmc.requests() - before <= 8, "{}", bmc.requests() - before);
    assert_eq!(bmc.changes(), [""; 0]);
}

/// Returns a machine that is well, with parts that its BMC shows in several places.
fn machine_with_parts() -> Resources {
    let well = json!({ "Health": "OK", "State": "Enabled" });
    let list = |path: &str| json!([link(path)]);
    let system = json!({ "Storage": list("/S"), "Processors": list("/GPU0"), "Memory": list("/DRAM0") });
    let chassis = json!({
        "NetworkAdapters": list("/NIC1"), "Sensors": list("/Fan1"), "Thermal": link("/Thermal"), "Drives": list("/C/Bay1"),
    });
    let storage = json!({
        "Controllers": list("/S/Controllers/0"), "StorageControllers": [{ "Status": well }], "Drives": list("/S/Bay1"),
    });
    let mut resources = machine(&[]);
    for (path, mut body) in [
        ("/Systems/1", system),
        ("/Chassis/1", chassis),
        ("/S", storage),
        ("/S/Controllers/0", json!({})),
        ("/NIC1", json!({})),
        ("/GPU0", json!({ "ProcessorType": "GPU", "MemorySummary": { "ECCModeEnabled": true } })),
        ("/DRAM0", json!({ "Oem": { "Nvidia": { "RowRemappingFailed": false } } })),
        ("/Fan1", json!({ "Reading": 1 })),
        ("/Thermal", json!({ "Fans": [{ "Name": "Fan 1", "Reading": 1, "Status": well }] })),
    ] {
        body["Status"] = well.clone();
        resources.insert(format!("/redfish/v1{path}"), body);
    }
    resources.insert("/redfish/v1/S/Bay1".into(), json!({ "Status": { "State": "Absent" } }));
    resources.insert("/redfish/v1/C/Bay1".into(), json!({ "FailurePredicted": true, "CapacityBytes": 0 }));
    resources
}

#[tokio::test]
async fn drives_without_a_real_serial_are_not_taken_for_one() {
    let mut resources = machine_with_parts();
    for (path, health) in [("/S/Bay1", "OK"), ("/C/Bay1", "Critical")] {
        let drive = json!({ "Id": health, "SerialNumber": "Not Available", "Status": { "Health": health } });
        resources.insert(format!("/redfish/v1{path}"), drive);
    }
    let reading = read_with(resources, "/Fan1", "/Reading", json!(1)).await;
    assert_eq!(reading.faults().iter().map(|fault| fault.part.as_str()).collect::<Vec<_>>(), ["drive Critical"]);
}

#[tokio::test]
async fn the_serials_of_gpus_and_of_adapters_that_can_have_infiniband_are_read() {
    for (model, adapters) in [
        ("ConnectX-8 800GE 2P NIC", vec![Some("MT1".to_owned())]),
        ("BlueField-3 DPU", vec![]),
        ("ConnectX-6 Dx Dual Port 100 GbE", vec![]),
        ("MT2894 Family [ConnectX-6 Lx]", vec![]),
    ] {
        let mut resources = machine_with_parts();
        resources.insert(
            "/redfish/v1/NIC1".into(),
            json!({ "Manufacturer": "Nvidia", "Model": model, "SerialNumber": "mt1 " }),
        );
        resources.get_mut("/redfish/v1/GPU0").unwrap()["SerialNumber"] = "1654".into();
        let reading = read_with(resources, "/Fan1", "/Reading", json!(1)).await;
        assert_eq!(
            (Vec::from_iter(reading.gpu_serials()), reading.adapter_serials()),
            (vec![("GPU0", "1654")], adapters)
        );
    }
}

async fn read_with(mut resources: Resources, path: &str, pointer: &str, value: Value) -> Reading {
    *resources.get_mut(&format!("/redfish/v1{path}")).unwrap().pointer_mut(pointer).unwrap() = value;
    client().full(&serve(resources).await, &pace()).await.unwrap()
}

#[tokio::test]
async fn each_listing_of_a_part_can_begin_its_fault_and_a_good_reading_ends_it() {
    let well = client().full(&serve(machine_with_parts()).await, &pace()).await.unwrap();
    assert_eq!(found(&well), [""; 0]);
    for (path, pointer, value, expected) in [
        ("/NIC1", "/Status/Health", json!("Critical"), "critical network_adapter NIC1"),
        ("/NIC1", "/Status", json!({ "HealthRollup": "Critical" }), "critical network_adapter NIC1"),
        ("/S/Controllers/0", "/Status/Health", json!("Critical"), "critical storage_controller S/0"),
        ("/S", "/StorageControllers/0/Status/Health", json!("Critical"), "critical storage_controller S/0"),
        ("/Thermal", "/Fans/0/Status/Health", json!("Critical"), "critical sensor Fan1"),
        ("/GPU0", "/MemorySummary/ECCModeEnabled", json!(false), "warning ecc_mode GPU0"),
        ("/DRAM0", "/Oem/Nvidia/RowRemappingFailed", json!(true), "critical row_remapping DRAM0"),
    ] {
        let reading = read_with(machine_with_parts(), path, pointer, value).await;
        assert_eq!(found(&reading), [expected]);
        assert!(well.shows_end_of(&faults(&reading.parts)[0]), "{expected}");
    }
}

#[tokio::test]
async fn a_bay_is_empty_only_if_it_is_blank_and_called_absent() {
    for (path, pointer, value) in
        [("/S/Bay1", "/Status/State", json!("Enabled")), ("/C/Bay1", "/CapacityBytes", json!(1))]
    {
        assert_eq!(found(&read_with(machine_with_parts(), path, pointer, value).await), ["critical drive Bay1"]);
    }
}

#[tokio::test]
async fn a_part_without_a_verdict_ends_no_fault() {
    let failed = read_with(machine_with_parts(), "/NIC1", "/Status/Health", json!("Critical")).await;
    for (path, pointer, value) in [
        ("/NIC1", "/Status/Health", Value::Null),
        ("/NIC1", "/Status/State", json!("Absent")),
        ("/NIC1", "/Status/State", json!("Starting")),
        ("/NIC1", "", json!(500)),
        ("/Chassis/1", "/NetworkAdapters", json!([])),
    ] {
        let reading = read_with(machine_with_parts(), path, pointer, value).await;
        assert!(!reading.shows_end_of(&faults(&failed.parts)[0]), "{path} {pointer}");
    }
}

#[tokio::test]
#[ignore = "needs the reference fixtures"]
async fn needs_fixtures_a_recorded_gpu_shows_its_ecc_mode_and_row_remapping() {
    let file = testbed::reference_fixtures().join("redfish_health/nvidia_gh200.json.gz");
    let json = Command::new("gzip").arg("-dc").arg(file).output().unwrap().stdout;
    let mut resources: Resources = serde_json::from_slice(&json).unwrap();
    let gpu = resources.get_mut("/redfish/v1/Systems/HGX_Baseboard_0/Processors/GPU_0").unwrap();
    gpu["MemorySummary"]["ECCModeEnabled"] = false.into();
    let memory = "/Systems/HGX_Baseboard_0/Memory/GPU_1_DRAM_0";
    let reading = read_with(resources, memory, "/Oem/Nvidia/RowRemappingFailed", json!(true)).await;
    assert_eq!(found(&reading), ["critical row_remapping GPU_1_DRAM_0", "warning ecc_mode GPU_0"]);
}

/// Returns a machine with these members of `Sensors`, and with this sensor in `Thermal`.
fn machine_with_sensors(sensors: &[(&str, Value)], in_thermal: &Value) -> Resources {
    let mut resources = machine(&[]);
    let mut members = Vec::new();
    for (id, body) in sensors {
        members.push(link(&format!("/Chassis/1/Sensors/{id}")));
        resources.insert(format!("/redfish/v1/Chassis/1/Sensors/{id}"), body.clone());
    }
    let chassis = json!({ "Sensors": link("/Chassis/1/Sensors"), "Thermal": link("/Chassis/1/Thermal") });
    resources.insert("/redfish/v1/Chassis/1".into(), chassis);
    resources.insert("/redfish/v1/Chassis/1/Sensors".into(), json!({ "Members": members }));
    resources.insert("/redfish/v1/Chassis/1/Thermal".into(), json!({ "Temperatures": [in_thermal] }));
    resources
}

fn sensor(name: &str, health: &str) -> Value {
    json!({ "Name": name, "Status": { "State": "Enabled", "Health": health } })
}

#[tokio::test]
async fn a_sensor_without_a_number_is_a_leak_detector_if_its_name_says_so() {
    let with = |health: &str| {
        let mut probe = sensor("LeakDetector 0", health);
        probe["ReadingUnits"] = "V".into();
        let sensors = [
            ("LiquidLeak", sensor("Liquid Leak", health)),
            ("7", sensor("GPU leakage", health)),
            ("LeakDetector_0", probe),
            ("Inlet", sensor("Inlet Temp", health)),
        ];
        serve(machine_with_sensors(&sensors, &sensor("CPU_LEAK", health)))
    };
    let wet = with("Critical").await;
    let leaks = ["leak leak_detector CPU_LEAK", "leak leak_detector GPU leakage", "leak leak_detector Liquid Leak"];
    assert_eq!(found(&client().quick(&wet, None, &pace()).await.unwrap()), leaks[2..]);
    let full = client().full(&wet, &pace()).await.unwrap();
    assert_eq!(found(&full), [&leaks[..], &["broken sensor Inlet Temp", "broken sensor LeakDetector 0"]].concat());
    assert_eq!(found(&client().quick(&wet, full.layout.clone(), &pace()).await.unwrap()), leaks);

    let dry = client().quick(&with("OK").await, full.layout.clone(), &pace()).await.unwrap();
    assert_eq!(found(&dry), [""; 0]);
    let mut leak = full.faults().remove(2);
    assert!(dry.shows_end_of(&leak));
    leak.part = "sensor Liquid Leak".into();
    assert!(dry.shows_end_of(&leak), "an earlier release has stored the fault under this name");
    let gone = client().quick(&serve(machine(&[])).await, full.layout, &pace()).await.unwrap();
    assert!(!gone.is_complete() && !gone.shows_end_of(&leak));
}

#[tokio::test]
async fn a_vendor_table_says_where_a_model_has_its_leak_sensors_and_gpus() {
    let mut wet = sensor("Tray Wet", "Warning");
    wet["Reading"] = 1.into();
    let mut resources = machine_with_sensors(&[("Wet1", wet), ("Inlet", sensor("Inlet", "OK"))], &json!({}));
    let gpu = json!({ "Status": { "Health": "Critical" }, "SerialNumber": "1654422007043" });
    resources.insert("/redfish/v1/Chassis/1/PCIeDevices".into(), json!({ "Members": [link("/Cards/GPU3")] }));
    resources.insert("/redfish/v1/Cards/GPU3".into(), gpu);
    resources.insert("/redfish/v1/Systems/1".into(), json!({ "Model": "T1" }));
    let access = serve(resources).await;
    let with = |model: &str, leak_sensor: &str| {
        let paths = format!("leak_sensors: [{leak_sensor}], gpus: [/redfish/v1/Chassis/1/PCIeDevices]");
        let file = format!("models: [{{ name: tray, vendor: generic, if_system: {{ Model: {model} }}, {paths} }}]");
        client().with_vendor_tables(VendorTables::parse(&file).unwrap())
    };

    let redfish = with("T1", "Chassis/*/Sensors/Wet*");
    assert_eq!(found(&redfish.quick(&access, None, &pace()).await.unwrap()), ["leak leak_detector Tray Wet"]);
    let full = redfish.full(&access, &pace()).await.unwrap();
    assert_eq!(found(&full), ["leak leak_detector Tray Wet", "critical processor GPU3"]);
    let other = with("T2", "Chassis/*/Sensors/Wet*").full(&access, &pace()).await.unwrap();
    assert_eq!(found(&other), ["warning sensor Tray Wet"]);
    let misspelt = with("T1", "Chassis/1/Sensors/Wat1").quick(&access, None, &pace()).await.unwrap();
    assert_eq!(misspelt.unread, ["the BMC shows no leak sensor at Chassis/1/Sensors/Wat1, which a vendor table names"]);
}

#[tokio::test]
async fn a_fault_says_which_part_to_pull() {
    let bay = json!({ "PartLocation": { "ServiceLabel": "Box 2:Bay 1" } });
    let on_board = json!({ "PartLocation": { "ServiceLabel": "GPU_0" }, "PartLocationContext": "Module_0" });
    for (path, mut body, expected) in [
        ("/S/Bay1", json!({ "PhysicalLocation": bay, "SerialNumber": "S6C1NA0 " }), "at Box 2:Bay 1, serial S6C1NA0"),
        ("/DRAM0", json!({ "DeviceLocator": "PROC 1 DIMM 1", "SerialNumber": "N/A" }), "at PROC 1 DIMM 1"),
        ("/GPU0", json!({ "Location": on_board }), "at Module_0/GPU_0"),
        ("/Systems/1", json!({ "SerialNumber": "7XK4Q93", "Storage": [link("/S")] }), ""),
    ] {
        body["Status"] = json!({ "Health": "Critical" });
        let faults = read_with(machine_with_parts(), path, "", body).await.faults();
        let fault = faults.iter().find(|fault| fault.path.ends_with(path)).unwrap();
        assert_eq!(fault.message_with_location(), expected);
    }
}

#[tokio::test]
async fn only_a_resource_that_has_been_readable_keeps_a_fault_of_the_system() {
    let mut failed = read_with(machine_with_parts(), "/Systems/1", "/Status/Health", json!("Critical")).await;
    let fault = failed.faults().remove(0);
    let mut without_storage = read_with(machine_with_parts(), "/S", "", json!(500)).await;
    let mut ever_read = EverRead::default();
    for _ in 0..2 {
        ever_read.review(&mut without_storage);
        assert!(!without_storage.is_complete() && without_storage.shows_end_of(&fault));
    }
    ever_read.review(&mut failed);
    let mut ever_read: EverRead = serde_json::from_value(json!(ever_read)).unwrap();
    ever_read.review(&mut without_storage);
    assert_eq!(without_storage.lost, ["/redfish/v1/S"]);
    assert!(!without_storage.shows_end_of(&fault));

    let access = serve(machine_with_parts()).await;
    let layout = failed.layout.clone();
    let cut_off = client().quick(&access, layout, &Pace::new(Duration::ZERO, || false)).await.unwrap();
    assert!(!cut_off.has_all_that_is_readable());
}

#[tokio::test]
async fn a_dead_link_counts_as_unread_only_if_its_resource_has_been_readable() {
    let mut resources = machine_with_parts();
    resources.remove("/redfish/v1/S");
    let access = serve(resources).await;
    let without_storage = async || client().full(&access, &pace()).await.unwrap();
    let mut ever_read = EverRead::default();
    let mut first = without_storage().await;
    ever_read.review(&mut first);
    assert!(first.is_complete(), "{:?}", first.unread);

    ever_read.review(&mut read_with(machine_with_parts(), "/Systems/1", "/Status/Health", json!("OK")).await);
    let mut later = without_storage().await;
    ever_read.review(&mut later);
    later.is_gap_lasting = true;
    assert_eq!(later.unread, ["the BMC does not find /redfish/v1/S"]);
    assert!(!later.shows_all_parts());
}

#[tokio::test]
async fn a_board_that_is_off_in_a_running_host_is_a_gap() {
    let mut resources = machine_with_parts();
    let systems = json!({ "Members": [link("/Systems/1"), link("/Systems/HGX")] });
    resources.insert("/redfish/v1/Systems".into(), systems);
    resources.insert("/redfish/v1/Systems/1".into(), json!({ "PowerState": "On", "Bios": link("/Systems/1/Bios") }));
    resources.insert("/redfish/v1/Systems/HGX".into(), json!({ "PowerState": "Off" }));
    let reading = client().full(&serve(resources).await, &pace()).await.unwrap();
    assert_eq!(reading.unread, ["one of the BMC's systems is not on, although the host is"]);
}
