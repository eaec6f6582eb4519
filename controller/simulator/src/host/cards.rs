//! GPUs and InfiniBand adapters with serial numbers, in the forms of DMTF's schemas.

use serde_json::{Value, json};

use super::{
    parts::{CHASSIS, link, status},
    vendor_bmc::VendorBmc,
};

impl VendorBmc {
    /// Makes the BMC list a GPU for each of these serial numbers, and no other processor.
    pub fn show_gpus(&self, serials: &[&str]) {
        let gpu = json!({ "ProcessorType": "GPU" });
        self.show_cards(&self.vendor.profile.system, "Processors", "GPU", &gpu, serials);
    }

    /// Does the same for InfiniBand adapters, in the chassis of [`Self::describe_parts`].
    pub fn show_adapters(&self, serials: &[&str]) {
        let adapter = json!({ "Manufacturer": "Mellanox Technologies", "Model": "ConnectX-7" });
        self.show_cards(CHASSIS, "NetworkAdapters", "HCA", &adapter, serials);
    }

    fn show_cards(&self, parent: &str, collection: &str, name: &str, properties: &Value, serials: &[&str]) {
        let collection_path = format!("{parent}/{collection}");
        let mut members = Vec::new();
        for (slot, serial) in serials.iter().enumerate() {
            let id = format!("{name}{slot}");
            let path = format!("{collection_path}/{id}");
            self.add(&path, properties);
            self.add(&path, &json!({ "Id": id, "SerialNumber": serial, "Status": status(false) }));
            members.push(link(&path));
        }
        self.add(&collection_path, &json!({ "Members": members }));
        self.add(parent, &json!({ collection: link(&collection_path) }));
    }
}
