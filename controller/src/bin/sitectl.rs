//! The program `sitectl`. It is built here so that installing this package gives both programs.

// Loading and proving a pack is mostly small allocations. Linking mimalloc replaces `malloc`.
use mimalloc as _;

fn main() -> std::process::ExitCode {
    sitectl::main()
}
