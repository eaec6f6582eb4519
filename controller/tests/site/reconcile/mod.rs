//! The reconciler with what it really works on: a database file, the shipped rules, and simulated BMCs.

mod actions;
mod archive;
mod bmc_answers;
mod bmc_words;
mod cleaning;
mod concurrency;
mod crash;
mod dead_bmc;
mod dpu_firmware;
mod firmware;
mod handed_over;
mod leaving;
mod life;
mod operators;
mod passwords;
mod power_cycle;
mod rack;
mod reports;
mod restarts;
mod results;
mod services;
mod tenants;
mod vendors;
mod without_dpus;
mod work;
mod work_orders;
