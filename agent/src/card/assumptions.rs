//! What the answers to the samples say about each key that `docs/reference/details-site.md` assumes of HBN. Pure.

use super::{
    offers::Answer,
    report::{CardRow, RowOutcome},
    samples::Sample,
};
use crate::render::Detour;

struct Assumption {
    subject: &'static str,
    sample: Sample,
    evidence: Evidence,
}

/// How the refusal of a key shows.
enum Evidence {
    /// NVUE takes the sample only with one of these detours.
    Detours(&'static [Detour]),
    /// The key has no detour, so NVUE refuses the sample although it takes these plainer ones.
    Beyond(&'static [Sample]),
}

const KEYS: [Assumption; 8] = [
    Assumption {
        subject: "a range of ports",
        sample: Sample::PortRange,
        evidence: Evidence::Detours(&[Detour::SinglePorts]),
    },
    Assumption {
        subject: "`link state down`",
        sample: Sample::Quarantine,
        evidence: Evidence::Detours(&[Detour::WithoutLinkDown, Detour::WithoutPorts]),
    },
    Assumption {
        subject: "`ip neighbor-discovery`",
        sample: Sample::Ipv6,
        evidence: Evidence::Detours(&[Detour::AdvertiseBySnippet]),
    },
    Assumption {
        subject: "`conntrack related`",
        sample: Sample::StatefulGroup,
        evidence: Evidence::Detours(&[Detour::WithoutIcmpErrors]),
    },
    Assumption {
        subject: "`prefix-limits`",
        sample: Sample::RouteLimit,
        evidence: Evidence::Detours(&[Detour::WithoutRouteLimits]),
    },
    Assumption {
        subject: "`conntrack` without a port, and for ICMP",
        sample: Sample::StatefulGroup,
        evidence: Evidence::Beyond(&[Sample::Bridged]),
    },
    Assumption {
        subject: "`icmpv6-type`, `conntrack` for IPv6",
        sample: Sample::Ipv6Group,
        evidence: Evidence::Beyond(&[Sample::Ipv6, Sample::StatefulGroup]),
    },
    Assumption {
        subject: "a static route to a host",
        sample: Sample::BridgedPublicAddress,
        evidence: Evidence::Beyond(&[Sample::Bridged]),
    },
];

/// Returns a row for each assumed key of NVUE's file.
pub(super) fn keys(answers: &[(Sample, Answer)]) -> Vec<CardRow> {
    KEYS.iter().map(|assumption| assumption.row(answers)).collect()
}

/// Returns the rows that no check of a single card can settle.
pub(super) fn needing_traffic() -> [CardRow; 2] {
    ["access lists count in the order of their names", "the hardware forwards to a public address"]
        .map(|subject| CardRow::not_checked(subject, "only traffic shows it"))
}

impl Assumption {
    fn row(&self, answers: &[(Sample, Answer)]) -> CardRow {
        let answer_to = |sample| answers.iter().find(|(known, _)| *known == sample).map(|(_, answer)| answer);
        let is_accepted = |sample: &Sample| matches!(answer_to(*sample), Some(Answer::Accepted(_)));
        let not_checked =
            |how| CardRow::not_checked(self.subject, &format!("the sample `{}` {how}", self.sample.name()));
        match (answer_to(self.sample), &self.evidence) {
            (Some(Answer::Accepted(taken)), Evidence::Detours(own)) => {
                match taken.iter().rfind(|detour| own.contains(detour)) {
                    Some(detour) => CardRow::new(self.subject, RowOutcome::Fallback, fallback(*detour)),
                    None => CardRow::new(self.subject, RowOutcome::Accepted, ""),
                }
            }
            (Some(Answer::Accepted(_)), Evidence::Beyond(_)) => CardRow::new(self.subject, RowOutcome::Accepted, ""),
            (Some(Answer::Refused(_)), Evidence::Beyond(plainer)) if plainer.iter().all(is_accepted) => {
                CardRow::new(self.subject, RowOutcome::Refused, "the agent has no fallback")
            }
            (Some(Answer::Refused(_)), _) => not_checked("is refused, perhaps for another reason"),
            (Some(Answer::NotChecked(_)) | None, _) => not_checked("is not checked"),
        }
    }
}

fn fallback(detour: Detour) -> &'static str {
    match detour {
        Detour::SinglePorts => "the agent writes a rule for each port",
        Detour::AdvertiseBySnippet => "the agent uses a snippet of `frr.conf`",
        Detour::WithoutIcmpErrors => "the agent leaves it out, so security groups block ICMP errors",
        Detour::WithoutRouteLimits => "the agent leaves it out, so a host can announce any number of routes",
        Detour::WithoutLinkDown => "the agent uses lists that deny everything",
        Detour::WithoutPorts => "the agent leaves the host's ports out",
    }
}
