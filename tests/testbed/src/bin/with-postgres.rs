//! Runs a command with a temporary PostgreSQL server, whose URL is in `SITE_TEST_POSTGRES`.
//!
//! `with-postgres cargo test -p controller -- --ignored needs_postgres` runs the tests that use this variable. It fails
//! if they leave a password there.

use std::process::{Command, ExitCode};

use anyhow::{Context as _, Result};
use testbed::real::{Part, Postgres, SITE_TEST_POSTGRES, require};

fn main() -> Result<ExitCode> {
    let mut arguments = std::env::args_os().skip(1);
    let program = arguments.next().context("usage: with-postgres COMMAND [ARGUMENT]...")?;
    let mut command = Command::new(&program);
    command.args(arguments);
    require(&[Part::Postgres]);
    let server = Postgres::start();
    command.env(SITE_TEST_POSTGRES, server.url());
    let status = command.status().with_context(|| format!("run {}", program.display()))?;
    Ok(status.code().and_then(|code| u8::try_from(code).ok()).map_or(ExitCode::FAILURE, ExitCode::from))
}
