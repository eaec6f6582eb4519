//! Models that a site describes in a file, and those that are built in.

use bmc::{BmcClient, Class, Lockdown, Redfish, VendorTables};
use serde_json::json;

use crate::{MAC, client, differences, restart, vendor};

fn with_models(models: &str) -> Redfish {
    client().with_vendor_tables(VendorTables::parse(&format!("models:\n{models}")).unwrap())
}

#[tokio::test]
async fn a_new_vendor_is_recognised_set_up_and_locked() {
    let (bmc, access) = vendor("hpe").await;
    bmc.set_property("/redfish/v1", "/Vendor", "Contoso");
    bmc.add("/redfish/v1/Managers/1", &json!({ "Oem": { "Contoso": { "Kcs": true } } }));
    let redfish = with_models(
        "
- name: contoso
  vendor: generic
  detect: { Vendor: Conto* }
  bios: [{ name: HttpSupport, value: Auto }]
  lockdown:
    - { at: manager, name: Oem/Contoso/Kcs, locked: false, unlocked: true }
    - { at: bios, name: UsbBoot, locked: Disabled, unlocked: Enabled }
    - { at: system, name: Oem/Contoso/Absent, locked: 1, unlocked: 0, optional: true }",
    );
    assert_eq!(differences(&redfish, &access).await.len(), 1);
    redfish.set_up(&access, MAC).await.unwrap();
    redfish.set_lockdown(&access, true).await.unwrap();
    assert_eq!(redfish.settings(&access, MAC).await.unwrap().lockdown, Some(Lockdown::Partial));
    restart(&redfish, &access).await;
    let read = redfish.settings(&access, MAC).await.unwrap();
    assert_eq!((read.lockdown, read.differences), (Some(Lockdown::Enabled), Some(vec![])));
    assert_eq!(bmc.property("/redfish/v1/Managers/1", "/Oem/Contoso/Kcs"), Some(json!(false)));
    assert_eq!(bmc.attributes()["HttpSupport"], "Auto");
}

#[tokio::test]
async fn a_model_overrides_its_vendors_values_on_the_machines_that_match() {
    let redfish = with_models(
        "
- name: r760
  vendor: dell
  if_system: { Model: '*R760' }
  bios:
    - { name: FailSafeBaud, value: 57600 }
    - { name: ConTermType, ignore: true }
    - { name: SerialComm, accept: ['Off'] }",
    );
    for (model, values) in
        [("PowerEdge R760", ["57600", "Ansi", "Off"]), ("PowerEdge R660", ["115200", "Vt100Vt220", "OnConRedir"])]
    {
        let (bmc, access) = vendor("dell").await;
        bmc.set_property("/redfish/v1/Systems/System.Embedded.1", "/Model", model);
        redfish.set_up(&access, MAC).await.unwrap();
        restart(&redfish, &access).await;
        assert_eq!(["FailSafeBaud", "ConTermType", "SerialComm"].map(|name| bmc.attributes()[name].clone()), values);
        assert_eq!(differences(&redfish, &access).await, Vec::<String>::new(), "{model}");
    }
}

#[tokio::test]
async fn an_attribute_that_the_bios_lacks_is_named_unless_it_is_ignored() {
    let (_bmc, access) = vendor("dell").await;
    let model = "- { name: all, vendor: dell, bios: [{ name: FailSaveBaud, value: 57600 }] }";
    let read = with_models(model).settings(&access, MAC).await.unwrap();
    let [fault] = read.faults.as_slice() else { panic!("{:?}", read.faults) };
    let text = fault.to_string();
    assert!(text.contains("`FailSaveBaud`") && text.ends_with("did you mean `FailSafeBaud`?"), "{text}");
    assert!(read.differences.is_some(), "the other settings are still checked");
    let ignored = format!("{model}\n- {{ name: some, vendor: dell, bios: [{{ name: FailSaveBaud, ignore: true }}] }}");
    assert_eq!(with_models(&ignored).settings(&access, MAC).await.unwrap().faults, []);
}

#[tokio::test]
async fn an_added_part_is_locked_before_the_one_that_blocks_changes() {
    let (bmc, access) = vendor("supermicro").await;
    let part = "{ at: bios, name: IPv6PXESupport_00A2, locked: Disabled, unlocked: Enabled }";
    let redfish = with_models(&format!("- {{ name: all, vendor: supermicro, lockdown: [{part}] }}"));
    redfish.set_lockdown(&access, true).await.unwrap();
    restart(&redfish, &access).await;
    assert_eq!(bmc.attributes()["IPv6PXESupport_00A2"], "Disabled");
    assert_eq!(redfish.settings(&access, MAC).await.unwrap().lockdown, Some(Lockdown::Enabled));
}

#[tokio::test]
async fn a_supermicro_gb300_is_a_grace_whose_secure_boot_is_left_alone() {
    let ((bmc, access), redfish) = (vendor("supermicro-gb300").await, client());
    let system = redfish.system(&access).await.unwrap();
    assert_eq!((system.class, system.default_login), (Class::Grace, false));
    bmc.set_property("/redfish/v1/Systems/System_0/SecureBoot", "/SecureBootCurrentBoot", "Enabled");
    assert!(differences(&redfish, &access).await.iter().all(|difference| !difference.contains("SecureBoot")));
    redfish.set_up(&access, MAC).await.unwrap();
    assert_eq!(bmc.changes(), ["PATCH /redfish/v1/Systems/System_0/Bios/Settings"]);
}

#[tokio::test]
async fn a_model_replaces_the_built_in_one_of_its_name() {
    let (_bmc, access) = vendor("lenovo-gb300").await;
    client().set_lockdown(&access, true).await.unwrap();
    let error = with_models("- { name: lenovo-gb300, vendor: ami }").set_lockdown(&access, true).await.unwrap_err();
    assert!(error.to_string().contains("does not show `KCSACP`"), "{error}");
}

#[test]
fn an_invalid_model_is_refused_with_its_cause() {
    for (fields, cause) in [
        ("detekt: { Vendor: X }", "detekt"),
        ("detect: {}", "there is no condition"),
        ("detect: ", "detect"),
        ("detect: { Vendor: '' }", "`Vendor` needs a value"),
        ("system_id: A\n  if_bios: { B: C }", "cannot depend on"),
        ("bios: [{ name: A }]", "`value`, `accept` or `ignore: true` is needed"),
        ("bios: [{ name: A, value: B, ignore: true }]", "`ignore` excludes"),
        ("bios: [{ name: 'A*B', value: C }]", "only at its end"),
        ("bios: [{ name: A, value: B }, { name: A, value: C }]", "`A` twice"),
        ("lockdown: [{ at: bios, name: A, locked: B }]", "`unlocked` needs a value"),
        ("lockdown: [{ at: bios, name: A, locked: B, unlocked: B }]", "have to differ"),
        ("lockdown: [{ at: bios, name: KCSAPC, remove: true }]", "no part `KCSAPC`"),
        ("lockdown: [{ at: manager_resource, name: A, locked: B, unlocked: C }]", "`resource` needs a value"),
        ("lockdown: [{ at: bios, name: KCSAPC, optional: true }]", "no part `KCSAPC`"),
        ("lockdown: [{ at: bios, name: KCSACP, optional: true, closes: ipmi }]", "`closes` needs"),
        ("leak_sensors: [LiquidLeak]", "`LiquidLeak` is no path of a resource"),
        ("gpus: ['https://bmc/redfish/v1/Chassis/1']", "is no path of a resource"),
        ("gpus: [Chassis/../GPU]", "is no path of a resource"),
        ("\n- { name: tray, vendor: dell }", "two models have the name `tray`"),
    ] {
        let error = VendorTables::parse(&format!("models:\n- name: tray\n  vendor: ami\n  {fields}\n")).unwrap_err();
        assert!(error.to_string().contains(cause), "{fields}: {error}");
    }
}
