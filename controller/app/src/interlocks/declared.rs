//! The findings that this crate declares. `fleet::declared` has the others, and says what the lists decide.

use fleet::declared::Declaration;

use super::{
    custody::LOST_HAND_OVER,
    kept_disks::KeptDisks,
    other_instance::{LOST_RELEASE, OTHER_INSTANCE},
    pass::OperatorPass,
    retirement::Retirement,
    served::Served,
    tenancy::{RETURN, Tenancy},
    unknown_tenant::FENCED_QUARANTINE,
};
use crate::{bmc_identity, findings, firmware, power, supernics};

/// All declarations of this crate. A site gives them to its store, which ends the findings and corrects their times.
pub(crate) const DECLARED_FINDINGS: &[Declaration] = &[
    Declaration::of(&Tenancy::FINDING),
    Declaration::of(&RETURN),
    Declaration::of(&LOST_HAND_OVER),
    Declaration::of(&FENCED_QUARANTINE),
    Declaration::of(&Served::BEFORE_QUARANTINE),
    Declaration::of(&OTHER_INSTANCE),
    Declaration::of(&LOST_RELEASE),
    Declaration::of(&OperatorPass::FINDING),
    Declaration::of(&Retirement::FINDING),
    Declaration::of(&KeptDisks::FINDING),
    Declaration::of(&bmc_identity::IDENTITY),
    Declaration::of(&bmc_identity::DOUBT),
    Declaration::of(&findings::BootReading::FINDING),
    Declaration::of(&findings::CHALLENGED),
    Declaration::of(&findings::COUNT_TIMES),
    Declaration::of(&findings::DHCP_REPORTS),
    Declaration::of(&findings::ERROR_SINCE),
    Declaration::of(&findings::EVER_READ),
    Declaration::of(&findings::INSTANCE_REFUSAL),
    Declaration::of(&findings::LAST_RUNS),
    Declaration::of(&findings::REFUSALS),
    Declaration::of(&findings::FACTORY_RESET),
    Declaration::of(&findings::KeyedRequest::FINDING),
    Declaration::of(&findings::KnownAccounts::FINDING),
    Declaration::of(&findings::LOGIN_SHOWN),
    Declaration::of(&findings::Reached::FINDING),
    Declaration::of(&findings::RELOCK),
    Declaration::of(&findings::SILENT_SYSTEM),
    Declaration::of(&firmware::DpuUpdate::FINDING),
    Declaration::of(&firmware::SentFiles::FINDING),
    Declaration::of(&firmware::UpdateStep::FINDING),
    Declaration::of(&power::OFF_BY_OPERATOR),
    Declaration::of(&power::OFF_BY_TENANT),
    Declaration::of(&power::Watch::FINDING),
    Declaration::of(&supernics::LOCKS),
];

/// Returns the declarations of both crates.
pub(crate) fn declared_findings() -> impl Iterator<Item = Declaration> {
    DECLARED_FINDINGS.iter().chain(fleet::declared::ALL).copied()
}
