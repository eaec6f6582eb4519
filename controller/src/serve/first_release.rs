//! Settings whose default is another one on a site of release 3892588, the first one.

use fleet::Config;

/// Gives unset keys the behaviour of that release. Returns a warning if that turns a check off.
pub(super) fn keep_defaults(config: &mut Config) -> Option<&'static str> {
    config.unprefixed_metrics.get_or_insert(true);
    config.bmc.unknown_is_generic.is_none().then(|| {
        config.bmc.unknown_is_generic = Some(true);
        "the site comes from release 3892588, so a BMC whose vendor is not recognised counts as `generic`, and its BIOS \
         settings and lockdown are not checked; give such BMCs a `vendor` in the site file, and add to [bmc]: \
         unknown_is_generic = false"
    })
}
