//! Finding hosts with `sitectl`: filters, groups, formats, streams, and the choice of any host.

use std::{
    io::{BufRead as _, BufReader},
    process::{Command, Stdio},
};

use super::Desk;
use crate::support::{config_of, dpu, eventually, healthy, start};

/// host-1 is free, host-2 has a tenant, host-3 an operator's alert, and the DPUs of host-4 are silent.
pub(super) async fn mixed_site() -> Desk {
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), config_of(dir.path(), 4, "")).await;
    for (n, place) in (1..=3).flat_map(|n| [(n, 0), (n, 1)]) {
        daemon.forge().await.record_dpu_network_status(healthy(&dpu(n, place))).await.unwrap();
    }
    let site = Desk::at(daemon, dir);
    site.json("vpc create blue --tenant acme --prefix 10.20.0.0/24 --prefix 10.20.1.0/24").await;
    site.json("instance create --host host-2 --vpc blue --name web").await;
    site.json("health insert host-3 --probe Maintenance --classification PreventAllocations --message fan,psu").await;
    site.json("host label host-4 pool=-a").await;
    let waits = async || site.printed("host list --state assigned/waitingfornetworkconfig -o name").await == "host-2";
    eventually("the instance to wait for its DPUs", waits).await;
    site
}

#[tokio::test(flavor = "multi_thread")]
async fn hosts_are_filtered_sorted_and_grouped() {
    let site = mixed_site().await;
    for (options, expected) in [
        ("--state rEA", "134"),
        ("--tenant acme", "2"),
        ("--tenant acm", ""),
        ("--not-allocatable", "34"),
        ("--not-allocatable --label pool", "4"),
        ("--alert heartbeattimeout", "4"),
        ("--alert PreventAllocations", "34"),
        ("--reason FAN", "3"),
        ("--above-limit", ""),
        ("--sort state", "2134"),
        ("--sort since --state a", "2"),
    ] {
        let names = site.printed(&format!("host list {options} -o name")).await;
        assert_eq!(names.replace("host-", "").replace('\n', ""), expected, "{options}");
    }
    site.expect(&[
        ("host list --state redy", 1, "no state starts with `redy`, did you mean `Ready`?"),
        ("host list --state waitingfornetworkconfig", 1, "did you mean `Assigned/WaitingForNetworkConfig`?"),
        ("host list --columns name,tenant --state a", 0, "HOST    TENANT\nhost-2  acme\n"),
        (
            "host list --label pool --columns name,alerts,labels -o csv",
            0,
            "host,alerts,labels\nhost-4,HeartbeatTimeout,pool=-a\n",
        ),
        (
            "host list --alert maintenance --columns reason -o csv",
            0,
            "\"cannot be allocated: alert Maintenance has PreventAllocations: fan,psu\"",
        ),
        ("host list --tenant acme -o yaml", 0, "hosts:\n- name: host-2\n"),
        ("host list -o wide", 0, "fm100hs0000000000000000000000000000000000000000000000000002"),
        ("host list --group-by state -o csv", 0, "state,count,above_limit,withheld,longest_since\nReady,3,0,2,"),
        (
            "host list --group-by reason --not-allocatable -o name",
            0,
            "HeartbeatTimeout: cannot be allocated\nMaintenance: cannot be allocated\n",
        ),
        ("host list --group-by rack", 0, "host-1,host-2,…  (none)"),
        ("host list --alert Maintenence", 1, "did you mean `Maintenance`?"),
        ("top", 0, "4 hosts, 1 with an instance, 2 unallocatable\n"),
        ("host label host-1 a=b -o csv", 2, "are for `host list`"),
        ("instance wait web --timeout 2", 1, "provisioning; host-2 is in Assigned/WaitingForNetworkConfig"),
    ])
    .await;
    let shown = site.on_terminal("host list --state ready", "").await;
    let line = shown.lines().find(|line| line.contains("host-3")).unwrap();
    let text = line.strip_prefix("\u{1b}[33m").unwrap().strip_suffix("\u{1b}[0m").unwrap();
    assert!(text.ends_with('…') && text.chars().count() <= 80, "{shown}");
}

#[tokio::test(flavor = "multi_thread")]
async fn any_host_is_a_free_one_or_one_answer() {
    let site = mixed_site().await;
    let interfaces = "--interface prefix=10.20.0.0/24 --interface dpu=1,prefix=10.20.1.0/24,ip=10.20.1.9";
    site.expect(&[
        ("instance create --host any --interface dpu=2,prefix=10.20.0.0/24", 1, "with a DPU at position 2"),
        ("instance create --host any --interface dup=1", 2, "did you mean `dpu`?"),
        (&format!("instance create --host any {interfaces}"), 0, "host-1"),
        ("address list", 0, "10.20.1.9"),
        (
            "instance create --host any --vpc blue",
            1,
            "none of 2 Ready hosts can be allocated: 1 × HeartbeatTimeout, 1 × Maintenance",
        ),
    ])
    .await;
    let line = "instance create --host any --vpc blue --allow-unhealthy";
    let (one, other) = tokio::join!(site.json(line), site.json(line));
    let mut hosts = [&one, &other].map(|instance| instance["host"].as_str().unwrap());
    hosts.sort_unstable();
    assert_eq!(hosts, ["host-3", "host-4"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_watch_tells_who_comes_changes_and_goes() {
    let site = Desk::start().await;
    site.json("host label host-1 pool=a").await;
    let mut command = Command::new(env!("CARGO_BIN_EXE_sitectl"));
    command.args("host list --watch --label pool --columns name,labels -o csv".split(' '));
    let mut watch = command.env("SITECTL_CONTROLLER", &site.url).stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(watch.stdout.take().unwrap()).lines().map(Result::unwrap);
    let mut last = String::new();
    for (line, expected) in [
        ("host list", "host,labels,gone"),
        ("host list", "host-1,pool=a,false"),
        ("host label host-2 pool=b", "host-2,pool=b,false"),
        ("host label host-2 pool=c", "host-2,pool=c,false"),
        ("host label host-2 --remove pool", "host-2,pool=c,true"),
        ("host request host-1 force_delete --yes", "host-1,pool=a,true"),
    ] {
        site.json(line).await;
        // host-1 also changes in other columns.
        let is_news = |line: &String| *line != last && (line == expected || line != "host-1,pool=a,false");
        last = tokio::task::block_in_place(|| lines.find(is_news)).unwrap();
        assert_eq!(last, expected, "{line}");
    }
    // An open stream does not hold up the end, and the client notices that.
    site.controller.stop().await;
    assert_eq!(tokio::task::block_in_place(|| watch.wait()).unwrap().code(), Some(4));
}

#[tokio::test(flavor = "multi_thread")]
async fn shells_get_host_names_and_people_manual_pages() {
    let site = Desk::start().await;
    let script = "source <(sitectl completions bash); COMP_WORDS=(sitectl host explain host-) COMP_CWORD=3; \
                  _clap_complete_sitectl sitectl host-; echo ${COMPREPLY[@]}";
    let programs = std::path::Path::new(env!("CARGO_BIN_EXE_sitectl")).parent().unwrap();
    let mut bash = Command::new("bash");
    bash.args(["-c", script]).env("PATH", format!("{}:/usr/bin:/bin", programs.display()));
    let output = tokio::task::block_in_place(|| bash.env("SITECTL_CONTROLLER", &site.url).output()).unwrap();
    assert_eq!(String::from_utf8(output.stdout).unwrap(), "host-1 host-2\n");
    let pages = site.dir.path().join("man1");
    site.printed(&format!("man {}", pages.display())).await;
    let page = std::fs::read_to_string(pages.join("sitectl-host-list.1")).unwrap();
    assert!(page.contains("not\\-allocatable") && pages.join("sitectl.1").exists(), "{page}");
    assert!(pages.join("sitectl-image-create.1").exists() && !pages.join("sitectl-image-put.1").exists());
    for (line, expected) in
        [("sitectl image ", "list show create update delete"), ("sitectl image list --ou", "--output")]
    {
        let mut shell = Command::new(env!("CARGO_BIN_EXE_sitectl"));
        shell.env("SITECTL_COMPLETE", "fish").arg("--").args(line.split(' '));
        let output = String::from_utf8(tokio::task::block_in_place(|| shell.output()).unwrap().stdout).unwrap();
        let words: Vec<_> = output.lines().filter_map(|line| line.split('\t').next()).collect();
        assert!(words.join(" ").starts_with(expected) && !words.contains(&"put"), "{line}: {output}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn times_are_local_unless_utc_is_wanted() {
    let site = Desk::start().await;
    let since: jiff::Timestamp =
        site.json("host list").await["hosts"][0]["state_since"].as_str().unwrap().parse().unwrap();
    for (option, hours, zone) in [(None, 2, "+02:00"), (Some("--utc"), 0, "Z")] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_sitectl"));
        command.args(["host", "show", "host-1"]).args(option).env("TZ", "EET-2").env("SITECTL_CONTROLLER", &site.url);
        let shown = String::from_utf8(tokio::task::block_in_place(|| command.output()).unwrap().stdout).unwrap();
        let time = (since + std::time::Duration::from_secs(hours * 3_600)).strftime("%F %T");
        assert!(shown.contains(&format!("{time}{zone}  (")), "{shown}");
    }
}
