//! What a tenant says about the operating system reaches the host, on a whole site, and goes with the tenant.

use std::{env, net::Ipv4Addr, process::Command};

use anyhow::{Result, ensure};
use proto::forge::{InstanceAllocationRequest, TenantState};
use serde_json::json;
use testbed::{
    MetadataClient, SECS, SitePlan, on_site,
    real::{Part, require},
    until,
};

/// The host asks from its address in the VPC, which only a namespace of the test's own can have.
const HOST: Ipv4Addr = Ipv4Addr::new(10, 20, 0, 9);
const IN_NAMESPACE: &str = "SITE_TEST_IN_NAMESPACE";

#[tokio::test]
#[ignore = "needs root and iproute2"]
async fn needs_iproute2_each_tenants_host_gets_its_data_and_phones_home() -> Result<()> {
    if env::var_os(IN_NAMESPACE).is_some() {
        return two_tenants_in_turn().await;
    }
    require(&[Part::Namespaces]);
    let set_up =
        format!(r#"PATH=$PATH:/usr/sbin:/sbin; ip link set lo up && ip address add {HOST} dev lo && exec "$@""#);
    let output = Command::new("unshare")
        .args(["--net", "sh", "-c", &set_up, "sh"])
        .arg(env::current_exe()?)
        .args(["--ignored", "--nocapture", "each_tenants_host"])
        .env(IN_NAMESPACE, "1")
        .output()?;
    let printed = String::from_utf8([output.stdout, output.stderr].concat())?;
    ensure!(output.status.success() && printed.contains(" 1 passed"), "{printed}");
    Ok(())
}

async fn two_tenants_in_turn() -> Result<()> {
    let client = MetadataClient::new(HOST)?;
    let mut plan = SitePlan::new(1, 1);
    plan.hosts[0].dpus[0].metadata = Some(client.service);
    on_site(plan, async |site| {
        let host = site.ready_host().await?;
        let vpc = site.create_vpc("blue", &["10.20.0.0/24"]).await?;
        for secret in ["first-secret", "second-secret"] {
            let (script, user_data) = (format!("#!ipxe\nboot {secret}\n"), format!("#cloud-config\n# {secret}\n"));
            let interface = json!({ "vpc_prefix_id": { "value": vpc.prefixes[0].id }, "ip_address": client.host });
            let request: InstanceAllocationRequest = serde_json::from_value(json!({
                "machine_id": { "id": host.id.as_str() },
                "metadata": { "name": "web" },
                "config": {
                    "tenant": { "tenant_organization_id": vpc.tenant_organization_id },
                    "network": { "interfaces": [interface] },
                    "os": { "ipxe": { "ipxe_script": script }, "user_data": user_data, "phone_home_enabled": true },
                },
            }))?;
            let instance = site.tenant()?.allocate_instance(request).await?.into_inner();
            site.reaches(&host, "Assigned/Ready", SECS).await?;
            assert_eq!(client.ask("GET /latest/ipxe").await, format!("200 {script}"));
            assert_eq!(client.ask("GET /latest/user-data").await, format!("200 {user_data}"));
            assert_eq!(client.ask("GET /latest/meta-data/machine-id").await, format!("200 {}", host.id));
            assert_eq!(site.tenant_state(&instance).await?, TenantState::Provisioning);

            assert_eq!(client.ask("POST /latest/meta-data/phone_home").await, "200");
            until("the instance to be ready", SECS, async || {
                Ok((site.tenant_state(&instance).await? == TenantState::Ready).then_some(()))
            })
            .await?;

            site.release_instance(&instance).await?;
            site.reaches(&host, "Ready", 2.0 * SECS).await?;
            site.dpus_ready(&host, SECS).await?;
            assert_eq!(client.ask("GET /latest/user-data").await, "");
            let logs = [site.controller.log(), site.agent(host.primary()?)?.log()].concat();
            ensure!(!logs.contains(secret), "a log has the tenant's data");
        }
        Ok(())
    })
    .await
}
