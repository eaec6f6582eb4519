//! A whole site in one process, one thread and simulated time. A [`Plan`] searches for an order of small faults that
//! breaks the safety rules. A [`YearPlan`] lives through routine operations, and compares the product's word with the
//! machines.
//!
//! The agents, the steps of hosts' images and the controller's core are the real ones. NVUE, DHCP, hosts, BMCs, tenants
//! and operators are models.
//!
//! One operation runs at a time, chosen by a seed, and others come between where it begins a transaction, calls a BMC or
//! runs a command, so that a seed always tells the same story.
//!
//! ```text
//! year                                        episodes and scripts, their topics, and the year's judge
//! search                                      runs plans, and shortens those that break a rule
//! steps, faults, moments, settle              who acts next, what fails, and the end without faults
//! agents, upgrades, notifications             what DPUs' agents do, and what tells them to poll at once
//! boots, measured_boot, images, installer     what hosts do
//! tenants                                     what tenants do in a search
//! scheduling                                  the event loop of the real scheduler
//! operators, racks, rule_swaps, canaries      what operators do to networks, machines and rules
//! rollouts                                    how they change the site's settings
//! careless, edits, edited_packs, backups      what a careless operator does
//! isolation, safety, records, holds, logs     what must hold at any time
//! judge, carelessness                         what must hold whatever a careless operator does
//! own_steps                                   what must hold for the steps of a year's site
//! answers, collected_answers                  what must hold for each refusal, and what a year keeps of them
//! verdicts, circumstances, suspicions         how a check reports, and how long the product has to notice
//! violation, known_faults                     the checks, and the faults that are not mended yet
//! site                                        the machines, the controller, the order of everything
//! controller, year_drivers, process           the real controller, a real agent
//! site_file, year_files, packs, pace          what they start with
//! world, sensor_bmcs                          the models that a year adds
//! machines, hbn, plane, packets, bmc, config  the other models
//! truth, database, storage                    the controller's database
//! clock, trace, own_thread                    what it stands on
//! ```

mod agents;
mod answers;
mod backups;
mod bmc;
mod boots;
mod canaries;
mod careless;
mod carelessness;
mod circumstances;
mod clock;
mod collected_answers;
mod config;
mod controller;
mod database;
mod edited_packs;
mod edits;
mod faults;
mod hbn;
mod holds;
mod images;
mod installer;
mod isolation;
mod judge;
mod known_faults;
mod logs;
mod machines;
mod measured_boot;
mod moments;
mod notifications;
mod operators;
mod own_steps;
mod own_thread;
mod pace;
mod packets;
mod packs;
mod plane;
mod process;
mod racks;
mod records;
mod rollouts;
mod rule_swaps;
mod safety;
mod scheduling;
mod search;
mod sensor_bmcs;
mod settle;
mod site;
mod site_file;
mod steps;
mod storage;
mod suspicions;
mod tenants;
mod trace;
mod truth;
mod upgrades;
mod verdicts;
mod violation;
mod world;
mod year;
mod year_drivers;
mod year_files;

pub use search::{Outcome, Plan};
pub use year::{Course, YearOutcome, YearPlan};
