//! The fields of a configuration that the agent does not carry out.

use prost::encoding::{bool, bytes};
use proto::forge::ManagedHostNetworkConfigResponse;

/// A field with this content, within messages of these numbers.
fn within(numbers: &[u32], content: &[u8]) -> Vec<u8> {
    numbers.iter().rev().fold(content.to_vec(), |inner, number| {
        let mut outer = Vec::new();
        bytes::encode(*number, &inner, &mut outer);
        outer
    })
}

fn flag(number: u32, value: bool) -> Vec<u8> {
    let mut field = Vec::new();
    bool::encode(number, &value, &mut field);
    field
}

#[test]
fn a_field_that_is_not_carried_out_is_named() {
    for (bytes, named) in [
        (flag(120, true), Some("use_admin_network_changed (field 120)")),
        (flag(120, false), None),
        (within(&[121], &flag(1, true)), Some("service_interfaces (field 121)")),
        (within(&[5, 3], b"2001:db8::1"), Some("managed_host_config.loopback_ip_v6 (field 3)")),
        (within(&[9, 20], &flag(8, true)), Some("tenant_interfaces.vpc_routing_profile.field 8")),
        (
            within(&[9, 107, 4, 1], &flag(77, true)),
            Some("tenant_interfaces.network_security_group.rules.rule.field 77"),
        ),
        (flag(900, true), Some("field 900")),
        (flag(10_500, true), Some("field 10500")),
        (flag(20_000, true), None),
        (within(&[123], b"fingerprint"), None),
        (within(&[9, 22], &flag(1, true)), None),
        (within(&[107], &flag(900, true)), None),
        (within(&[22], b"192.0.2.123"), None),
        (within(&[24], b""), None),
        (within(&[9, 107], &flag(5, true)), None),
    ] {
        let response = ManagedHostNetworkConfigResponse::decode_checked(&bytes).unwrap();
        assert_eq!(response.unknown_fields, Vec::from_iter(named), "{bytes:?}");
    }
}
