//! The tests of the whole system, in one program: each further one costs a build and a link.

mod api_clients;
mod dpu_installation;
mod first_minute;
mod fuzz;
mod reach;
mod real_builtin_dhcp;
mod real_commands;
mod real_dhcp;
mod real_dhcp_check;
mod real_disk;
mod real_frr;
mod real_ipv6;
mod real_postgres;
mod real_redfish;
mod real_vrf;
mod released_program;
mod site_faults;
mod site_install;
mod site_instance;
mod site_metadata;
mod site_operators;
mod site_rollout;
mod site_rules;
mod soak;

// These tests spend much of their time allocating. Linking mimalloc replaces `malloc`.
use mimalloc as _;
