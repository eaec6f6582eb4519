//! Stand-in for HBN's `cl-acltool` on the simulated DPU that `DPU_DIR` names.

use std::{env, process::ExitCode};

use testbed::{DpuDir, run_acltool};

fn main() -> anyhow::Result<ExitCode> {
    let dir = DpuDir::from_env()?;
    let words: Vec<String> = env::args().skip(1).collect();
    dir.note(&[&["cl-acltool".to_owned()], words.as_slice()].concat())?;
    Ok(run_acltool(&dir, &words)?.print()?)
}
