//! What all certificates that this product signs for clients and servers have in common. For the issuer and `sitectl pki`.

use std::time::Duration;

use rcgen::{CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, KeyUsagePurpose, SerialNumber};
use types::Timestamp;

/// Tolerated difference between the site's clocks.
const SKEW: Duration = Duration::from_secs(300);

/// A certificate that belongs to `owner`, without other names yet. It is valid from now until `end`.
#[must_use]
pub fn leaf_certificate(
    owner: &str,
    usage: ExtendedKeyUsagePurpose,
    now: Timestamp,
    end: Timestamp,
) -> CertificateParams {
    let mut params = CertificateParams::default();
    // By default it is derived from the key, and several certificates can have the same key.
    params.serial_number = Some(SerialNumber::from_slice(uuid::Uuid::new_v4().as_bytes()));
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, owner);
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![usage];
    params.use_authority_key_identifier_extension = true;
    set_validity(&mut params, now, end);
    params
}

/// Makes a certificate valid from now until `end`.
pub fn set_validity(params: &mut CertificateParams, now: Timestamp, end: Timestamp) {
    let at = |time: Timestamp| rcgen::date_time_ymd(1970, 1, 1) + time.since_epoch();
    (params.not_before, params.not_after) = (at(now.before(SKEW)), at(end));
}
