//! A rollout of the scenario: writes its files, runs it by `sitectl`, and compares how it ends.

use std::fs;

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};
use testbed::workspace;

use crate::{
    scenario::{Build, Refusal, Rollout},
    site::{Product, merge},
    table::Row,
};

impl Rollout {
    /// Waits for its end, which the row judges.
    pub(crate) fn run(&self, product: &Product) -> Result<Row> {
        let command = format!("rollout apply --wait{} {}", self.files(product)?, self.with);
        if let Some(because) = &self.refused {
            let sitectl = Some(command.trim_end().to_owned());
            return Refusal { sitectl, network: None, because: because.clone() }.run(product);
        }
        let applied = product.sitectl(command.trim_end())?;
        let json = |line: &str| -> Result<Value> {
            Ok(serde_json::from_str(&product.sitectl(line)?.map_err(anyhow::Error::msg)?)?)
        };
        let status = json("rollout status -o json")?;
        let [state, reason] = ["state", "reason"].map(|key| status[key].as_str().unwrap_or_default().to_owned());
        let agrees = match &self.goes_back {
            Some(why) => applied.is_err() && state == "rolled_back" && status["stage"] == 1 && reason.contains(why),
            None => applied.is_ok() && state == "done" && product.all_run(&status["active"]["agent_sha256"])?,
        };
        Ok(Row {
            what: "the rollout".into(),
            should: if self.goes_back.is_some() { "back" } else { "done" }.into(),
            seen: state.trim_start_matches("rolled_").into(),
            agrees,
            why: format!("in stage {} {reason}", status["stage"]),
            ..Row::default()
        })
    }

    /// Writes what is rolled out, and returns the arguments that name it.
    fn files(&self, product: &Product) -> Result<String> {
        let (dir, mut arguments) = (product.directory().join("rollout"), String::new());
        // An earlier step's template must not come along.
        if dir.exists() {
            fs::remove_dir_all(&dir)?;
        }
        let mut write = |option: &str, name: &str, below: &str, content: &[u8]| -> Result<()> {
            let path = if below.is_empty() { dir.join(name) } else { dir.join(name).join(below) };
            fs::create_dir_all(path.parent().context("a file without directory")?)?;
            arguments += &format!(" {option} {}", dir.join(name).display());
            Ok(fs::write(path, content)?)
        };
        if let Some(changes) = &self.network {
            let mut site: Value = serde_yaml::from_str(&fs::read_to_string(product.directory().join("site.yaml"))?)?;
            merge(&mut site, &json!({ "network": changes }));
            write("--site-file", "site.yaml", "", serde_yaml::to_string(&site)?.as_bytes())?;
        }
        if let Some((name, old, new)) = &self.template {
            let text = fs::read_to_string(workspace().join("templates").join(name))?;
            ensure!(text.contains(old), "{name} does not have `{old}`");
            write("--templates", "templates", name, text.replace(old, new).as_bytes())?;
        }
        if let Some(build) = self.agent {
            let mut program = fs::read(product.agent())?;
            match build {
                Build::Good => program.push(0),
                Build::Crashing => program.truncate(program.len() / 20),
            }
            write("--agent", "dpu-agent", "", &program)?;
        }
        Ok(arguments)
    }
}
