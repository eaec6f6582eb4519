//! Progress of Redfish tasks and iDRAC jobs.

use nv_redfish_core::ModificationResponse;
use serde_json::Value;

use crate::{BmcError, transport::Call, words};

/// A task or job, as the BMC reports it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Task {
    /// Whether it runs, or how it has ended.
    pub state: TaskState,
    /// 0 to 100.
    pub percent: u8,
    /// All its messages, with the reason if it failed; empty if it has none.
    pub message: String,
}

/// State of a task or job.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TaskState {
    /// Accepted.
    New,
    /// It waits for a restart.
    Scheduled,
    /// About to run.
    Starting,
    /// Running.
    Running,
    /// Succeeded.
    Completed,
    /// Failed.
    Exception,
    /// Interrupted; it can be started again.
    Interrupted,
    /// The BMC does not know it, or has deleted it.
    Missing,
    /// An unknown state.
    Other,
}

/// Reads a task by its path: the task itself, or its monitor, which may only return an HTTP status.
pub(crate) async fn read(call: &Call<'_>, path: &str) -> Result<Task, BmcError> {
    Ok(read_with_resource(call, path).await?.0)
}

/// The same with the resource that it was read from; null if there was none.
pub(crate) async fn read_with_resource(call: &Call<'_>, path: &str) -> Result<(Task, Value), BmcError> {
    let plain = |state, percent| Ok((Task { state, percent, message: String::new() }, Value::Null));
    let is_monitor = is_monitor(path);
    let failed = |message| Ok((Task { state: TaskState::Exception, percent: 0, message }, Value::Null));
    let polled = match call.poll(path).await {
        // This is the task's result or a passing fault of the BMC. A result stays, or is deleted once it was read.
        Err(BmcError::Refused { status: 500, message, .. }) if is_monitor => match call.poll(path).await {
            Err(BmcError::Refused { status: 404 | 410 | 500, .. }) => return failed(message),
            again => again,
        },
        polled => polled,
    };
    let body = match polled {
        // A monitor ends with the response that the request would have got.
        Err(BmcError::Refused { status: 400 | 405..=407 | 409 | 411..=428 | 501, message, .. }) if is_monitor => {
            return failed(message);
        }
        Err(BmcError::Refused { status: 404 | 410, .. }) => return Ok((missing(), Value::Null)),
        Ok(ModificationResponse::Empty) if !is_monitor => return Err(call.unexpected(format!("{path} is empty"))),
        Ok(ModificationResponse::Empty) => return plain(TaskState::Completed, 100),
        Ok(ModificationResponse::Task(running)) => match running.task.map(|task| task.to_string()) {
            Some(task) if task != path => call.get(&task).await?.body,
            _ => return plain(TaskState::Running, 0),
        },
        Ok(ModificationResponse::Entity(body) | ModificationResponse::Message(body)) => body,
        Err(error) => return Err(error),
    };
    let mut task = of(&body);
    // A monitor that ends without returning a task means success.
    if is_monitor && body["TaskState"].is_null() && body["JobState"].is_null() {
        task.state = TaskState::Completed;
    }
    task.message = call.without_password(&task.message);
    Ok((task, body))
}

/// The path of a monitor can be any: `TaskMonitors/4`, `Tasks/4/Monitor`, `/taskmon/4`.
fn is_monitor(path: &str) -> bool {
    let path = path.to_ascii_lowercase();
    path.contains("monitor") || !["/tasks/", "/jobs/", "/jid_"].iter().any(|part| path.contains(part))
}

fn missing() -> Task {
    Task { state: TaskState::Missing, percent: 0, message: "the BMC does not know the task".to_owned() }
}

/// Reads the task or job with this id from the first collection that has it.
pub(crate) async fn by_id(call: &Call<'_>, collections: &[String], id: &str) -> Result<Task, BmcError> {
    for collection in collections {
        let task = read(call, &call.member(collection, id).await?).await?;
        if task.state != TaskState::Missing {
            return Ok(task);
        }
    }
    Ok(missing())
}

/// A task or job from its resource.
pub(crate) fn of(resource: &Value) -> Task {
    let word = |name: &str| resource[name].as_str();
    let message = words::messages(resource);
    let percent = resource["PercentComplete"].as_u64().unwrap_or_default().min(100);
    let failed = message.contains("initialization failure") || word("TaskStatus") == Some("Critical");
    let state = match word("TaskState").or(word("JobState")).unwrap_or_default() {
        "Completed" if failed => TaskState::Exception,
        "Scheduled" if failed => TaskState::Exception,
        "New" | "Pending" | "Scheduling" => TaskState::New,
        "Scheduled" => TaskState::Scheduled,
        "Starting" | "ReadyForExecution" => TaskState::Starting,
        "Running" | "Service" | "Stopping" | "Cancelling" | "Suspended" | "Downloading" | "Waiting" => {
            TaskState::Running
        }
        "Completed" => TaskState::Completed,
        "Interrupted" => TaskState::Interrupted,
        "Exception" | "Killed" | "Cancelled" | "Failed" | "CompletedWithErrors" | "RebootFailed" => {
            TaskState::Exception
        }
        _ => TaskState::Other,
    };
    Task { state, percent: u8::try_from(percent).unwrap_or(100), message }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_task_that_ended_badly_says_so_whatever_its_state_says() {
        for (resource, state, message) in [
            (json!({ "TaskState": "Running", "PercentComplete": 40 }), TaskState::Running, ""),
            (json!({ "TaskState": "Completed", "TaskStatus": "OK" }), TaskState::Completed, ""),
            (
                json!({ "TaskState": "Completed", "TaskStatus": "Critical", "Messages": [{ "Message": "Bad image." }] }),
                TaskState::Exception,
                "Bad image.",
            ),
            (
                json!({ "JobState": "Scheduled", "Message": "Task successfully scheduled." }),
                TaskState::Scheduled,
                "Task successfully scheduled.",
            ),
            (
                json!({ "JobState": "Scheduled", "Message": "Job processing initialization failure." }),
                TaskState::Exception,
                "Job processing initialization failure.",
            ),
            (json!({ "JobState": "CompletedWithErrors" }), TaskState::Exception, ""),
            (json!({ "TaskState": "Teleporting" }), TaskState::Other, ""),
            (json!({}), TaskState::Other, ""),
        ] {
            let task = of(&resource);
            assert_eq!((task.state, task.message.as_str()), (state, message), "{resource}");
        }
    }
}
