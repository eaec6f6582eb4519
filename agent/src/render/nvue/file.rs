//! Turns a template's output into NVUE's file: parses, lints and proves it.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use serde::Serialize;

use crate::{
    lint::{self, Fault, Node},
    render::{
        error::RenderError,
        marks::TemplateLine,
        proof::Verdict,
        statements,
        templates::{TemplateError, Templates},
    },
};

/// NVUE's file, which keeps the walls.
pub(crate) struct ProvedText {
    pub(crate) text: String,
    pub(crate) lost_ways: Vec<String>,
}

/// Renders a template to statements, and those to NVUE's YAML, which must parse back to the same settings and pass the
/// lint and the proof of the walls.
pub(super) fn text(
    templates: &Templates,
    template: &str,
    context: impl Serialize,
    prove: &dyn Fn(&Node) -> Verdict,
) -> Result<ProvedText, RenderError> {
    let statements = templates.render(template, context)?;
    let root = statements::read(&statements).map_err(|error| {
        let fault = error.to_string();
        located(template, error.place, fault)
    })?;
    let (meant, text) = (fingerprint(&root), document(&root));
    // The tree of a large configuration takes much of the agent's memory, so there is only one at a time.
    drop(root);
    match lint::read(&text) {
        Ok(read) if fingerprint(&read) == meant => {
            let lost_ways =
                prove(&read).map_err(|hole| located(template, None, format!("breaks the isolation policy: {hole}")))?;
            Ok(ProvedText { text, lost_ways })
        }
        Ok(_) => Err(RenderError::ReadsOtherwise { template: template.into() }),
        Err(error) => {
            let shown = error.faults.iter().take(lint::SHOWN);
            let fault =
                |fault: &Fault| located(template, statements::place(&statements, &fault.path), fault.to_string());
            let more = error.faults.len().saturating_sub(lint::SHOWN);
            Err(RenderError::Lint { faults: shown.map(fault).collect(), more })
        }
    }
}

fn fingerprint(root: &Node) -> u64 {
    let mut hash = DefaultHasher::new();
    root.hash(&mut hash);
    hash.finish()
}

/// An error at the template line that caused it, or else in the root template.
fn located(root: &str, place: Option<TemplateLine>, fault: String) -> TemplateError {
    let (file, line) = place.map_or((root.into(), 0), |place| (place.template, place.line));
    TemplateError { file, line, fault }
}

/// The file that `nv config replace` reads: a header, and all settings.
pub(super) fn document(root: &Node) -> String {
    let mut text = String::from(
        "- header:\n    model: VX\n    nvue-api-version: nvue_v1\n    rev-id: 1.0\n    version: Cumulus Linux 5.6.0\n- set:\n",
    );
    root.write_yaml(&mut text, 2);
    text
}
