//! The table of who reached whom beside who should. Pure.

use std::fmt;

/// One expectation, and what was seen.
#[derive(Debug, Default)]
pub(crate) struct Row {
    pub(crate) from: String,
    pub(crate) to: String,
    pub(crate) what: String,
    pub(crate) should: String,
    pub(crate) seen: String,
    /// The answer of `sitectl instance reach`, if it was asked.
    pub(crate) reach: Option<String>,
    /// Whether all of these agree.
    pub(crate) agrees: bool,
    pub(crate) why: String,
}

pub(crate) fn header() -> String {
    line(["", "from", "to", "probe", "should", "seen", "reach", ""])
}

impl Row {
    /// A probe's row, from whether it should arrive, whether it did, and whether `sitectl` permits it.
    pub(crate) fn judged(self, should: bool, seen: bool, reach: Option<Result<bool, String>>) -> Self {
        let word = |arrives| if arrives { "arrives" } else { "blocked" }.to_owned();
        let agrees = seen == should && reach.as_ref().is_none_or(|reach| *reach == Ok(should));
        let (reach, why) = match reach {
            Some(Err(error)) => (Some("error".into()), format!("{} ({error})", self.why)),
            Some(Ok(permitted)) => (Some(word(permitted)), self.why),
            None => (None, self.why),
        };
        Self { should: word(should), seen: word(seen), reach, agrees, why, ..self }
    }
}

/// Whether some probes that should arrive have not, and no other has. Each pair is "should" and "seen".
pub(crate) fn only_lacks(probes: impl Iterator<Item = (bool, bool)>) -> bool {
    let mut seen_when_wrong = probes.filter(|(should, seen)| should != seen).map(|(_, seen)| seen).peekable();
    seen_when_wrong.peek().is_some() && !seen_when_wrong.any(|seen| seen)
}

impl fmt::Display for Row {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (mark, reach) = (if self.agrees { "ok" } else { "WRONG" }, self.reach.as_deref().unwrap_or("-"));
        out.write_str(&line([mark, &self.from, &self.to, &self.what, &self.should, &self.seen, reach, &self.why]))
    }
}

fn line([mark, from, to, what, should, seen, reach, why]: [&str; 8]) -> String {
    format!("  {mark:5} {from:7} {to:12} {what:29} {should:8} {seen:8} {reach:8} {why}").trim_end().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leak_is_never_a_mere_lack() {
        let (arrives, blocked, missing, leak) = ((true, true), (false, false), (true, false), (false, true));
        assert!(only_lacks([arrives, missing, blocked].into_iter()));
        for probes in [[arrives, blocked], [arrives, leak], [missing, leak], [leak, missing]] {
            assert!(!only_lacks(probes.into_iter()), "{probes:?}");
        }
    }

    #[test]
    fn a_row_agrees_only_if_packet_and_answer_both_do() {
        let agrees = |should, seen, reach| Row::default().judged(should, seen, reach).agrees;
        for should in [false, true] {
            assert!(agrees(should, should, None) && agrees(should, should, Some(Ok(should))));
            assert!(!agrees(should, !should, None) && !agrees(should, !should, Some(Ok(should))));
            assert!(!agrees(should, should, Some(Ok(!should))) && !agrees(should, should, Some(Err("no".into()))));
        }
    }
}
