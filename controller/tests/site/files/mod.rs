//! The files that operators write: the site file and the configuration.

mod catalogue;
mod check_config;
mod examples;
mod one_address;
mod site_file;
mod upgrade;
