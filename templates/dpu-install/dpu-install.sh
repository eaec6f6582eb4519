#!/bin/bash
# Runs at a DPU's first boot, and again after any failure or power cut, until it has written the installation's id.
set -euo pipefail
trap 'echo "dpu-install: failed at line $LINENO: $BASH_COMMAND" >&2' ERR
# shellcheck source=/dev/null
. /etc/dpu-install.env
downloads=/var/cache/dpu-install
shipped=/usr/share/dpu-agent/bluefield

# The port to the site is in the VRF mgmt, once that exists.
at_site() {
    if ip link show dev mgmt >/dev/null 2>&1; then ip vrf exec mgmt "$@"; else "$@"; fi
}

download() {
    at_site curl --fail --silent --show-error --retry 5 --speed-limit 1024 --speed-time 120 \
        --output "$downloads/$1" "$FILES_URL/$1"
}

# The one file of NVIDIA's archive with this name, in the directory of HBN's version.
hbn_file() {
    local found
    mapfile -t found < <(find "$downloads/hbn" -path "*${HBN_VERSION:+/$HBN_VERSION}/$1")
    if [ ${#found[@]} != 1 ]; then
        echo "dpu-install: hbn_configs has ${#found[@]} files named $1: check dpu_install.hbn_version" >&2
        return 1
    fi
    echo "${found[0]}"
}

# A certificate is not valid for a clock that is behind.
set_clock() {
    if [ "$(date +%s)" -lt "$NOT_BEFORE" ]; then
        date --set "@$NOT_BEFORE"
        hwclock --systohc || true
    fi
}

# The settings take effect with the power cycle that follows the agent's first report.
restrict_host() {
    mst start
    local device=(/dev/mst/mt*_pciconf0)
    mlxprivhost -d "${device[0]}" r --disable_rshim --disable_tracer --disable_counter_rd --disable_port_owner
    mlxconfig -y -d "${device[0]}" set SRIOV_EN=True "NUM_OF_VFS=$VIRTUAL_FUNCTIONS" NUM_OF_PF=1 HIDE_PORT2_PF=True
    # Only cards that can also do InfiniBand have this setting.
    mlxconfig -y -d "${device[0]}" set LINK_TYPE_P1=2 LINK_TYPE_P2=2 || true
}

install_hbn() {
    download hbn-configs.zip
    python3 -m zipfile --extract "$downloads/hbn-configs.zip" "$downloads/hbn"
    local setup pod
    setup=$(hbn_file hbn-dpu-setup.sh)
    pod=$(hbn_file doca_hbn.yaml)
    download hbn-image.tar
    ctr --namespace k8s.io images import "$downloads/hbn-image.tar"
    mkdir -p /etc/sysctl.d /etc/kubelet.d
    printf '%s\n' net.ipv6.conf.all.forwarding=1 vm.nr_hugepages=2048 >/etc/sysctl.d/98-hbn.conf
    sysctl --load /etc/sysctl.d/98-hbn.conf
    (cd "${setup%/*}" && at_site bash "$setup")
    systemctl restart sfc openvswitch-switch
    cp "$pod" /etc/kubelet.d/
}

install_agent() {
    download dpu-agent.deb
    # The configuration is there already.
    dpkg --force-confold --install "$downloads/dpu-agent.deb"
    install -D -m 644 -t /var/lib/hbn/etc/supervisor/conf.d "$shipped/dpu-agent-dhcpd.conf"
    install -D -m 644 -t /etc/systemd/system/dpu-agent.service.d "$shipped/bluefield.conf"
    install -D -m 644 -t /etc/systemd/system "$shipped/dpu-agent-metadata.service"
    mkdir -p /var/lib/hbn/var/support/dpu-agent
    systemctl daemon-reload
    systemctl enable --now --no-block dpu-agent-metadata
}

rm -rf "$downloads"
mkdir -p "$downloads"
set_clock
restrict_host
install_hbn
install_agent
rm -rf "$downloads"
systemctl enable dpu-agent
# All else has to be on the disk before the id says so.
sync
echo "$INSTALLATION_ID" >/var/lib/dpu-agent/installation-id.new
sync /var/lib/dpu-agent/installation-id.new
mv /var/lib/dpu-agent/installation-id.new /var/lib/dpu-agent/installation-id
systemctl restart --no-block dpu-agent
