//! The program `sitectl`. It is built here so that installing this package gives both programs.

/// Loading and proving a pack is mostly small allocations.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> std::process::ExitCode {
    sitectl::main()
}
