//! Turns a BMC's answers into a recording that can be passed on. Pure.
//!
//! ```text
//! property   what the name of a property says of its value
//! shapes     addresses and ids, which are known by their form in any text
//! scrubber   learns a machine's own values, and replaces each in the same way everywhere
//! ```

mod property;
mod scrubber;
mod shapes;

use std::collections::BTreeMap;

use reqwest::Url;
use serde_json::Value;

use self::scrubber::Scrubber;
use crate::Access;

/// What a check has read and found, without secrets, and with serials and addresses replaced.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Recording {
    /// Each path has its resource, or the number of an error's status.
    pub resources: BTreeMap<String, Value>,
    /// The report of the check.
    pub report: Value,
}

impl Recording {
    pub(crate) fn of(answers: BTreeMap<String, Value>, report: Value, access: &Access) -> Self {
        let url = Url::parse(&access.url).ok();
        let domain = url.as_ref().and_then(Url::domain).unwrap_or_default();
        let mut scrubber = Scrubber::new(&answers, &[&access.password, &access.username, domain]);
        let mut resources = BTreeMap::new();
        for (path, answer) in answers {
            resources.insert(scrubber.text(&path), scrubber.document(answer));
        }
        Self { resources, report: scrubber.document(report) }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn recorded(resource: Value) -> Value {
        let access = Access {
            url: "https://bmc7.oslo.test".into(),
            username: "Administrator".into(),
            password: "open \"sesame\"".into(),
            ..Access::default()
        };
        let answers = BTreeMap::from([("/redfish/v1/Systems/Bluefield".to_owned(), resource)]);
        Recording::of(answers, Value::Null, &access).resources.remove("/redfish/v1/Systems/Bluefield").unwrap()
    }

    #[test]
    fn what_is_private_is_gone_wherever_it_stands() {
        for (private, resource) in [
            ("sesame", json!({ "Message": "Tried open \"sesame\"." })),
            ("oslo", json!({ "Message": "This is BMC7.oslo.test." })),
            ("cllvxrb", json!({ "ServiceTag": "CLLVXRB ", "Name": "idraccllvxrb", "CLLVXRB": 1 })),
            ("4711", json!({ "SerialNumber": 4711, "Oem": { "BoardSerial": "4711" } })),
            ("hunter", json!({ "Attributes": { "ChapSecret_00A4": "hunter", "LDAP.1.BindDN": "cn=hunter" } })),
            ("hunter", json!({ "SNMP": { "CommunityStrings": [{ "Name": "hunter" }] }, "SSHHostKey": "hunter" })),
            ("hunter", json!({ "HttpDev1Uri": "http://me:hunter@files/a?hunter", "Message": "Ask hunter@x.test" })),
            ("oslo", json!({ "Location": { "PostalAddress": { "City": "Oslo" } }, "NTPServers": ["ntp.oslo.test"] })),
            ("10.1.2", json!({ "Message": "From 10.1.2.3:443, ip10.1.2.5 and 10.1.2.4." })),
            ("687e", json!({ "Message": "From [fe80::6633:aaff:fe56:687e] and fd00::687e." })),
            ("b2", json!({ "MACAddress": "9C:63:C0:A1:B2:C3", "Name": "ilo9c63c0a1b2c3, 9c63.c0a1.b2c4" })),
            ("a1b2", json!({ "Attributes": { "EFI_HTTPIPv49C63C0A1B2C3": "On", "PXE9C63C0A1B2C4_0": "On" } })),
            ("a1", json!({ "Name": "IPv69C:63:C0:A1:B2:C3", "Description": "port9c-63-c0-a1-b2-c3" })),
            ("42c8", json!({ "Version": "88e9:a4ff:ff87:42c8", "Id": "ad4c836b-42c8-11eb-8529-0242ac130003_1" })),
        ] {
            let text = recorded(resource).to_string();
            assert!(!text.to_lowercase().contains(private), "{text}");
        }
    }

    #[test]
    fn what_the_controller_goes_by_stays() {
        let kept = json!({
            "Version": "7.2.2.0", "Id": "Installed-7.2.2.0", "SerialNumber": "N/A", "Privilege": "Administrator",
            "LastResetTime": "2024-12-11T20:56:23+00:00", "PartNumber": "900-9D3B6-00CV-AA0", "Name": "Température",
            "Attributes": { "SerialPortAddress": "Com1", "IPMISOL.1.BaudRate": "115200", "Racadm.1.Enable": "Enabled" },
            "Actions": { "#Bios.ChangePassword": { "target": "/redfish/v1/Systems/Bluefield/Bios.ChangePassword" } },
        });
        assert_eq!(recorded(json!({ "HostName": "bluefield", "Kept": kept }))["Kept"], kept);
        assert_eq!(recorded(json!({ "HostName": "server", "FPMode": "Server" }))["FPMode"], "Server");
        let port = json!({ "MACAddress": "9c:63:c0:a1:b2:c3", "Path": "MAC(9C63C0A1B2C3,0x1)/IPv4(0.0.0.0)" });
        let replaced = json!({ "MACAddress": "02:00:00:00:00:01", "Path": "MAC(020000000001,0x1)/IPv4(0.0.0.0)" });
        assert_eq!(recorded(port), replaced);
        assert_eq!(recorded(json!({ "EFI_HTTPIPv49C63C0A1B2C3": 1 })), json!({ "EFI_HTTPIPv4020000000001": 1 }));
    }
}
