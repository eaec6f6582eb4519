//! SKUs as the site file has them.

use controller::SiteFile;

use crate::support::host;

#[test]
fn components_are_a_count_a_group_or_a_list() {
    let read =
        |gpus: &str| SiteFile::parse("s", &format!("skus:\n- {{name: a, gpus: {gpus}}}")).unwrap().skus.remove(0);
    let counts = |gpus: &str| read(gpus).gpus.unwrap().iter().map(|group| group.count).collect::<Vec<_>>();
    assert_eq!(read("8"), read("{count: 8}"));
    assert_eq!(read("'8'"), read("[{count: 8}]"));
    assert_eq!(
        (counts("[{count: 2, model: L4}, {count: 1}]"), counts("0"), counts("[]")),
        (vec![2, 1], vec![0], vec![])
    );
    assert_eq!(read("8").disks, None);
}

#[test]
fn errors_have_their_lines() {
    let text = format!(
        "skus:\n\
         - name: big\n  memory_gib: 2 TiB\n  gpu: 8\n\
         - name: big\n  disks: [{{size_gb: 960}}]\n  nics: -1\n  gpus:\n\
         - name: a b\n\
         hosts:\n- name: h\n  machine_id: {}\n  sku: bigg\n",
        host(1)
    );
    let errors = SiteFile::parse("s", &text).unwrap_err().to_string();
    let expected = [
        "s:3: skus[0].memory_gib: `2 TiB` is not a whole number without a unit",
        "s:4: skus[0].gpu: unknown key, did you mean `gpus`?",
        "s:5: skus[1].name: `big` is the name of another SKU, too",
        "s:6: skus[1].disks[0].count: is missing",
        "s:7: skus[1].nics: `-1` is not a whole number without a unit",
        "s:8: skus[1].gpus: is empty: give a value, or leave the key out",
        "s:9: skus[2].name: `a b` must have 1 to 63 letters, digits, `-`, `_`, `.` or `/`",
        "s:9: skus[2].name: any host would match this SKU: give one of model, memory_gib, processors, disks, nics, gpus",
        "s:13: hosts[0].sku: there is no SKU `bigg`, did you mean `big`?",
    ];
    assert_eq!(errors.lines().collect::<Vec<_>>(), expected);
}

#[test]
fn a_hosts_sku_is_its_label() {
    let file = SiteFile::parse("s", &format!("hosts:\n- {{name: h, machine_id: {}, sku: big}}", host(1))).unwrap();
    assert_eq!(file.hosts[0].labels["sku"], "big");
}
