//! The program `sitectl`. It is built here so that installing this package gives both programs.

fn main() -> std::process::ExitCode {
    sitectl::main()
}
