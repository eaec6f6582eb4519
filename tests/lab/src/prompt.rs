//! `--keep`: runs a person's commands in the lab.

use std::{
    env,
    io::{self, Write as _},
    process::Command,
};

use anyhow::Result;
use testbed::Binaries;

use crate::netns::STATE;

/// Reads commands until `exit` or the end of the input.
pub(crate) fn serve(controller: &str, nodes: &[&str], addresses: &[String]) -> Result<()> {
    println!("\nThe lab stays until `exit` or Ctrl-C. Its files are in {STATE}.");
    println!("Nodes: {}\nAddresses: {}", nodes.join(" "), addresses.join(", "));
    println!(
        "`h1 ping -c 3 10.20.1.13` runs a command in a node, `h1` a shell. Others run beside the controller: `sitectl vpc list`."
    );
    let path = format!("{}:{}", Binaries::ready(false)?.path("").display(), env::var("PATH")?);
    loop {
        print!("lab> ");
        io::stdout().flush()?;
        let mut line = String::new();
        if io::stdin().read_line(&mut line)? == 0 || line.trim() == "exit" {
            return Ok(());
        }
        let line = match line.trim().split_once(' ').unwrap_or((line.trim(), "")) {
            (node, "") if nodes.contains(&node) => format!("PS1='{node}# ' ip netns exec {node} sh -i +m"),
            (node, _) if nodes.contains(&node) => format!("ip netns exec {line}"),
            _ => line,
        };
        Command::new("sh").args(["-c", &line]).env("PATH", &path).env("SITECTL_CONTROLLER", controller).status()?;
    }
}
