//! A DPU that still runs NICo's own agent: it registers, starts, and takes its host through its whole life.

use std::time::Duration;

use controller::{ForgeService, NicoAgent as Settings};
use proto::{
    MachineId,
    forge::{self, forge_server::Forge as _, forge_server::ForgeServer},
    site::{self, site_server::Site as _},
};
use tokio::{net::TcpListener, time::sleep};
use tonic::{
    Code, Request,
    transport::{Channel, Endpoint, Server, server::TcpIncoming},
};

use crate::support::{
    Database, DiscoveryImage, Guarded, ISSUER, MachineBmcs, ManagedSite, Metadata, NicoAgent, Signer, TestSite,
    allocation, config, dpu, healthy, host, interface, settings, site_text, start, write_tls,
};

/// A BlueField's serial number and the machine id that NICo gives it.
const SERIAL: &str = "MT2242XZ00NX";
const BLUEFIELD: &str = "fm100dsbiu5ckus880v8407u0mkcensa39cule26im5gnpvmuufckacguc0";

/// Serves agents on a port of its own, without certificates.
async fn serve(forge: ForgeService) -> Channel {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(
        Server::builder().add_service(ForgeServer::new(forge)).serve_with_incoming(TcpIncoming::from(listener)),
    );
    Endpoint::from_shared(url).unwrap().connect_lazy()
}

/// A host whose first DPU has NICo's agent, and the second one this product's.
struct Mixed {
    site: ManagedSite,
    machines: Vec<MachineBmcs>,
    image: DiscoveryImage,
    agent: NicoAgent,
}

impl Mixed {
    /// Lets everything run until the host is in a state.
    async fn until_state(&mut self, state: &str) {
        let Self { site, machines, image, agent } = self;
        let world = async {
            loop {
                image.look(site, 1, &machines[0].host).await;
                agent.pass().await.unwrap();
                site.acknowledge(&dpu(1, 1)).await;
                sleep(Duration::from_millis(100)).await;
            }
        };
        tokio::select! {
            () = world => {}
            () = site.until_state(1, state) => {}
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_lives_with_nicos_agent_on_a_dpu() {
    let (site, machines) = ManagedSite::rack(&[("dell", 2)]).await;
    let running = site.reconcile(settings());
    let channel = serve(site.forge.clone()).await;
    let agent = NicoAgent::start(dpu(1, 0), channel).await.unwrap();
    assert_eq!(agent.host, Some((&host(1)).into()));
    let mut mixed = Mixed { site, machines, image: DiscoveryImage::default(), agent };
    mixed.until_state("Ready").await;
    assert_eq!(mixed.agent.installed, [""; 0]);

    // Its releases from May 2026 on give this alert no classification, so the gate for p0 does not hold the host.
    mixed.agent.p0_is_down = true;
    let vpc = mixed.site.create_vpc().await;
    let mut wanted = allocation(1, vec![interface(&vpc.prefixes[0])]);
    let os = forge::InstanceOperatingSystemConfig { user_data: Some("#cloud-config".into()), ..Default::default() };
    wanted.config.as_mut().unwrap().os = Some(os);
    let instance = mixed.site.allocate(wanted).await.unwrap().id.unwrap();
    mixed.until_state("Assigned/Ready").await;
    let metadata = Metadata {
        instance: instance.value.clone(),
        machine: host(1).to_string(),
        addresses: vec!["10.20.0.2".into()],
        user_data: "#cloud-config".into(),
    };
    assert_eq!(mixed.agent.metadata, Some(metadata));
    mixed.agent.phone_home().await.unwrap();
    assert!(mixed.site.record(1).await.instance.unwrap().phone_home_at.is_some());
    assert_eq!(mixed.agent.sign_identity().await.code(), Code::Unimplemented);

    mixed.site.release(&instance).await.unwrap();
    mixed.until_state("Ready").await;
    assert_eq!(mixed.site.instance_addresses().await, [""; 0]);
    mixed.agent.pass().await.unwrap();
    assert_eq!(mixed.agent.metadata, None);
    assert_eq!(mixed.agent.phone_home().await.unwrap_err().message(), "no instance found");
    running.stop().await;
}

/// A guarded site whose first DPU has the id that NICo gives it.
async fn site_with_bluefield(more: &str) -> Guarded {
    let dir = testbed::test_dir();
    let ca = Signer::new("site-ca");
    let tls = write_tls(dir.path(), &ca);
    let config = config(dir.path(), &format!("{tls}{ISSUER}{more}"));
    std::fs::write(dir.path().join("site.yaml"), site_text(1).replace(dpu(1, 0).as_str(), BLUEFIELD)).unwrap();
    let daemon = start(dir.path(), config).await;
    Guarded { ca, daemon, _dir: dir }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_agent_registers_and_runs_with_its_certificate() {
    let site = site_with_bluefield("[nico_agent]\nregister_from = ['127.0.0.0/8']\nsite_name = 'pdx01'\n").await;
    // At each start of the agent.
    for _ in 0..2 {
        let (id, pair) = NicoAgent::register(site.channel(None), SERIAL).await.unwrap();
        assert_eq!(id.as_str(), BLUEFIELD);
        let mut agent = NicoAgent::start(id, site.channel(Some(&pair))).await.unwrap();
        assert_eq!((agent.site_name.as_deref(), &agent.host), (Some("pdx01"), &Some((&host(1)).into())));
        agent.pass().await.unwrap();
        agent.pass().await.unwrap();
        assert_eq!(agent.phone_home().await.unwrap_err().message(), "no instance found");
        assert_eq!(agent.installed, [""; 0]);
    }
    let refusal = NicoAgent::register(site.channel(None), "MT0").await.unwrap_err();
    assert_eq!(refusal.code(), Code::PermissionDenied);
    assert!(refusal.message().starts_with("the site knows no DPU fm100ds"), "{refusal}");

    // A certificate that is refused does not make the agent reinstall itself.
    let guest = site.channel(Some(&site.ca.unit("guests")));
    let check = forge::DpuAgentUpgradeCheckRequest::default();
    let refusal = forge::forge_client::ForgeClient::new(guest).dpu_agent_upgrade_check(check).await.unwrap_err();
    assert_eq!(refusal.code(), Code::Internal);
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn fuzzed_registrations_are_served_or_refused() {
    let site = site_with_bluefield("[nico_agent]\nregister_from = ['127.0.0.0/8']\n").await;
    let mut client = forge::forge_client::ForgeClient::new(site.channel(None));
    let mut registered = std::collections::BTreeSet::new();
    for request in crate::fuzz::mutated(&NicoAgent::discovery(SERIAL)) {
        let answer = crate::fuzz::served(&request, client.discover_machine(request.clone()).await);
        registered.extend(answer.map(|answer| answer.into_inner().machine_id.unwrap().id));
    }
    assert_eq!(registered, [BLUEFIELD.to_owned()].into());
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn serial_numbers_prove_nothing_from_elsewhere() {
    let site = site_with_bluefield("[nico_agent]\nregister_from = ['10.0.0.0/8']\n").await;
    let refusal = NicoAgent::register(site.channel(None), SERIAL).await.unwrap_err();
    let told = "127.0.0.1 is in no network that `nico_agent.register_from` of the controller's configuration names: DPUs \
                there have to come with a certificate";
    assert_eq!((refusal.code(), refusal.message()), (Code::PermissionDenied, told));
    // One that has a certificate gets a new one wherever it is.
    let own: MachineId = BLUEFIELD.parse().unwrap();
    let pair = site.ca.machine(&own);
    assert_eq!(NicoAgent::register(site.channel(Some(&pair)), SERIAL).await.unwrap().0, own);
    site.daemon.stop().await;
}

#[tokio::test]
async fn agents_install_another_version_only_if_the_site_names_one() {
    let database = Database::sqlite();
    let site = TestSite::start(&database.url).await;
    for (version, current, installs) in [
        (None, "v2026.04.1", None),
        (Some("2026.04.1"), "v2026.04.1", None),
        (Some("v2026.04.1"), "v2026.04.1", None),
        (Some("v2026.04.2"), "v2026.04.1", Some("2026.04.2")),
        (Some("2026.03.9"), "v2026.04.1", Some("2026.03.9")),
    ] {
        let forge = site.forge.clone();
        let forge = forge.with_nico_agent(Settings { version: version.map(str::to_owned), ..Default::default() });
        let check = forge::DpuAgentUpgradeCheckRequest { current_agent_version: current.into(), ..Default::default() };
        let answer = forge.dpu_agent_upgrade_check(Request::new(check)).await.unwrap().into_inner();
        let told = answer.should_upgrade.then_some(answer.package_version.as_str());
        assert_eq!(told, installs, "{version:?} {current}");
    }
}

#[tokio::test]
async fn interfaces_are_found_by_id_and_address() {
    let database = Database::sqlite();
    let site = TestSite::start(&database.url).await;
    let id = site.config(&dpu(1, 1)).await.unwrap().host_interface_id.unwrap();
    let id = || Some(proto::common::MachineInterfaceId { value: id.clone() });
    let find = async |id, ip: Option<&str>| {
        let query = forge::InterfaceSearchQuery { id, ip: ip.map(str::to_owned) };
        site.forge.find_interfaces(Request::new(query)).await.map(|found| found.into_inner().interfaces)
    };
    let found = find(id(), None).await.unwrap();
    let expected = forge::MachineInterface {
        id: id(),
        attached_dpu_machine_id: Some((&dpu(1, 1)).into()),
        machine_id: Some((&host(1)).into()),
        hostname: "host-1".into(),
        address: vec!["10.180.60.3".into()],
        ..Default::default()
    };
    assert_eq!(found, [expected]);
    assert_eq!(find(None, Some("10.180.60.3")).await.unwrap(), found);
    assert_eq!(find(id(), Some("10.180.60.2")).await.unwrap(), []);
    assert_eq!(find(None, None).await.unwrap().len(), 4);
    assert_eq!(find(None, Some("x")).await.unwrap_err().message(), "ip: is not an IP address");
}

#[tokio::test]
async fn operators_hear_what_the_agent_does_not_do() {
    let site = ManagedSite::start(2, "Ready").await;
    let version = |n: usize, place: usize, version: &str| forge::DpuNetworkStatus {
        dpu_agent_version: Some(version.into()),
        network_config_error: (place == 0).then(|| "network update failed (update)".into()),
        ..healthy(&dpu(n, place))
    };
    site.report(version(1, 0, "v2026.04.1")).await.unwrap();
    site.report(version(1, 1, "dpu-agent/0.1.0")).await.unwrap();
    assert_eq!(site.explain(1).await.config_errors, ["host-1-dpu0: network update failed (update)"]);
    assert_eq!(site.explain(2).await.config_errors, [""; 0]);
    let unwell = site.list_dpus().await.into_iter().find(|dpu| dpu.name == "host-1-dpu0").unwrap();
    assert!(!unwell.healthy);

    for (dpu, isolates, agent_version) in
        [("host-1-dpu0", false, "v2026.04.1"), ("host-1-dpu1", true, "dpu-agent/0.1.0"), ("host-2-dpu0", false, "")]
    {
        let forget = site::ForgetDpuRequest { dpu: dpu.into() };
        let answer = site.operators.forget_dpu(Request::new(forget)).await.unwrap().into_inner();
        assert_eq!(answer, site::ForgetDpuResponse { isolates, agent_version: agent_version.into() }, "{dpu}");
    }
}
