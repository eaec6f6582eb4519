//! Converts values of BMCs into those that rules know. Pure.

use bmc::{Class, Lockdown, PowerState, SecureBoot, TaskState};

/// Yes or no.
pub(super) fn answer(yes: bool) -> &'static str {
    if yes { rules::Answer::Yes } else { rules::Answer::No }.as_str()
}

pub(super) fn power(power: PowerState) -> &'static str {
    crate::power::power_word(power).as_str()
}

pub(super) fn secure_boot(read: SecureBoot) -> &'static str {
    match read {
        SecureBoot::Enabled => rules::SecureBoot::Enabled,
        SecureBoot::Disabled => rules::SecureBoot::Disabled,
        SecureBoot::Pending => rules::SecureBoot::Pending,
        SecureBoot::Incomplete => rules::SecureBoot::MissingData,
    }
    .as_str()
}

/// State of a task that installs an image.
pub(super) fn install_task(state: TaskState) -> &'static str {
    match state {
        TaskState::New | TaskState::Scheduled => rules::InstallTask::New,
        TaskState::Starting => rules::InstallTask::Starting,
        TaskState::Running => rules::InstallTask::Running,
        TaskState::Completed => rules::InstallTask::Completed,
        // A task that the BMC has forgotten no longer runs.
        TaskState::Exception | TaskState::Interrupted | TaskState::Missing => rules::InstallTask::Exception,
        TaskState::Other => rules::InstallTask::Other,
    }
    .as_str()
}

/// State of a firmware update.
pub(super) fn firmware_task(state: TaskState) -> &'static str {
    match state {
        TaskState::New | TaskState::Scheduled | TaskState::Starting => rules::TaskState::New,
        TaskState::Running => rules::TaskState::Running,
        TaskState::Completed => rules::TaskState::Completed,
        TaskState::Interrupted => rules::TaskState::Interrupted,
        TaskState::Exception => rules::TaskState::Failed,
        TaskState::Missing => rules::TaskState::Missing,
        TaskState::Other => rules::TaskState::QueryError,
    }
    .as_str()
}

/// State of a job.
pub(super) fn job(state: TaskState) -> &'static str {
    match state {
        // Accepted, but not scheduled yet.
        TaskState::New => rules::JobState::None,
        TaskState::Scheduled => rules::JobState::Scheduled,
        TaskState::Starting | TaskState::Running => rules::JobState::Running,
        TaskState::Completed => rules::JobState::Completed,
        TaskState::Exception | TaskState::Interrupted => rules::JobState::Failed,
        TaskState::Missing | TaskState::Other => rules::JobState::QueryError,
    }
    .as_str()
}

pub(super) fn lockdown(read: Lockdown) -> &'static str {
    match read {
        Lockdown::Disabled => rules::Lockdown::Disabled,
        Lockdown::Partial => rules::Lockdown::Partial,
        Lockdown::Enabled => rules::Lockdown::Enabled,
        Lockdown::Unsupported => rules::Lockdown::Unsupported,
    }
    .as_str()
}

/// The vendor, as rules distinguish them.
pub(super) fn vendor(class: Class) -> &'static str {
    match class {
        Class::Dell => rules::Vendor::Dell,
        Class::Hpe => rules::Vendor::Hpe,
        Class::LenovoXcc | Class::LenovoAmi => rules::Vendor::Lenovo,
        Class::Supermicro => rules::Vendor::Supermicro,
        Class::Viking | Class::Grace | Class::BlueField => rules::Vendor::Nvidia,
        Class::Ami | Class::Generic => rules::Vendor::Other,
    }
    .as_str()
}
