//! What the stand-in for NVUE answers, each with its source or marked as a guess, and the switches for what the sources
//! leave open. No real NVUE was available.
//!
//! | source | what it is |
//! |---|---|
//! | reference | CumulusNetworks/docs: the NVUE command reference and the guide "NVUE API"; about switches |
//! | NICo | dsx-ai-factory/infra-controller: its agent, its NVUE client and logs in its pull requests; about HBN |
//! | napalm | the driver napalm-cumulus, and a log of a switch that it drove |
//! | gpncfg, nv-config-manager | two REST clients for switches |
//!
//! | command | answer | source | switch |
//! |---|---|---|---|
//! | `config replace` | `created [rev_id: N]` | reference; a guess for HBN | `names_revisions` |
//! | `config replace`, bad file | `Error: …` on standard error, status 1 | NICo | |
//! | `config replace`, a refused form | the same | a guess | `refuses_at_replace` |
//! | `config show` | the applied configuration | reference; a guess for HBN | |
//! | `config diff` | YAML, or nothing | NICo | |
//! | `config diff` | a difference that the apply does not see | NICo; its text is a guess | `phantom_diff` |
//! | `config diff empty REVISION` | the whole configuration | reference; a guess for HBN | `prints_revisions` |
//! | `config apply -y` | `applied [rev_id: N]` | reference; a guess for HBN | `reports_apply` |
//! | `config apply -y`, equal revision | [`NO_DIFF`], status 0, nothing is applied | NICo | |
//! | `config apply -y`, nothing pending | the same | a guess | |
//! | `config apply`, invalid | `Invalid config [rev_id: N]` and reasons | public logs of switches | |
//! | `config apply`, broken off | `Failed to apply [rev_id: N]` | a guess | |
//! | `config apply` during a trial | [`BUSY`], or it is applied | a guess | `applies_during_trial` of the scenario |
//! | `config apply` during another apply | waits for its turn | gpncfg | |
//! | `config apply --confirm` | [`trial_notice`], without a revision | reference, reworded; a guess for HBN | `trials` |
//! | `config apply --confirm-yes`, `-no` | nothing, or the state | a guess | `reports_trial_end` |
//! | the same without a trial | [`unknown_state`] | napalm; its status is a guess | |
//! | `config apply --confirm-status`, `config save`, `config history` | | guesses; the agent does not use them | |
//! | `config detach` | nothing | a guess; NICo uses the command | |
//! | `config revision -o json` | states by revision | napalm; a guess for HBN | `lists_revisions` |
//! | `show system -o json` | `build` | NICo, by REST | |
//! | `show interface -o json`, `show vrf default router bgp neighbor` | | reference; a guess for HBN | `shows_state` |
//! | a command that is not known | [`unknown_word`] | a guess | |
//!
//! | request | answer | source | switch |
//! |---|---|---|---|
//! | POST a revision, DELETE and PATCH the root, diff, apply, poll | | reference, NICo | |
//! | GET the root | has `header` | public captures; not known with `filled=false` | `rest_header` |
//! | apply an equal revision | `invalid`, with [`NO_DIFF`] as an issue of severity `info` | tests of a public client | |
//! | GET all revisions | states by revision | gpncfg; a guess for HBN | `lists_revisions` |
//! | DELETE a revision | 405 | NICo for HBN, the status is a guess; switches do it | `deletes_revisions` |
//! | apply with `state-controls` | state `confirm`; ended by `confirm_yes` or `confirm_fail` | gpncfg | `trials` |
//! | the same | state `ays`; ended by `apply` with `ays_yes` or `ays_no` | nv-config-manager | `trial_asks` |
//! | the same with `auto-prompt.confirm` | confirmed at once | a guess | |
//! | an apply that breaks off | `apply_fail`, or stays in `ignore_fail` and blocks others | gpncfg | `asks_to_ignore` |
//! | state `ignore_fail_no` | ends as `apply_fail` | a guess | |

use serde::{Deserialize, Serialize};

/// The answer to applying a revision that equals the applied one.
pub(crate) const NO_DIFF: &str = "config apply executed with no config diff";

/// The answer to an apply while NVUE waits for an answer about another revision.
pub(crate) const BUSY: &str = "Error: Another configuration waits to be confirmed.\n";

/// A difference that only `nv config diff` sees.
pub(crate) const PHANTOM: &str = "- set: {system: {config: {auto-save: {enable: 'on'}}}}";

/// The answer to an apply on trial.
pub(crate) fn trial_notice(time: &str) -> String {
    format!(
        "Applied configuration will be rolled back after {time} unless confirmed.\n\n\
         To keep this configuration, use\n\n    nv config apply [<revision>] --confirm-yes\n"
    )
}

/// The answer to ending the trial of a revision that is in another state.
pub(crate) fn unknown_state(state: &str) -> String {
    format!("Unknown state: '{state}'\n")
}

/// The answer to a word of a command that this release does not have.
pub(crate) fn unknown_word(word: &str) -> String {
    format!("Error: '{word}' is not one of the words that may follow\n")
}

/// What the sources leave open about NVUE's answers. The defaults are what the sources show for switches.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[allow(clippy::struct_excessive_bools, reason = "independent switches")]
pub struct NvAnswers {
    /// What becomes of an apply on trial.
    pub trials: Trials,
    /// Whether `nv config replace` prints the revision that it has opened.
    pub names_revisions: bool,
    /// Whether revisions can be listed.
    pub lists_revisions: bool,
    /// Whether `nv config diff` takes revisions as arguments.
    pub prints_revisions: bool,
    /// Whether a successful apply prints anything.
    pub reports_apply: bool,
    /// Whether confirming and rolling back print anything.
    pub reports_trial_end: bool,
    /// Whether every diff has a difference that an apply does not see.
    pub phantom_diff: bool,
    /// Whether `nv show` has the state of links and sessions.
    pub shows_state: bool,
    /// REST: whether a configuration has a header, which names its revision.
    pub rest_header: bool,
    /// REST: whether a revision can be deleted.
    pub deletes_revisions: bool,
    /// REST: whether a revision on trial is in the state `ays` instead of `confirm`.
    pub trial_asks: bool,
    /// REST: whether an apply that breaks off waits in `ignore_fail` for an answer.
    pub asks_to_ignore: bool,
    /// What HBN does not take, although Cumulus Linux does. The words of each refusal are a guess.
    pub refuses: Vec<Refusal>,
    /// Whether `nv config replace` refuses these forms, and not only the apply. Which step does so on HBN is a guess.
    pub refuses_at_replace: bool,
}

/// A form that no source shows on HBN.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Refusal {
    /// `link state down`.
    LinkDown,
    /// A range of ports in a list for what leaves a port. The guide of Cumulus Linux has them only for what enters.
    OutboundRanges,
    /// `ip neighbor-discovery`.
    NeighborDiscovery,
    /// `prefix-limits`.
    PrefixLimits,
    /// `conntrack related`.
    Related,
    /// `conntrack` in a rule that names no port. NICo tracks only TCP and UDP to a named port.
    TrackingWithoutPort,
    /// `icmpv6-type`.
    Icmpv6Type,
    /// `cl-acltool`: a wildcard other than `swp+` and `bond+`, which are those of the same guide.
    Wildcards,
}

/// What becomes of an apply on trial.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Trials {
    /// It runs until it is confirmed or rolled back.
    Work,
    /// It is refused with an error that names the option.
    Refused,
    /// It fails with an error that does not say why.
    Fail,
    /// It is applied permanently.
    Ignored,
}

impl Default for NvAnswers {
    fn default() -> Self {
        Self {
            trials: Trials::Work,
            names_revisions: true,
            lists_revisions: true,
            prints_revisions: true,
            reports_apply: true,
            reports_trial_end: false,
            phantom_diff: false,
            shows_state: true,
            rest_header: false,
            deletes_revisions: true,
            trial_asks: false,
            asks_to_ignore: false,
            refuses: Vec::new(),
            refuses_at_replace: false,
        }
    }
}
