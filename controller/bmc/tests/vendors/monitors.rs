//! Only a task's monitor tells of success by saying nothing.

use axum::{Json, Router, http::StatusCode};
use bmc::{Access, BmcClient, TaskState};
use serde_json::json;

use crate::client;

#[tokio::test]
async fn an_answer_without_a_state_ends_only_a_monitor() {
    let (monitor, done) = ("TaskService/TaskMonitors/4", Some(TaskState::Completed));
    for (path, status, body, state) in [
        (monitor, StatusCode::NO_CONTENT, json!({}), done),
        (monitor, StatusCode::OK, json!({ "Id": "4" }), done),
        ("TaskService/Tasks/4/Monitor", StatusCode::NO_CONTENT, json!({}), done),
        (monitor, StatusCode::OK, json!({ "TaskState": "Teleporting" }), Some(TaskState::Other)),
        ("TaskService/Tasks/4", StatusCode::NO_CONTENT, json!({}), None),
        ("Managers/iDRAC.Embedded.1/Jobs/JID_4", StatusCode::NO_CONTENT, json!({}), None),
    ] {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let access = Access { url: format!("http://{}", listener.local_addr().unwrap()), ..Access::default() };
        let answers = Router::new().fallback(async move || (status, Json(body)));
        tokio::spawn(async move { axum::serve(listener, answers).await.unwrap() });
        let read = client().task(&access, &format!("/redfish/v1/{path}")).await;
        assert_eq!(read.as_ref().ok().map(|task| task.state), state, "{path}, {status}: {read:?}");
    }
}
