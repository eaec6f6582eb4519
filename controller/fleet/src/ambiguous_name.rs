//! The refusal of a name that fits several things. Every lookup that can find more than one ends here.

use types::one_line;

/// Candidates that a refusal lists.
const MAX_LISTED: usize = 20;

/// A name fits several things. The text lists them, each after a name that fits it alone.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("`{name:.80}` fits more than one {what}; name one of these instead:{candidates}")]
#[non_exhaustive]
pub struct AmbiguousName {
    name: String,
    what: &'static str,
    candidates: String,
}

impl AmbiguousName {
    /// The only thing that was found, if any. `describe` gives a name that fits a thing alone, and what it is.
    ///
    /// # Errors
    /// If several were found.
    pub fn check<T>(
        name: &str,
        what: &'static str,
        mut found: Vec<T>,
        describe: impl Fn(&T) -> (String, String),
    ) -> Result<Option<T>, Self> {
        if found.len() < 2 {
            return Ok(found.pop());
        }
        let line = |(own_name, words): (String, String)| {
            format!("\n  {}", one_line(&format!("{own_name}  {words}")).trim_end())
        };
        let more = (found.len() > MAX_LISTED).then(|| "\n  and more".to_owned());
        let candidates = found.iter().take(MAX_LISTED).map(describe).map(line).chain(more).collect();
        Err(Self { name: one_line(name), what, candidates })
    }
}

/// Removes from instances of one name those that are being released, if their tenant has given that name to another.
/// `describe` returns an instance's tenant, and whether it is being released.
pub fn leave_out_succeeded<T>(namesakes: &mut Vec<T>, describe: impl Fn(&T) -> (&str, bool)) {
    let kept = namesakes.iter().map(&describe).filter(|(_, is_released)| !is_released);
    let with_successor: Vec<String> = kept.map(|(tenant, _)| tenant.to_owned()).collect();
    namesakes.retain(|one| {
        let (tenant, is_released) = describe(one);
        !is_released || with_successor.iter().all(|other| other != tenant)
    });
}
