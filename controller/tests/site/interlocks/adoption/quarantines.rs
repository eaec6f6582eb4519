//! A quarantine replaces what a fenced DPU runs. That must neither lose a later instance nor bring an ended one back.

use app::ops::{Caller, ConfigPoll, Role};
use proto::{
    forge,
    site::{self, site_server::Site as _},
};
use tonic::Request;

use super::{Backup, adopt_all, config_of, end, free_site, rent};
use crate::{
    interlocks::database::{accept, resume},
    support::{DPUS, Desk, ManagedSite, dpu, host},
};

async fn summary(site: &ManagedSite) -> site::HostSummary {
    let request = Request::new(site::HostRef { host: "host-1".into() });
    site.operators.get_host(request).await.unwrap().into_inner().summary.unwrap()
}

#[tokio::test]
async fn a_quarantine_gives_a_fenced_dpu_nothing_of_an_instance_that_has_ended() {
    for has_later_tenant in [false, true] {
        let site = free_site(1).await;
        let vpc = site.create_vpc().await;
        let ended = rent(&site, 1, &vpc).await;
        let backup = Backup::of(&site).await;
        end(&site, 1, &ended).await;
        if has_later_tenant {
            rent(&site, 1, &vpc).await;
        }
        let mut site = backup.restore_and_hear(site, 1).await;
        for is_restored_again in [false, true] {
            if is_restored_again {
                site = backup.restore_and_hear(site, 1).await;
                assert!(accept(&site).await.unwrap_err().message().contains("has ended since the backup"));
            }
            site.app.operations().set_quarantine(&Caller::new(Role::Operator, None), &host(1), None).await.unwrap();
            assert_eq!(config_of(&site, 1, 0).await.instance_id, None);
            site.acknowledge_all(1).await;
            assert!(accept(&site).await.unwrap_err().message().contains("has ended since the backup"));
        }
    }
}

#[tokio::test]
async fn a_quarantine_before_a_dpus_first_report_brings_no_ended_instance_back_and_loses_no_later_one() {
    for (has_former_tenant, has_later_tenant) in [(true, false), (true, true), (false, true)] {
        let site = free_site(1).await;
        let vpc = site.create_vpc().await;
        let ended = if has_former_tenant { Some(rent(&site, 1, &vpc).await) } else { None };
        let backup = Backup::of(&site).await;
        if let Some(ended) = &ended {
            end(&site, 1, ended).await;
        }
        let later = if has_later_tenant { Some(rent(&site, 1, &vpc).await) } else { None };
        let (site, reports) = backup.restore(site, 1).await;
        let operations = site.app.operations();
        let operator = Caller::new(Role::Operator, None);
        operations.set_quarantine(&operator, &host(1), None).await.unwrap();

        let network = reports[0].network_config_version.as_ref().map(|version| version.parse().unwrap());
        let mut poll = ConfigPoll::default();
        poll.running.network = network;
        for _ in 0..2 {
            assert!(operations.dpu_config(&operator, &dpu(1, 0), poll).await.is_err(), "it has to report first");
        }
        for report in reports {
            site.report(report).await.unwrap();
        }
        for place in 0..DPUS {
            let config = config_of(&site, 1, place).await;
            assert!(config.instance_id.is_none() && config.managed_host_config.unwrap().quarantine_state.is_some());
        }
        site.acknowledge_all(1).await;
        if has_former_tenant {
            assert!(accept(&site).await.unwrap_err().message().contains("has ended since the backup"));
        }
        adopt_all(&site, usize::from(has_later_tenant)).await;
        let config = config_of(&site, 1, 0).await;
        assert_eq!(config.instance_id, later);
        assert!(config.managed_host_config.unwrap().quarantine_state.is_some());
    }
}

#[tokio::test]
async fn a_quarantined_instance_is_adopted_after_a_second_restore_and_stays_in_quarantine() {
    for does_agent_keep_config in [true, false] {
        let site = free_site(1).await;
        let vpc = site.create_vpc().await;
        let ended = rent(&site, 1, &vpc).await;
        let backup = Backup::of(&site).await;
        end(&site, 1, &ended).await;
        let later = rent(&site, 1, &vpc).await;
        let (site, first_reports) = backup.restore(site, 1).await;
        for report in &first_reports {
            site.report(report.clone()).await.unwrap();
        }
        site.app.operations().set_quarantine(&Caller::new(Role::Operator, None), &host(1), None).await.unwrap();

        let (site, reports) = backup.restore(site, 1).await;
        for (mut report, first) in reports.into_iter().zip(first_reports) {
            if does_agent_keep_config {
                report.holdings = first.holdings;
            }
            let filters = forge::DpuFilters { is_quarantined: true, ..Default::default() };
            report.holdings.as_mut().unwrap().filters = Some(filters);
            site.report(report).await.unwrap();
        }
        adopt_all(&site, usize::from(does_agent_keep_config)).await;
        if !does_agent_keep_config {
            site.release(&ended).await.unwrap();
            accept(&site).await.unwrap();
        }
        let config = config_of(&site, 1, 0).await;
        assert_eq!(config.instance_id, does_agent_keep_config.then_some(later));
        assert!(config.managed_host_config.unwrap().quarantine_state.is_some());
    }
}

#[tokio::test]
async fn a_public_address_that_a_quarantine_hides_is_named_as_lost() {
    let site = free_site(1).await;
    let vpc = site.create_vpc().await;
    let backup = Backup::of(&site).await;
    rent(&site, 1, &vpc).await;
    site.app.operations().set_quarantine(&Caller::new(Role::Operator, None), &host(1), None).await.unwrap();
    let (site, mut reports) = backup.restore(site, 1).await;
    reports[0].holdings.as_mut().unwrap().public_addresses = vec!["198.51.100.7".into()];
    for report in reports {
        site.report(report).await.unwrap();
    }
    let asked = site::ListClaimsRequest { resource: "198.51.100.7".into(), ..Default::default() };
    let claims = site.operators.list_claims(Request::new(asked)).await.unwrap().into_inner().claims;
    assert!(claims.iter().any(|claim| claim.holder.starts_with("DPU host-1-dpu0, which has")), "{claims:?}");
    let lost = adopt_all(&site, 1).await.remove(0).lost;
    assert!(lost.iter().any(|what| what.starts_with("whether the public address 198.51.100.7 was")), "{lost:?}");
}

#[tokio::test]
async fn the_alert_of_a_fenced_dpu_names_the_adoption_and_a_quarantine_that_the_backup_lacks() {
    let site = free_site(1).await;
    let vpc = site.create_vpc().await;
    let backup = Backup::of(&site).await;
    let id = rent(&site, 1, &vpc).await;
    let (site, mut reports) = backup.restore(site, 1).await;
    let mut alerts = Vec::new();
    for is_quarantined in [false, true] {
        reports[0].holdings.as_mut().unwrap().filters =
            Some(forge::DpuFilters { is_quarantined, ..Default::default() });
        site.report(reports[0].clone()).await.unwrap();
        let record = site.record(1).await;
        let entry = record.health[&dpu(1, 0)].iter().find(|entry| entry.report.source == fleet::HELD_SOURCE).unwrap();
        let alert = entry.report.alerts[0].clone();
        let way_out = format!("instance {}, which the site lacks. `sitectl instance adopt host-1`", id.value);
        assert!(alert.message.contains(&way_out), "{alert:?}");
        assert_eq!(alert.message.ends_with("quarantine the host again before you accept the DPU"), is_quarantined);
        let request = site::ListHostsRequest { trouble: "quarantined".into(), ..Default::default() };
        let listed = site.operators.list_hosts(Request::new(request)).await.unwrap().into_inner().hosts;
        assert_eq!(listed.iter().filter(|host| host.quarantined).count(), usize::from(is_quarantined));
        alerts.push(alert);
    }
    assert_eq!(alerts[0].in_alert_since, alerts[1].in_alert_since);
}

#[tokio::test]
async fn clearing_a_quarantine_promises_no_traffic_that_a_fenced_dpu_still_blocks() {
    let site = free_site(1).await;
    let vpc = site.create_vpc().await;
    let backup = Backup::of(&site).await;
    rent(&site, 1, &vpc).await;
    let site = backup.restore_and_hear(site, 1).await;
    resume(&site, true).await;
    let desk = Desk::serving(site).await;
    let clear = "dpu quarantine host-1 --clear";
    assert!(desk.printed(clear).await.contains("its fenced DPU keeps any that it runs"));
    desk.succeed("dpu quarantine host-1 --yes").await;
    config_of(&desk.controller, 1, 0).await;
    let answer = desk.printed(clear).await;
    assert!(answer.contains("blocks its traffic until you adopt its instance"), "{answer}");
}

#[tokio::test]
async fn a_quarantine_that_only_the_backup_has_is_neither_applied_nor_said_to_block() {
    for is_from_earlier_recovery in [false, true] {
        let operator = Caller::new(Role::Operator, None);
        let mut site = free_site(1).await;
        let id = rent(&site, 1, &site.create_vpc().await).await;
        if is_from_earlier_recovery {
            site = Backup::of(&site).await.restore_and_hear(site, 1).await;
        }
        site.app.operations().set_quarantine(&operator, &host(1), None).await.unwrap();
        if is_from_earlier_recovery {
            resume(&site, true).await;
        }
        let backup = Backup::of(&site).await;
        site.app.operations().clear_quarantine(&operator, &host(1)).await.unwrap();
        let site = backup.restore_and_hear(site, 1).await;

        site.config(&dpu(1, 0)).await.unwrap_err();
        let details = site.instance(&id).await.status.unwrap().tenant.unwrap().state_details;
        assert!(!details.contains("quarantined"), "{details}");
        resume(&site, true).await;
        let desk = Desk::serving(site).await;
        let shown = desk.printed("host show host-1").await;
        assert!(shown.contains("not in effect yet: it waits for `sitectl dpu quarantine host-1`"), "{shown}");
        let answer = desk.printed("dpu quarantine host-1 --clear").await;
        assert!(answer.ends_with("whose fenced DPU keeps what it runs"), "{answer}");
    }
}

#[tokio::test]
async fn a_backup_from_the_middle_of_a_recovery_repeats_no_quarantine_that_has_ended() {
    for is_poll_first in [true, false] {
        let operator = Caller::new(Role::Operator, None);
        let site = free_site(1).await;
        let vpc = site.create_vpc().await;
        let first_backup = Backup::of(&site).await;
        let ended = rent(&site, 1, &vpc).await;
        let site = first_backup.restore_and_hear(site, 1).await;
        resume(&site, true).await;
        site.app.operations().set_quarantine(&operator, &host(1), None).await.unwrap();
        assert!(summary(&site).await.quarantine_waits_for.contains("host-1-dpu0 to confirm"));
        site.acknowledge_all(1).await;
        assert_eq!(summary(&site).await.quarantine_waits_for, "");
        let backup = Backup::of(&site).await;

        adopt_all(&site, 1).await;
        site.app.operations().clear_quarantine(&operator, &host(1)).await.unwrap();
        end(&site, 1, &ended).await;
        let later = rent(&site, 1, &vpc).await;
        let (site, reports) = backup.restore(site, 1).await;
        assert!(summary(&site).await.quarantine_waits_for.contains("host-1-dpu0 to confirm"));
        if is_poll_first {
            let mut poll = ConfigPoll::default();
            poll.running.network = reports[0].network_config_version.as_ref().map(|version| version.parse().unwrap());
            assert!(site.app.operations().dpu_config(&operator, &dpu(1, 0), poll).await.is_err());
        }
        for report in reports {
            site.report(report).await.unwrap();
        }
        site.config(&dpu(1, 0)).await.unwrap_err();
        assert!(summary(&site).await.headline.contains("the backup's quarantine is not in effect"));

        adopt_all(&site, 1).await;
        let config = config_of(&site, 1, 0).await;
        assert_eq!(config.instance_id, Some(later));
        assert_eq!(config.managed_host_config.unwrap().quarantine_state, None);
    }
}

#[tokio::test]
async fn what_a_backup_remembers_of_a_fenced_dpu_is_not_told_as_its_present_state() {
    let site = free_site(1).await;
    let vpc = site.create_vpc().await;
    let first_backup = Backup::of(&site).await;
    rent(&site, 1, &vpc).await;
    let (site, reports) = first_backup.restore(site, 1).await;
    for mut report in reports {
        let filters = forge::DpuFilters { is_quarantined: true, ..Default::default() };
        report.holdings.as_mut().unwrap().filters = Some(filters);
        site.report(report).await.unwrap();
    }
    let heard = summary(&site).await;
    assert_eq!((heard.quarantined, heard.quarantine_waits_for.as_str()), (true, ""));
    resume(&site, true).await;

    let (site, _) = Backup::of(&site).await.restore(site, 0).await;
    assert!(summary(&site).await.quarantine_waits_for.contains("host-1-dpu0 to confirm"));
    let request = Request::new(site::ResumeSiteRequest { force: false, dry_run: true });
    let unconfirmed = site.operators.resume_site(request).await.unwrap().into_inner().unconfirmed;
    let reasons = Vec::from_iter(unconfirmed.iter().map(|dpu| dpu.why.as_str()));
    assert_eq!(reasons, ["has not reported since the restore"; DPUS]);
}
