//! BMCs with other TLS keys than before, on a site that tolerates those.

use testbed::TlsFront;

use super::{Rack, assert_held, bmc_mac, entry, machine};

#[tokio::test]
async fn a_new_key_stops_even_the_action_that_meets_it_unless_the_machine_is_the_same() {
    let bmc = machine("hpe", 1, true).await;
    let front = TlsFront::start(bmc.url(), false).await.unwrap();
    let rack = Rack::of(vec![entry(1, "", front.url())]).await;
    assert_eq!(rack.power("power_off").await, None);

    front.change_key().unwrap();
    assert_eq!(rack.power("power_on").await, None);

    // Another machine has got the address.
    let changes = bmc.changes();
    front.change_key().unwrap();
    bmc.describe_host("SN2", &bmc_mac(2), &[]);
    assert_held(rack.power("power_off").await, &["has serial SN1", "shows serial SN2"]);
    assert_eq!(bmc.changes(), changes);

    rack.pass().await;
    assert_eq!(rack.go_on().await, None);
    assert_ne!(bmc.changes(), changes);
}
