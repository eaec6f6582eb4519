//! Sensors and parts of a simulated host, in the forms of DMTF's schemas. That a fault shows in the system's rollup, and a
//! leak does not, is as a recorded iLO and a recorded GB200 have it.

use serde_json::{Value, json};

use super::vendor_bmc::VendorBmc;

const ALL_CHASSIS: &str = "/redfish/v1/Chassis";
pub(super) const CHASSIS: &str = "/redfish/v1/Chassis/Tray";
const SENSOR: &str = "/redfish/v1/Chassis/Tray/Sensors/Inlet";
const DRIVE: &str = "/redfish/v1/Chassis/Tray/Drives/Bay1";
const DETECTOR: &str = "/redfish/v1/Chassis/Tray/ThermalSubsystem/LeakDetection/LeakDetectors/ColdPlate";

pub(super) fn link(path: &str) -> Value {
    json!({ "@odata.id": path })
}

pub(super) fn status(is_bad: bool) -> Value {
    json!({ "Health": if is_bad { "Critical" } else { "OK" }, "State": "Enabled" })
}

impl VendorBmc {
    /// Adds a chassis with a temperature sensor, a drive and a leak detector, all of them well.
    pub fn describe_parts(&self) {
        let mut all =
            self.property(ALL_CHASSIS, "/Members").and_then(|all| all.as_array().cloned()).unwrap_or_default();
        all.push(link(CHASSIS));
        self.add(ALL_CHASSIS, &json!({ "Members": all }));
        self.add(CHASSIS, &json!({ "Status": status(false) }));
        for part in [SENSOR, DRIVE, DETECTOR] {
            let Some((mut path, _)) = part.rsplit_once('/') else { continue };
            self.add(path, &json!({ "Members": [link(part)] }));
            while let Some((parent, name)) = path.rsplit_once('/').filter(|_| path != CHASSIS) {
                self.add(parent, &json!({ name: link(path) }));
                path = parent;
            }
        }
        self.add(SENSOR, &json!({ "Name": "Inlet Temp", "ReadingUnits": "Cel", "Status": status(false) }));
        self.set_temperature(23.0);
        self.set_drive_failing(false);
        self.set_leak(false);
    }

    /// Changes the reading of that sensor, but not its health.
    pub fn set_temperature(&self, celsius: f64) {
        self.add(SENSOR, &json!({ "Reading": celsius }));
    }

    /// Has the BMC predict the failure of that drive, or no longer.
    pub fn set_drive_failing(&self, is_failing: bool) {
        self.add(DRIVE, &json!({ "FailurePredicted": is_failing, "Status": status(is_failing) }));
        self.add(&self.vendor.profile.system, &json!({ "Status": { "HealthRollup": status(is_failing)["Health"] } }));
    }

    /// Has that detector find coolant, or no longer.
    pub fn set_leak(&self, leaks: bool) {
        self.add(DETECTOR, &json!({ "DetectorState": status(leaks)["Health"], "Status": status(leaks) }));
    }
}
