//! The tests of the rule engine and the shipped pack, in one program: each further one costs a build and a link.

mod agree;
mod alike;
mod bounds;
mod causes;
mod circles;
mod conditions;
mod conformance;
mod cycles;
mod diagnostics;
mod dpu_states;
mod fallbacks;
mod gates;
mod graph_and_diff;
mod health_reports;
mod hostile;
mod language;
mod lasting_counters;
mod manual_examples;
mod no_effect;
mod pack;
mod proofs;
mod purposes;
mod reservations;
mod site_directory;
mod small;
mod unknown;
mod views;
mod walks;
mod windows;

// These tests spend much of their time allocating. Linking mimalloc replaces `malloc`.
use mimalloc as _;
