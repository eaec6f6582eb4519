//! The rule engine: a pack of declarations becomes an immutable [`RuleSet`] that decides what happens to a host.
//!
//! [`load_pack`] loads and checks a pack. [`RuleSet::decide`] is a pure function of a [`Snapshot`]. [`fact_dictionary`]
//! lists the facts that rules can read; `docs/rule-language.md` explains how to write rules.
//!
//! There are five layers, each of which imports only those before it: `ir` (plain data), `lang` (from scripts to data)
//! and `eval` (from data and a snapshot to decisions), which do not import each other, `suite` (tests, graph and
//! comparison of packs), and `prove` (what a pack can do to any host).

mod eval;
mod ir;
mod lang;
mod load;
mod prove;
mod released;
mod suite;

pub use eval::{RuleSet, decide::Fallback, steps::StepStatus, track::Seen, unsupplied::UnsetSwitch};
pub use ir::{
    decision::{Action, Argument, Decision, Delete, DpuStep, FailureChange, Fault, FaultKind, Go, OnFailure, Wait},
    diagnostic::{Diagnostic, LoadError, Place},
    harm::{
        deed::{Deed, Deeds, Requested},
        kinds::Harm,
    },
    operators::version_numbers,
    pack::{Pack, StateKind},
    purpose::{Purpose, PurposeKind},
    purposes::Purposes,
    release_line::{extended_release, extends_line, stated_releases, with_release},
    signature::{ArgumentType, Impact, KnownAction, KnownArgument},
    site::{
        BEFORE_WIPE, SHIPPED_DIR, SITE_ORDERS, STEP_RECORDS, StepTerms, is_step_progress, is_step_run,
        is_waiting_phase, step_of_record,
    },
    snapshot::{
        ActionRecord, ActionStatus, Answer, Area, Attestation, Bmc, CauseNow, Consent, Credentials, Decommission,
        DpfPhase, Dpu, DpuHealth, Fact, FactId, FactType, Failure, Firmware, Hardware, HardwareHealth, HealthAlert,
        HealthReport, HealthSuccess, Host, HostHealth, Infiniband, InstallMethod, InstallTask, Instance, JobState,
        Lockdown, MaintenanceOperation, Measurement, Micros, PowerRequest, PowerState, Reported, Requests, Rotation,
        ScriptStatus, SecureBoot, Sensors, Site, Snapshot, State, Supplier, TaskState, Tenancy, TpmStatus, UpdatePhase,
        Updates, UploadStatus, Validation, Value, Vendor, Weekday, fact_dictionary,
    },
    state_path::StatePath,
    trace::{AlertSeen, ArmResult, ArmTrace, Decided, Explanation, FactSeen, Trace, TraceStep},
    view::{BootChoice, BootTarget, ConsoleUse, Prevented, ScoutTask, TenantState},
};
pub use lang::{files::read_pack_files, format::format, load::verbs, options::LoadOptions};
pub use load::{load_files, load_pack, load_pack_with};
pub use prove::{
    Cause, Comparison, Consequence, HarmProof, HarmSite, ImpactOf, Proof, Safety, Sameness, Verdict, Violation,
    WayStep, compare, lost_alerts,
};
pub use suite::{
    CaseResult, Expectation, ExpectedAction, ExpectedDpu, SuiteResult, UntestedArm,
    diff::{Change, ChangeKind, diff, invariant_changes, purpose_changes, site_diff},
    graph::{Graph, GraphAction, GraphArm, GraphRule, GraphState},
    read_tests, test_snapshots,
};
