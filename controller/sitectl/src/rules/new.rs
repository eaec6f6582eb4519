//! `sitectl rules new`: writes a site's directory with a small example.

use std::{fs, io, path::PathBuf};

use app::ShippedPack;

use crate::{failure::Failure, output::Format};

const RULES: &str = r#"
// No tenant gets a host with the label `spare=yes`.
withhold("The host is a spare", |h| "spare=yes" in h.host.labels);

// The tenant of a host with the label `approval=needed` waits until an operator removes the label.
site_step("label_approval").at("before_hand_over")
    .passes_when(|h| !("approval=needed" in h.host.labels))
    .waits("Waiting for an operator to remove the label `approval`").sla(hours(4));
"#;

const TESTS: &str = r#"cases:
  - name: a spare is not offered
    facts: { host.labels: [spare=yes] }
    expect: { offered: false }
  - name: other hosts are offered
    expect: { offered: true }
  - name: a hand-over waits for its approval
    at: before_hand_over
    facts: { host.labels: [approval=needed] }
    expect: { step: label_approval }
"#;

#[derive(clap::Args)]
pub(crate) struct New {
    /// Directory to write to, which must not have rules yet
    dir: PathBuf,
}

impl New {
    pub(super) fn run(&self, format: Format) -> Result<String, Failure> {
        let dir = self.dir.display();
        if super::pack::has_rules(&self.dir) || self.dir.join("tests").exists() {
            return Err(Failure::Usage(format!("{dir} has rules or tests already: name a new directory")));
        }
        let release = ShippedPack::CURRENT_RELEASE;
        let write = || -> io::Result<()> {
            fs::create_dir_all(self.dir.join("tests"))?;
            fs::write(self.dir.join("main.rhai"), format!("extends(\"{release}\");\n"))?;
            fs::write(self.dir.join("example.rhai"), RULES.trim_start())?;
            fs::write(self.dir.join("tests/example.yaml"), TESTS)
        };
        write().map_err(|error| Failure::Refused(format!("cannot write to {dir}: {error}")))?;
        format.answer(&serde_json::json!({ "extends": release }), |_| {
            format!(
                "{dir} extends the rules of release {release}. Change or remove example.rhai and its tests, and run \
                 `sitectl rules test {dir}`"
            )
        })
    }
}
