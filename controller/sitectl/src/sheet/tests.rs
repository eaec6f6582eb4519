use super::*;

const PLAIN: &str = "Hostname,Service Tag,Model,BMC MAC,BMC IP,BMC User,BMC Password\n\
                     gpu-1,7XK2Q41,XE9680,02005E000141,192.0.2.41,root,012341\n\
                     gpu-2,7XK2Q42,XE9680,02-00-5E-00-01-42,,root,\" Zq,9;\"\"ü \"\n";

fn hosts(bytes: &[u8]) -> Result<Vec<HostSpec>, String> {
    Sheet::parse("s.csv", bytes).map(|sheet| sheet.unwrap().hosts())
}

#[test]
fn a_sheet_is_the_same_however_it_is_saved() {
    let plain = hosts(PLAIN.as_bytes()).unwrap();
    let bmcs: Vec<_> = plain.iter().map(|host| host.bmc.clone().unwrap()).collect();
    assert_eq!((plain[1].name.as_str(), plain[1].serial.as_str()), ("gpu-2", "7XK2Q42"));
    assert_eq!((bmcs[0].url.as_str(), bmcs[0].password.as_str()), ("192.0.2.41", "012341"));
    assert_eq!((bmcs[1].mac.as_str(), bmcs[1].password.as_str()), ("02:00:5e:00:01:42", " Zq,9;\"ü "));
    let with = |separator: &str| PLAIN.replace(',', separator).replace(&format!("Zq{separator}"), "Zq,");
    let synonyms = "NAME,S/N,Modell,iDRAC MAC Address,ipmi_ip,Default Username,Factory password (label)";
    let utf16 = format!("\u{feff}{}", with("\t")).encode_utf16().flat_map(u16::to_le_bytes).collect();
    for (case, bytes) in [
        ("semicolons", with(";").into_bytes()),
        ("sep=", format!("sep=|\n{}", with("|")).into_bytes()),
        ("BOM and CRLF", format!("\u{feff}{}", PLAIN.replace('\n', "\r\n")).into_bytes()),
        ("UTF-16", utf16),
        ("Windows-1252", encoding_rs::WINDOWS_1252.encode(PLAIN).0.into_owned()),
        ("title, blanks and total", format!("Serial numbers,,\n\n{PLAIN},,,\n\nTotal,2\n").into_bytes()),
        ("synonyms", format!("{synonyms}\n{}", PLAIN.split_once('\n').unwrap().1).into_bytes()),
    ] {
        assert_eq!(hosts(&bytes), Ok(plain.clone()), "{case}");
    }
}

#[test]
fn errors_name_row_and_column_and_no_value() {
    for (row, error) in [
        ("a,2.4E+11,,,,root,Zq9", "row 6, column B (Service Tag): the spreadsheet has turned it into a number"),
        ("a,S,,\"2,005E+11\",,root,Zq9", "row 6, column D (BMC MAC): the spreadsheet has turned it"),
        ("a,S,,20055000141,,root,Zq9", "row 6, column D (BMC MAC): the spreadsheet has turned it"),
        ("a,S,,,,root,#NAME?", "row 6, column G (BMC Password): the spreadsheet has turned it"),
        ("a,S,,Zq9,,root,", "row 6, column D (BMC MAC): is not a MAC address"),
        ("a,S,,,Zq9!,root,", "row 6, column E (BMC IP): is not an IP address"),
        ("Zq9!,S,,,,root,", "row 6, column A (Hostname): the value is not a DNS label"),
        ("a,S,,,,root,Zq9,Zq9", "row 6, column H: is beyond the last heading"),
        ("a,S,,,,root,\"Zq9\"x", "row 6: has a stray or missing quote"),
        ("a,S,\"x,,,root,Zq9\nb,T,,,,root,Zq9", "row 6: has a stray or missing quote"),
        ("a,,,,,root,Zq9", "row 6: has neither a serial number nor"),
        ("a,7xk2q41,,,,root,Zq9", "row 6, column B (Service Tag): the value is used by row 2, column B"),
        ("a,S,,0200.5e00.0141,,root,Zq9", "row 6, column D (BMC MAC): MAC address is that of row 2, column D"),
    ] {
        let found = hosts(format!("{PLAIN}\n\n{row}\n").as_bytes()).unwrap_err();
        assert!(found.starts_with(&format!("s.csv: {error}")) && !found.contains("Zq"), "{row}: {found}");
    }
    assert_eq!(hosts(b"a,b\n1,Zq9\n").unwrap_err(), format!("s.csv: {NO_HEADER}"));
    assert_eq!(Sheet::parse("s.xlsx", b"").err().unwrap(), "s.xlsx: is empty");
    assert!(hosts(b"Serial,Password,pwd\nS,a,b\n").unwrap_err().contains("means the same as column B (Password)"));
}

#[test]
fn dpus_are_listed_in_one_cell_or_in_columns() {
    let serials = |text: &str| -> Vec<String> {
        hosts(text.as_bytes()).unwrap().remove(0).dpus.into_iter().map(|dpu| dpu.serial).collect()
    };
    assert_eq!(serials("Serial,DPU serials\nS,MT1; MT2\n"), ["MT1", "MT2"]);
    assert_eq!(serials("Serial,DPU 1 S/N,DPU2 Serial Number,DPU MAC\nS,MT1,MT2,x\n"), ["MT1", "MT2"]);
    assert!(hosts(b"Serial,DPU serials\nS,None\n").unwrap()[0].without_dpus);
}

#[test]
fn nicos_list_is_a_sheet_and_a_site_file_is_none() {
    let machine = r#""bmc_mac_address": "02:00:5E:00:00:01", "bmc_username": "admin", "chassis_serial_number": "S-1",
        "fallback_dpu_serial_numbers": ["MT1"], "metadata": {"name": "My Host", "labels": [{"key": "a", "value": "b"}]}"#;
    let list = |password: &str| format!(r#"{{"expected_machines": [{{{machine}, "bmc_password": {password}}}]}}"#);
    let host = hosts(list("\"007\"").as_bytes()).unwrap().remove(0);
    assert_eq!([&host.name, &host.serial, &host.dpus[0].serial, &host.labels["a"]], ["My-Host", "S-1", "MT1", "b"]);
    assert_eq!(host.bmc.unwrap().password, "007");
    let error = hosts(list("4711").as_bytes()).unwrap_err();
    assert_eq!(error, "s.csv: expected_machines[0], bmc_password: is not a text in quotes");
    assert!(Sheet::parse("hosts", b"bmc:\n  username: root\nhosts:\n- serial: S\n").unwrap().is_none());
}

#[test]
fn saved_sheets_keep_their_passwords() {
    let samples = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/site/sitectl/as_typed");
    for (file, wanted) in [
        ("delivery.csv", ["gpu-41 7XK2Q41 R07 root 012341", "gpu-42 7XK2Q42 R07 root Zq,9#kLm"]),
        ("delivery.xlsx", ["gpu-43 7XK2Q43 R07 root 012343", "gpu-44 7XK2Q44 R07 root Zq,9#kLm"]),
    ] {
        let line = |host: HostSpec| {
            let bmc = host.bmc.unwrap();
            [host.name, host.serial, host.rack, bmc.username, bmc.password].join(" ")
        };
        let found: Vec<_> = Sheet::read(&samples.join(file)).unwrap().unwrap().hosts().into_iter().map(line).collect();
        assert_eq!(found, wanted);
    }
}
