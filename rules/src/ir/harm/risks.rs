//! The table of risks: for which hosts each deed is which harm, and which requests agree to it.

use super::{
    condition::Condition::{self, All, Any, AnyDpu, Done, Is, Not, StateFor, True},
    deed::{Deed, POWER_CYCLE, POWER_OFF, POWER_ON, RESET_BMC, RESTART, Requested},
    kinds::Harm,
};
use crate::ir::{
    pack::Pack,
    purpose::Purpose,
    purposes::Purposes,
    snapshot::{Bmc, Consent, Dpu, Failure, Host, Instance, Requests, Snapshot, Tenancy, Updates},
};

const HAS_DPUS: Condition = AnyDpu(&[]);
const ON_ADMIN_NETWORK: Condition = True(Host::use_admin_network);
const RELEASED: Condition = True(Instance::deletion_requested);
const RENTED: Condition = All(&[True(Instance::present), Not(&RELEASED)]);
/// The disks can have data of the present tenant.
const HANDED_OVER: Condition = All(&[True(Instance::present), Any(&[Not(&ON_ADMIN_NETWORK), True(Tenancy::in_use)])]);
const HAS_TENANT_DATA: Condition = Any(&[HANDED_OVER, True(Host::cleaning_due)]);
/// The state counts too, because the controller stores the tenancy only before the host's next decision.
const IN_USE: Condition = Any(&[True(Tenancy::in_use), All(&[Not(&ON_ADMIN_NETWORK), StateFor(Purpose::InUse)])]);
/// The tenant uses the host, and no request has taken it away.
const UNDISTURBED: Condition = All(&[RENTED, IN_USE, Is(Tenancy::consent, "nothing")]);
/// No work is under way that a request could have begun.
const AT_REST: Condition = Any(&[StateFor(Purpose::Free), StateFor(Purpose::InUse)]);

/// A deed is this harm for a host that meets all of `when`, and none of `unless`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Risk {
    pub(crate) harm: Harm,
    pub(crate) when: &'static [Condition],
    pub(crate) unless: &'static [Condition],
}

const ENDS_INSTANCE: Risk = Risk { harm: Harm::EndsInstance, when: &[RENTED], unless: &[] };
const CUTS_TENANT_OFF: Risk = Risk { harm: Harm::EndsInstance, when: &[RENTED, HANDED_OVER], unless: &[] };
const SHOWS_ADMIN_NETWORK: Risk =
    Risk { harm: Harm::SkipsHandOver, when: &[RENTED, HAS_DPUS, ON_ADMIN_NETWORK], unless: &[True(Tenancy::in_use)] };
const FORCED: &[Condition] = &[True(Requests::force_delete)];

impl Deed {
    /// Returns the deed's risks. The first that applies is the one that operators see.
    pub(crate) fn risks(self) -> &'static [Risk] {
        match self {
            Self::Harmless => &[],
            // A released instance goes to nobody, and the rules take it through its tenant's network to end it.
            Self::HandsOver { wipes_new_hosts: true } => &[Risk {
                harm: Harm::HandsOverUnwiped,
                when: &[True(Tenancy::unwiped)],
                unless: &[HANDED_OVER, RELEASED],
            }],
            Self::HandsOver { wipes_new_hosts: false } => &[Risk {
                harm: Harm::HandsOverUnwiped,
                when: &[True(Host::cleaning_due)],
                unless: &[HANDED_OVER, RELEASED],
            }],
            Self::ShowsInUse { restarts: true } => &[SHOWS_ADMIN_NETWORK],
            Self::ShowsInUse { restarts: false } => &[
                SHOWS_ADMIN_NETWORK,
                Risk {
                    harm: Harm::SkipsHandOver,
                    when: &[RENTED, HAS_DPUS],
                    unless: &[True(Tenancy::in_use), True(Tenancy::restarted)],
                },
            ],
            Self::LeavesTenantNetwork { restarts: true } => &[CUTS_TENANT_OFF],
            Self::LeavesTenantNetwork { restarts: false } => &[
                CUTS_TENANT_OFF,
                Risk {
                    harm: Harm::ExposesAdminNetwork,
                    when: &[True(Tenancy::system_may_run)],
                    unless: &[ON_ADMIN_NETWORK],
                },
            ],
            // The budget also counts how often each of these excuses is used.
            Self::Interrupts => &[Risk {
                harm: Harm::InterruptsTenant,
                when: &[UNDISTURBED],
                unless: &[
                    True(Instance::reboot_requested),
                    True(Requests::maintenance_approved),
                    True(Instance::installing),
                    True(Bmc::restart_unverified),
                    AnyDpu(&[Dpu::restart_unverified]),
                ],
            }],
            // Rules may end an interruption of their own: one in this state, or in a state that they have led to.
            Self::PowersOn => &[Risk {
                harm: Harm::StartsStoppedServer,
                when: &[UNDISTURBED, StateFor(Purpose::InUse), Is(Bmc::last_power_request, "off")],
                unless: &[True(Requests::maintenance_approved), True(Instance::reboot_requested), Done(POWER_OFF)],
            }],
            Self::Opens => &[Risk { harm: Harm::OpensHost, when: &[UNDISTURBED], unless: &[] }],
            // The wipe of a host that leaves the site was checked when it began to leave.
            Self::BootsDisk => &[Risk {
                harm: Harm::ExposesAdminNetwork,
                when: &[ON_ADMIN_NETWORK, HAS_DPUS, HAS_TENANT_DATA],
                unless: &[StateFor(Purpose::Decommissioning)],
            }],
            Self::BootsDiscovery => &[Risk { harm: Harm::ReplacesSystem, when: &[UNDISTURBED], unless: &[] }],
            Self::BootsInstaller => &[Risk {
                harm: Harm::Reinstalls,
                when: &[RENTED, HANDED_OVER],
                unless: &[True(Instance::install_pending), True(Instance::custom_ipxe_requested)],
            }],
            Self::SetsUp => &[Risk { harm: Harm::DestroysData, when: &[UNDISTURBED], unless: &[] }],
            Self::InstallsDpus => &[Risk {
                harm: Harm::DestroysData,
                when: &[RENTED, HANDED_OVER],
                unless: &[Is(Tenancy::consent, "dpu_installation")],
            }],
            Self::Destroys => &[Risk { harm: Harm::DestroysData, when: &[RENTED, HANDED_OVER], unless: &[] }],
            Self::Releases => &[ENDS_INSTANCE],
            Self::Decommissions => &[
                ENDS_INSTANCE,
                Risk { harm: Harm::LeavesUnwiped, when: &[HAS_TENANT_DATA], unless: &[] },
                Risk { harm: Harm::RetiresFreeHost, when: &[Not(&RENTED)], unless: &[True(Requests::decommission)] },
            ],
            Self::Deletes => &[
                Risk { harm: Harm::EndsInstance, when: &[RENTED], unless: FORCED },
                Risk { harm: Harm::LeavesUnwiped, when: &[HAS_TENANT_DATA], unless: FORCED },
                Risk {
                    harm: Harm::RetiresFreeHost,
                    when: &[Not(&RENTED), Not(&StateFor(Purpose::Decommissioning))],
                    unless: FORCED,
                },
            ],
            Self::Drops(work) => work.risks_of_dropping(),
            Self::RemovesForeignReport => &[Risk { harm: Harm::DropsRequest, when: &[], unless: &[] }],
        }
    }
}

impl Requested {
    fn risks_of_dropping(self) -> &'static [Risk] {
        /// Builds the risk for a request that is open while the first condition holds. The others excuse its end.
        macro_rules! while_open {
            ($is_open:expr $(, $excuse:expr)*) => {
                &[Risk { harm: Harm::DropsRequest, when: &[AT_REST, $is_open], unless: &[$($excuse),*] }]
            };
        }
        const RESTARTED: Condition = Any(&[Done(RESTART), Done(POWER_CYCLE), Done(POWER_OFF)]);
        match self {
            Self::Restart => while_open!(True(Instance::reboot_requested), RESTARTED, Not(&RENTED)),
            Self::Reinstallation => while_open!(True(Instance::custom_ipxe_requested), RESTARTED, Not(&RENTED)),
            Self::PowerOperation => {
                while_open!(True(Requests::maintenance), RESTARTED, Done(POWER_ON), Done(RESET_BMC))
            }
            Self::PowerOff => while_open!(Is(Requests::maintenance_operation, "power_off")),
            Self::PowerOn => while_open!(Is(Requests::maintenance_operation, "power_on")),
            Self::HostUpdate => while_open!(True(Requests::host_reprovision), True(Updates::host_requested)),
            Self::DpuUpdate => while_open!(AnyDpu(&[Dpu::reprovision_requested]), True(Updates::dpus_requested)),
            Self::Decommissioning => while_open!(True(Requests::decommission)),
            Self::Validation => while_open!(True(Requests::machine_validation)),
            Self::BootConfiguration => while_open!(True(Requests::boot_configuration)),
            Self::Reset => while_open!(True(Requests::reset)),
        }
    }
}

impl Risk {
    pub(crate) fn applies(&self, pack: &Pack, host: &Snapshot) -> bool {
        All(self.when).holds(&pack.purposes, host) && !Any(self.unless).holds(&pack.purposes, host)
    }
}

impl Consent {
    /// The levels that requests can give, the highest first, each with the open requests that give it.
    pub(crate) const GIVEN_BY: [(Self, Condition); 2] = [
        (
            Self::DpuInstallation,
            Any(&[
                AnyDpu(&[Dpu::reprovision_approved]),
                AnyDpu(&[Dpu::reprovision_started, Dpu::reprovision_restart_requested]),
            ]),
        ),
        (
            Self::Interruptions,
            Any(&[
                True(Requests::host_reprovision_approved),
                True(Instance::custom_ipxe_requested),
                All(&[True(Requests::retry), Not(&Is(Failure::cause, ""))]),
            ]),
        ),
    ];

    /// Returns the most that an open request agrees to on a tenant's host.
    #[must_use]
    pub fn of_open_requests(host: &Snapshot) -> Self {
        let given = Self::GIVEN_BY.into_iter().find(|(_, requests)| requests.holds(&Purposes::default(), host));
        given.map_or(Self::Nothing, |(consent, _)| consent)
    }
}

impl Pack {
    /// Returns the harm that a deed would do to this host.
    #[must_use]
    pub fn harm(&self, deed: Deed, host: &Snapshot) -> Option<Harm> {
        deed.risks().iter().find(|risk| risk.applies(self, host)).map(|risk| risk.harm)
    }

    /// True if a tenant uses the host, and no request has taken it away.
    #[must_use]
    pub fn is_undisturbed(&self, host: &Snapshot) -> bool {
        UNDISTURBED.holds(&self.purposes, host)
    }
}
