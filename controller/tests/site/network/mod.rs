//! VPCs and instances: what they are given, what DPUs are told of them, and when it is free again.

mod batches;
mod documented;
mod extension_services;
mod free_addresses;
mod history;
mod instances;
mod intercept;
mod interface_states;
mod notifications;
mod places;
mod pools;
mod refused_allocations;
mod security_groups;
mod segments;
mod unserved_wishes;
mod unworkable;
mod updates;
mod vlans;
mod vpc_holders;
mod vpc_settings;
mod vpcs;
mod wishes;
