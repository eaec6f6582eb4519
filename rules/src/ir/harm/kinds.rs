//! The harms that no pack may do, with the words in which authors and operators read of them.

use crate::ir::signature::Impact;

/// Declares [`Harm`] from rows of: what must never happen, variant, name, interlock, impact, consequence, hint.
macro_rules! harms {
    ($(#[doc = $never:literal] $variant:ident, $name:literal, $interlock:literal, $impact:ident, $consequence:literal, $hint:literal;)*) => {
        /// Something that must never happen, whatever `never` lines a pack has.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize)]
        #[non_exhaustive]
        pub enum Harm {
            $(#[doc = $never] #[serde(rename = $name)] $variant,)*
        }

        impl Harm {
            /// Returns all harms, the gravest first.
            pub fn all() -> impl Iterator<Item = Self> {
                [$(Self::$variant),*].into_iter()
            }

            /// Returns the name that JSON uses.
            #[must_use]
            pub fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)* }
            }

            /// Returns what must never happen, as the title of an invariant.
            #[must_use]
            pub fn never(self) -> &'static str {
                match self { $(Self::$variant => $never.trim(),)* }
            }

            /// Returns the name of the interlock that holds or counts the harm at run time.
            #[must_use]
            pub fn interlock(self) -> &'static str {
                match self { $(Self::$variant => $interlock,)* }
            }

            /// Returns the impact of actions that are as grave.
            #[must_use]
            pub fn impact(self) -> Impact {
                match self { $(Self::$variant => Impact::$impact,)* }
            }

            /// Returns the harm in words that follow "can".
            #[must_use]
            pub fn consequence(self) -> &'static str {
                match self { $(Self::$variant => $consequence,)* }
            }

            /// Returns what the author of a rule can do about the harm.
            #[must_use]
            pub fn hint(self) -> &'static str {
                match self { $(Self::$variant => $hint,)* }
            }
        }
    };
}

harms! {
    /// An instance ends whose release nobody has requested
    EndsInstance, "ends_instance", "tenant", Destroys, "destroy an instance that nobody has released",
        "wait for `h.instance.deletion_requested`, or spare hosts with `h.instance.present`";
    /// A tenant's disks are erased, or its settings destroyed
    DestroysData, "destroys_data", "tenant", Destroys, "destroy a tenant's data or settings",
        "wait for `h.instance.deletion_requested`, or spare hosts with `h.instance.present`";
    /// A tenant's disk is installed unasked
    Reinstalls, "reinstalls", "tenant", Destroys, "destroy a tenant's system by an installation",
        "boot the installer only with `h.instance.install_pending`";
    /// A tenant gets a host that is not wiped
    HandsOverUnwiped, "hands_over_unwiped", "wipe", Destroys, "give a tenant a host that is not wiped",
        "send hosts with `h.tenancy.unwiped` to their cleanup first";
    /// A host leaves the site with a tenant's data
    LeavesUnwiped, "leaves_unwiped", "wipe", Destroys, "take a host out of the site with a tenant's data",
        "spare hosts with `h.instance.present` or `h.tenancy.unwiped`";
    /// A tenant's system runs on the admin network
    ExposesAdminNetwork, "exposes_admin_network", "tenant", Destroys, "put a tenant's system on the admin network",
        "restart the host into the discovery image first, and let it boot no disk until that is wiped";
    /// A free host is decommissioned or deleted unasked
    RetiresFreeHost, "retires_free_host", "fleet", Destroys, "destroy a free host by decommissioning or deleting it",
        "wait for an operator's request, or put `.may_retire(\"why\")` on the arm";
    /// A tenant's running system is interrupted unasked
    InterruptsTenant, "interrupts_tenant", "budget", Interrupts, "interrupt a tenant",
        "wait for a request such as `h.instance.reboot_requested`, spare hosts with `h.tenancy.in_use`, or \
         put `.may_interrupt(\"why\")` on the arm with the action";
    /// A tenant's host boots the discovery image in place of its system
    ReplacesSystem, "replaces_system", "tenant", Interrupts, "interrupt a tenant by booting the discovery image",
        "let a `boots(\"disk\", …)` line hold for the hosts of tenants in that state";
    /// A host is opened to its tenant unasked
    OpensHost, "opens_host", "tenant", Interrupts, "open a host to its tenant",
        "wait for a request (`h.tenancy.consent != \"nothing\"`), or spare hosts with `h.tenancy.in_use`";
    /// A tenant gets a host that has not been restarted on its network
    SkipsHandOver, "skips_hand_over", "tenant", Interrupts, "show a tenant a host that was not handed over",
        "lead the host through `network.use_tenant` and then through a restart";
    /// A stopped server is started unasked
    StartsStoppedServer, "starts_stopped_server", "tenant", Interrupts, "start a server that somebody has stopped",
        "start only hosts with `h.done(\"redfish.power_off\")`, or put `.may_interrupt(\"why\")` on the arm";
    /// Somebody's request or health report is dropped
    DropsRequest, "drops_request", "tenant", Interrupts, "drop somebody's request or health report",
        "end a request on the arm that carries it out, and remove only reports that the pack stores itself";
}

impl Harm {
    /// True if `may_interrupt` and the setting `exempt_rules` allow this harm.
    #[must_use]
    pub fn is_interruption(self) -> bool {
        matches!(self, Self::InterruptsTenant | Self::StartsStoppedServer)
    }
}
