//! A VPC's own name servers.

use agent::render::{DhcpServer, DhcpSettings, Environment, NetworkConfig};

use super::responses::{lossless, response};

#[test]
fn a_vpcs_name_servers_replace_those_of_site_and_dpu_with_each_dhcp_server() {
    let mut response = response("etv_tenant");
    response.tenant_interfaces.truncate(1);
    response.host_interface_id = Some("3912c59c-8fc0-400d-b05f-7bf62405018f".into());
    let servers = response.servers.get_or_insert_default();
    servers.nameservers = vec!["198.18.0.1".into()];
    servers.vpc_nameservers = vec!["198.19.0.53".into()];
    let config = NetworkConfig::try_from(&response).unwrap();
    for server in [DhcpServer::Kea, DhcpServer::Dhcpd, DhcpServer::Nico] {
        let dhcp = DhcpSettings {
            server,
            nameservers: vec![[198, 18, 0, 2].into()],
            provisioning_server: Some([192, 0, 2, 80].into()),
            kea_hooks: Some("/hooks".into()),
            ..Default::default()
        };
        let files = lossless(&config, &Environment { dhcp, ..Default::default() });
        let text = &files.dhcp.files().unwrap().config;
        assert!(text.contains("198.19.0.53") && !text.contains("198.18.0."), "{text}");
    }
}
