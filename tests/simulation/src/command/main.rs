//! `simulate`: searches by seeds for a way to break the safety rules, or lives through years of a site.

mod arguments;
mod search;
mod years;

use std::process::ExitCode;

use clap::Parser as _;

// This program spends much of its time allocating. Linking mimalloc replaces `malloc`.
use mimalloc as _;

fn main() -> ExitCode {
    let arguments = arguments::Arguments::parse();
    if arguments.year || !arguments.script.is_empty() { years::run(&arguments) } else { search::run(&arguments) }
}
