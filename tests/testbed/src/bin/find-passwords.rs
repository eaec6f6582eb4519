//! Fails if a password of the tests is in one of the files or directories that it is given.

use std::path::Path;

use anyhow::{Result, ensure};

fn main() -> Result<()> {
    let paths: Vec<_> = std::env::args_os().skip(1).collect();
    ensure!(!paths.is_empty(), "usage: find-passwords PATH...");
    paths.iter().try_for_each(|path| testbed::check_no_password_in(Path::new(path), ""))
}
