//! What the real cloud-init makes of an installed system.

use std::fs;

use types::installer::Port;

use super::real::{Real, first_setup};

const KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl it's: \"mine\" $HOME";
const CALL: &str = "/flat/TOKEN/latest/meta-data/phone_home";
/// All that a tenant can do to cloud-init's own way of calling home, and to its default user.
const WILFUL: &str = "#cloud-config
phone_home: {url: 'http://127.0.0.1:8080/own', tries: 1}
vendor_data: {enabled: false}
cloud_final_modules: [scripts-user, phone-home]
users: [{name: alice, shell: /bin/sh}]
runcmd: ['echo grüß >/etc/greeting', 'ip route add prohibit 127.0.0.1']
";

/// A host whose system has these files. Without systemd it is started as one whose root cannot be reached.
fn installed(files: &[(&str, &str)], has_systemd: bool, user_data: &str) -> Real {
    let real = Real::new();
    // The other kinds of keys take long, and the root has no locales or disk.
    let quick = "ssh_genkeytypes: [ed25519]\nlocale: false\nresize_rootfs: false\ngrowpart: {mode: 'off'}\n";
    real.host.write("tree/etc/cloud/cloud.cfg.d/10-quick.cfg", quick);
    for (path, content) in files.iter().chain(has_systemd.then_some(&("usr/lib/systemd/systemd", ""))) {
        real.host.write(&format!("tree/{path}"), content);
    }
    real.make_image(!files.is_empty());
    real.shell("zstd <image >file");
    let mut setup = first_setup();
    let port = |last: u8, ipv4, ipv6| Port::new(format!("02:00:5e:00:00:0{last}").parse().unwrap(), ipv4, ipv6);
    // The last port is missing in the system.
    setup.seed.ports = vec![port(2, true, true), port(1, false, true), port(3, true, false)];
    (setup.seed.hostname, setup.seed.ssh_keys) = ("gpu-7".into(), vec![KEY.into()]);
    setup.seed.user_data = Some(user_data.into());
    real.install("file", Some(&setup)).unwrap();
    real
}

/// Returns the paths that the system has posted to.
fn boot(real: &Real, server: &str) -> Vec<String> {
    print!("{}", real.shell(&format!(r#""$TESTS/boot-system" "$ROOT" dev/sda "$PWD/state" {server} 2>&1"#)));
    read(real, "../calls").lines().map(str::to_owned).collect()
}

fn read(real: &Real, path: &str) -> String {
    fs::read_to_string(real.host.path("state/files").join(path)).unwrap_or_default()
}

fn assert_key_opens(real: &Real, home: &str) {
    let keys = read(real, &format!("{home}/.ssh/authorized_keys"));
    assert_eq!(keys.trim(), KEY, "{home}");
}

#[test]
#[ignore = "needs root and the programs of tests/install"]
fn needs_cloud_init_an_installers_image_on_lvm_comes_up_and_restarts_without_the_service() {
    let files = [
        ("etc/cloud/cloud-init.disabled", ""),
        ("etc/cloud/ds-identify.cfg", "policy: disabled\n"),
        ("etc/cloud/cloud.cfg.d/99-installer.cfg", "datasource_list: [None]\npreserve_hostname: true\n"),
        ("etc/cloud/cloud.cfg.d/subiquity-disable-cloudinit-networking.cfg", "network: {config: disabled}\n"),
        ("etc/cloud/cloud.cfg.d/zzz.cfg", "datasource: {NoCloud: {fs_label: null}}\nallow_userdata: false\n"),
        ("var/lib/cloud/seed/nocloud/meta-data", "local-hostname: packer\n"),
        ("var/lib/cloud/seed/nocloud/user-data", ""),
    ];
    let real = installed(&files, true, "#!/bin/sh\necho once >>/etc/greeting\n");
    assert_eq!(boot(&real, "up"), [CALL]);
    assert_key_opens(&real, "home/debian");
    assert_eq!(read(&real, "etc/hostname"), "gpu-7\n");
    let network = read(&real, "../network");
    let ports: Vec<&str> = network.split("[Match]").skip(1).collect();
    assert_eq!(ports.len(), 3, "{network}");
    for (port, parts) in ports.iter().zip([
        ["00:01\nName=boot0", "DHCP=yes", "RouteMetric=100"],
        ["00:02\n", "DHCP=yes", "RouteMetric=200"],
        ["00:03\n", "DHCP=ipv4", "RouteMetric=300"],
    ]) {
        assert!(parts.iter().all(|part| port.contains(part)), "{network}");
    }
    assert_eq!(read(&real, "etc/netplan/50-cloud-init.yaml").matches("optional: true").count(), 2);
    assert_eq!(real.shell("find state/files -type f -perm -o=r -exec grep -l TOKEN {} + || true"), "");

    let host_key = read(&real, "etc/ssh/ssh_host_ed25519_key.pub");
    assert!(!host_key.is_empty());
    real.shell("sfdisk --delete dev/sda 2");
    boot(&real, "down");
    assert_eq!(
        (read(&real, "etc/ssh/ssh_host_ed25519_key.pub"), read(&real, "etc/greeting")),
        (host_key, "once\n".into())
    );
}

#[test]
#[ignore = "needs root and the programs of tests/install"]
fn needs_cloud_init_user_data_does_what_it_says_and_takes_neither_call_nor_keys() {
    let mime = format!(
        "Content-Type: multipart/mixed; boundary=B\nMIME-Version: 1.0\n\n\
         --B\nContent-Type: text/cloud-config\n\n{}\n--B--\n",
        WILFUL.replace("grüß", "hello")
    );
    for (has_systemd, user_data, greeting) in
        [(true, WILFUL, "grüß\n"), (false, WILFUL, "grüß\n"), (false, &mime, "hello\n")]
    {
        let real = installed(&[], has_systemd, user_data);
        assert_eq!(boot(&real, "up"), ["/own", CALL]);
        assert_eq!(read(&real, "etc/greeting"), greeting);
        assert_key_opens(&real, "home/alice");
    }
}

#[test]
#[ignore = "needs root and the programs of tests/install"]
fn needs_cloud_init_broken_user_data_takes_neither_call_nor_keys() {
    for (has_systemd, user_data, home) in [
        (false, "#cloud-config\nruncmd: [\n", "home/debian"),
        (true, "#include\nhttp://127.0.0.1:8080/missing\n", "root"),
    ] {
        let real = installed(&[], has_systemd, user_data);
        assert_eq!(boot(&real, "up"), [CALL]);
        assert_key_opens(&real, home);
    }
}
