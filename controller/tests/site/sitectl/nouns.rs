//! The verbs, filters and formats that all nouns share.

use std::fs;

use super::{Desk, finding::mixed_site};

const KEY: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEB";

#[tokio::test(flavor = "multi_thread")]
async fn create_refuses_what_exists_and_update_what_does_not() {
    let site = Desk::start().await;
    site.json("tenant create acme").await;
    site.json("tenant create globex").await;
    let file = |name: &str, text: &str| {
        let path = site.dir.path().join(name);
        fs::write(&path, text).unwrap();
        format!("--file {}", path.display())
    };
    let image = |name: &str| format!("--url https://images.example/{name}.qcow2 --sha256 {}", "a".repeat(64));
    let rule = "rules: [{id: second, direction: ingress, action: permit, protocol: tcp}]";
    for (noun, first, second, changed) in [
        ("image", image("first"), image("second"), "second"),
        ("ssh-key", file("1.pub", KEY), file("2.pub", &format!("{KEY} second")), "second"),
        ("security-group", file("1.yaml", "rules: []"), file("2.yaml", rule), "second"),
        ("extension-service", file("1.pod", "kind: Pod"), file("2.pod", "kind: Pod\nspec: {}"), "V2"),
        ("vpc", "--prefix 10.20.0.0/24".to_owned(), "--domain second.example --source-check off".to_owned(), "off "),
    ] {
        site.expect(&[
            (&format!("{noun} update web --tenant acme {second}"), 3, "acme has no"),
            (&format!("{noun} create web --tenant acme {first}"), 0, "web"),
            (&format!("{noun} update web --tenant globex {second}"), 3, "globex has no"),
            (&format!("{noun} update web --tenant acme {second}"), 0, changed),
            (&format!("{noun} create web --tenant acme {first}"), 1, "web"),
            (&format!("{noun} delete web --tenant globex"), 3, "web"),
            (&format!("{noun} show web"), 0, changed),
        ])
        .await;
        assert_eq!(site.printed(&format!("{noun} list --tenant acme -o name")).await, "web");
        assert_eq!(site.printed(&format!("{noun} list --tenant globex -o name")).await, "");
        site.json(&format!("{noun} delete web --tenant acme")).await;
        site.expect(&[(&format!("{noun} show web"), 3, "web")]).await;
    }
    // A tenant can use the site's image, but a change for the tenant never reaches it.
    site.expect(&[
        (&format!("image create os --disk size=480GB {}", image("first")), 0, "(all)"),
        (&format!("image update os {}", image("second")), 0, "second"),
        ("image show os --tenant acme", 0, "size=480GB"),
        (&format!("image update os --tenant acme {}", image("own")), 3, "acme has no"),
        (&format!("image create os --tenant acme {}", image("own")), 0, "own"),
        ("image show os", 0, "second"),
    ])
    .await;
    site.controller.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_updated_alert_keeps_its_effect_and_its_end() {
    let site = Desk::start().await;
    site.expect(&[
        ("health update host-1 --probe Maintenance", 3, "has no alert"),
        ("health create host-1 --probe Maintenance --classification PreventAllocations --for 4h", 0, "until"),
        ("health create host-1 --probe Maintenance", 1, "health update"),
        ("health update host-1 --probe Maintenance --message late", 0, "until"),
        ("health show host-1", 0, "PreventAllocations  late"),
        ("health delete host-1", 0, "is off host-1"),
    ])
    .await;
    site.controller.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_share_their_filters_and_formats() {
    let site = mixed_site().await;
    for (line, expected) in [
        ("dpu list --tenant acme", "host-2-dpu0\nhost-2-dpu1"),
        ("dpu list -l pool", "host-4-dpu0\nhost-4-dpu1"),
        ("dpu list --host host-1 --tenant acme", ""),
        ("dpu list --rack nowhere", ""),
        ("health list --host host-3", "host-3"),
        ("tenant list", "acme"),
    ] {
        assert_eq!(site.printed(&format!("{line} -o name")).await, expected, "{line}");
    }
    // This site has no InfiniBand, DHCP server or firmware catalogue to list.
    let nouns = "host instance image ssh-key vpc segment security-group public-address dpu health interlock \
                 work event rollout extension-service address pool claim rules tenant token driver";
    for noun in nouns.split(' ') {
        let csv = site.printed(&format!("{noun} list -o csv")).await;
        let header = csv.lines().next().unwrap();
        assert!(header.contains(',') && !header.contains(' ') && !csv.contains(" ago,"), "{noun}: {csv}");
    }
    site.expect(&[
        ("dpu show host-1-dpu1", 0, "host-1-dpu1"),
        ("dpu show host-1", 3, "no DPU `host-1`"),
        ("-o json vpc fetch blue", 2, "'vpc' takes: list, show, create, update, delete, peer\n"),
        ("vpc create red --tenant acme", 1, "--prefix"),
        ("tenant show acme", 0, "unlimited"),
        ("interlock list --host nobody", 3, "no host `nobody`"),
        ("vpc create red --tenant acme --prefix 10.20.2.0/24", 0, "red"),
        ("segment create disks --vpc blue --prefix 10.20.3.0/24", 0, "disks"),
        ("segment create disks --vpc red --prefix 10.20.4.0/24", 0, "disks"),
        ("segment delete disks", 2, "disks --vpc red"),
        ("segment show disks --vpc red", 0, "10.20.4.0/24"),
    ])
    .await;
    site.controller.stop().await;
}
