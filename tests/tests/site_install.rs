//! What an installer and those who keep a site see of the real programs: enrolment, logs and traces.

use std::fs;

use anyhow::{Context as _, Result, ensure};
use opentelemetry_proto::tonic::collector::trace::v1::{
    ExportTraceServiceRequest, ExportTraceServiceResponse,
    trace_service_server::{TraceService, TraceServiceServer},
};
use testbed::{Binaries, SECS, Site, SitePlan, on_prepared, on_site, until};
use tonic::{
    Request, Response, Status,
    transport::{Server, server::TcpIncoming},
};

#[tokio::test]
async fn a_dpu_without_a_certificate_enrols_with_a_token() -> Result<()> {
    let site = Site::prepare(SitePlan { tls: true, ..SitePlan::new(1, 1) }, Binaries::ready(false)?)?;
    on_prepared(site, async |site| {
        let host = site.host(0)?;
        let [cert, key, token] =
            ["pem", "key", "token"].map(|end| site.directory().join(format!("dpus/host-1-dpu0.{end}")));
        fs::remove_file(&cert)?;
        fs::remove_file(key)?;
        fs::write(&token, "enrol-guessed")?;
        site.start().await?;
        let agent = site.agent(host.primary()?)?;
        let refused = "this DPU is not enrolled: PermissionDenied: the token is not valid";
        until("the refusal", SECS, async || Ok(agent.log().contains(refused).then_some(()))).await?;

        let said = site.must("dpu token host-1 --for 10m")?;
        let (secret, note) = said.split_once('\n').context("one line")?;
        ensure!(note.ends_with("once for host-1-dpu0; it is not shown again\n"), "{said}");
        fs::write(&token, secret)?;
        site.dpus_ready(&host, SECS).await?;
        ensure!(cert.exists() && !token.exists(), "the certificate has not replaced the token");
        ensure!(site.must("events --who host-1-dpu0")?.contains("enrolled with a token, from 127.0.0.1"));
        ensure!(!site.tails().contains(secret), "the token is in a log");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn refused_clients_are_logged_by_name() -> Result<()> {
    on_site(SitePlan { tls: true, ..SitePlan::new(1, 1) }, async |site| {
        let other = site.directory().join("other");
        site.must(&format!("pki init other --dir {}", other.display()))?;
        site.must(&format!("pki issue operator eve --dir {}", other.display()))?;
        for (who, logged) in
            [("other/eve", "claims_to_be=\"eve\""), ("dpus/host-1-dpu0", "call=\"/site.Site/ListVpcs\" client=")]
        {
            ensure!(!site.sitectl_as("vpc list", who)?.0, "{who} was served");
            until(logged, SECS, async || Ok(site.controller.log().contains(logged).then_some(()))).await?;
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_tenants_stay_is_logged_with_ids_and_without_errors() -> Result<()> {
    on_site(SitePlan::new(1, 1), async |site| {
        let host = site.ready_host().await?;
        let instance = site.rent(&host).await?;
        site.reaches(&host, "Assigned/Ready", SECS).await?;
        let mut release =
            Request::new(proto::forge::InstanceReleaseRequest { id: instance.id.clone(), ..Default::default() });
        release.metadata_mut().insert(proto::REQUEST_ID, "ticket-7".parse()?);
        let answer = site.tenant()?.release_instance(release).await?;
        ensure!(answer.metadata().get(proto::REQUEST_ID).is_some_and(|id| id == "ticket-7"), "{answer:?}");
        until("the release", SECS, async || Ok(site.instance(&instance).await?.is_none().then_some(()))).await?;

        let log = site.controller.log();
        let has = |parts: &[&str]| log.lines().any(|line| parts.iter().all(|part| line.contains(part)));
        ensure!(has(&["request{id=ticket-7 call=\"ReleaseInstance\"", "the site was changed"]), "{log}");
        let moves = site.history(&host).await?;
        let entered = moves.iter().find(|entry| entry.to == "Assigned/Ready").context("no such move")?;
        let decision = format!("decision{{id=host-1/{} rules=", entered.state_version);
        ensure!(has(&[&decision, "host moved", "from=Assigned/Ready"]), "{decision}\n{log}");
        ensure!(!has(&["ERROR"]), "{log}");
        Ok(())
    })
    .await
}

/// Passes on each span that it gets, as its name and those of its events.
struct Collector(std::sync::mpsc::Sender<Vec<String>>);

#[tonic::async_trait]
impl TraceService for Collector {
    async fn export(
        &self,
        request: Request<ExportTraceServiceRequest>,
    ) -> Result<Response<ExportTraceServiceResponse>, Status> {
        let scopes = request.into_inner().resource_spans.into_iter().flat_map(|resource| resource.scope_spans);
        for span in scopes.flat_map(|scope| scope.spans) {
            let _ = self.0.send([span.name].into_iter().chain(span.events.into_iter().map(|it| it.name)).collect());
        }
        Ok(Response::new(ExportTraceServiceResponse::default()))
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_and_decisions_reach_a_collector_of_traces() -> Result<()> {
    let (incoming, (sender, spans)) = (TcpIncoming::bind("127.0.0.1:0".parse()?)?, std::sync::mpsc::channel());
    let plan = SitePlan { otlp: Some(format!("http://{}", incoming.local_addr()?)), ..SitePlan::new(1, 1) };
    tokio::spawn(Server::builder().serve_with_incoming(TraceServiceServer::new(Collector(sender)), incoming));
    on_site(plan, async |site| {
        site.rent(&site.ready_host().await?).await?;
        let mut missing = vec![["request", "the site was changed"], ["decision", "host moved"]];
        until("the traces", SECS, async || {
            for span in spans.try_iter() {
                missing.retain(|parts| !parts.iter().all(|part| span.iter().any(|name| name == part)));
            }
            Ok(missing.is_empty().then_some(()))
        })
        .await
    })
    .await
}
