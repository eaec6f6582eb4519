//! The tables of each class of BMCs.

use super::{
    ami, dell, hpe, lenovo, nvidia, supermicro,
    tables::{Attribute, Part},
};
use crate::Class;

/// BIOS attributes of a class.
pub(crate) fn bios(class: Class) -> &'static [Attribute<'static>] {
    match class {
        Class::Dell => dell::BIOS,
        Class::Hpe => hpe::BIOS,
        Class::LenovoXcc => lenovo::BIOS,
        Class::LenovoAmi | Class::Ami => ami::BIOS,
        Class::Supermicro => supermicro::BIOS,
        Class::Viking => nvidia::VIKING,
        Class::Grace => nvidia::GRACE,
        Class::BlueField => nvidia::BLUEFIELD,
        Class::Generic => &[],
    }
}

/// The parts of a class's lockdown, in the order in which they are locked; empty if it has no lockdown.
pub(crate) fn lockdown(class: Class) -> &'static [Part<'static>] {
    match class {
        Class::Dell => dell::LOCKDOWN,
        Class::Hpe => hpe::LOCKDOWN,
        Class::LenovoXcc => lenovo::LOCKDOWN,
        Class::LenovoAmi => lenovo::LOCKDOWN_AMI,
        Class::Ami => ami::LOCKDOWN,
        Class::Supermicro => supermicro::LOCKDOWN,
        Class::Viking => nvidia::LOCKDOWN_VIKING,
        Class::Grace | Class::BlueField | Class::Generic => &[],
    }
}

/// The attribute that resets a BIOS to its defaults, for BIOSes that have no action for that.
pub(crate) fn defaults(class: Class) -> Option<(&'static str, &'static str)> {
    match class {
        Class::LenovoAmi | Class::Ami => Some(("RECV000", "Enabled")),
        Class::BlueField => Some(("ResetEfiVars", "true")),
        _ => None,
    }
}

/// Default user and password of a class; `None` if they are on each machine's label.
pub(crate) fn login(class: Class) -> Option<(&'static str, &'static str)> {
    match class {
        Class::Dell => Some(("root", "calvin")),
        Class::LenovoXcc => Some(("USERID", "PASSW0RD")),
        Class::Viking => Some(("admin", "admin")),
        Class::Grace | Class::BlueField => Some(("root", "0penBmc")),
        Class::Hpe | Class::LenovoAmi | Class::Ami | Class::Supermicro | Class::Generic => None,
    }
}

/// Id of the default user's account, if it is always the same.
pub(crate) fn account(class: Class) -> Option<&'static str> {
    match class {
        Class::LenovoXcc => Some("1"),
        Class::Viking => Some("2"),
        Class::Grace | Class::BlueField => Some("root"),
        _ => None,
    }
}

/// Name of the UEFI password of the administrator, for `Bios.ChangePassword`.
pub(crate) fn password_name(class: Class) -> &'static str {
    match class {
        Class::Dell => "SetupPassword",
        Class::LenovoXcc => "UefiAdminPassword",
        Class::LenovoAmi | Class::Ami => "SETUP001",
        Class::Viking | Class::Grace => "AdminPassword",
        Class::Hpe | Class::Supermicro | Class::Generic | Class::BlueField => "AdministratorPassword",
    }
}
