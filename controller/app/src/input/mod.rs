//! Checks the texts that tenants give for an installation. All functions here are pure.

pub mod ca_certificates;
pub mod checksum;
pub mod image_format;
pub mod ssh_key;
pub mod user_data;
