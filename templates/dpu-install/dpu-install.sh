#!/bin/bash
# Runs at a DPU's first boot, and again after any failure or power cut, until it has written the installation's id.
# With the argument `check`, it runs at each later boot until the NIC's settings are in effect.
set -euo pipefail
trap 'echo "dpu-install: failed at line $LINENO: $BASH_COMMAND" >&2' ERR
# shellcheck source=/dev/null
. /etc/dpu-install.env
downloads=/var/cache/dpu-install
shipped=/usr/share/dpu-agent/bluefield
id_file=/var/lib/dpu-agent/installation-id
# The NIC's settings that have not been read back yet, as lines of NAME=NUMBER.
unchecked=/var/lib/dpu-agent/nvconfig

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

find_nic() {
    mst start
    local devices=(/dev/mst/mt*_pciconf0)
    nic=${devices[0]}
}

# The NIC's settings in effect, as lines of NAME=NUMBER. A row is like `* SRIOV_EN False(0) True(1) True(1)`, with the
# default, the current and the next value.
current_nvconfig() {
    mlxconfig -d "$nic" -e query | sed -nE 's/^[*RO ]* ([A-Za-z0-9_]+) +[^ ]+ +([^ ]*\()?([0-9]+|0x[0-9a-fA-F]+)\)? .*/\1=\3/p'
}

set_values() {
    mlxconfig -y -d "$nic" set "$@" && printf '%s\n' "$@" >>"$unchecked"
}

# For settings that not every card has.
set_if_known() {
    set_values "$@" && return
    local known
    known=$(current_nvconfig)
    ! grep -q "^${1%=*}=" <<<"$known"
}

# They take effect with the power cycle that follows the agent's first report.
set_nvconfig() {
    : >"$unchecked"
    # The default of a SuperNIC is NIC mode, in which this system would not boot again.
    set_if_known INTERNAL_CPU_MODEL=1
    set_if_known INTERNAL_CPU_OFFLOAD_ENGINE=0
    # HBN's ports are subfunctions.
    set_if_known PER_PF_NUM_SF=1 PF_BAR2_ENABLE=0 PF_NUM_PF_MSIX_VALID=1 NUM_PF_MSIX_VALID=0
    set_if_known PF_TOTAL_SF=128 PF_SF_BAR_SIZE=10 PF_NUM_PF_MSIX=228
    set_if_known LAG_RESOURCE_ALLOCATION=1
    set_if_known LINK_TYPE_P1=2
    set_if_known LINK_TYPE_P2=2
    set_values SRIOV_EN=1 "NUM_OF_VFS=$VIRTUAL_FUNCTIONS" NUM_OF_PF=1 HIDE_PORT2_PF=1
    local of_site
    read -ra of_site <<<"${NVCONFIG:-}"
    [ ${#of_site[@]} = 0 ] || set_values "${of_site[@]}"
}

# Drops what the card's former owner has set, and closes it to its host.
prepare_nic() {
    find_nic
    mlxconfig -y -d "$nic" reset
    set_nvconfig
    mlxprivhost -d "$nic" r --disable_rshim --disable_tracer --disable_counter_rd --disable_port_owner
}

install_check() {
    cat >/etc/systemd/system/dpu-install-check.service <<END
[Unit]
Description=Reads the NIC's settings back after an installation
Before=dpu-agent.service
ConditionPathExists=$id_file
ConditionPathExists=$unchecked

[Service]
Type=oneshot
ExecStart=/usr/local/sbin/dpu-install check
TimeoutStartSec=120

[Install]
WantedBy=multi-user.target
END
    systemctl enable dpu-install-check
}

write_id() {
    echo "$1" >"$id_file.new"
    sync "$id_file.new"
    mv "$id_file.new" "$id_file"
}

# Until they are in effect, the agent reports another id, and the controller waits.
check_nvconfig() {
    write_id unchecked
    find_nic
    local known name value wrong=0
    local -A wanted
    known=$(current_nvconfig)
    [ -n "$known" ] || { echo "dpu-install: mlxconfig shows no settings" >&2; exit 1; }
    while IFS='=' read -r name value; do wanted[$name]=$value; done <"$unchecked"
    while IFS='=' read -r name value; do
        if ((value != ${wanted[$name]:-value})); then
            echo "dpu-install: $name is $value, not ${wanted[$name]}: the DPU needs a power cycle" >&2
            wrong=1
        fi
    done <<<"$known"
    [ $wrong = 0 ] || exit 1
    write_id "$INSTALLATION_ID"
    sync
    rm "$unchecked"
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
    # Settings for dhcpd need this entry. For its built-in server, the agent writes another in its place.
    install -D -m 644 -t /var/lib/hbn/etc/supervisor/conf.d "$shipped/dpu-agent-dhcpd.conf"
    install -D -m 644 -t /etc/systemd/system/dpu-agent.service.d "$shipped/bluefield.conf"
    install -D -m 644 -t /etc/systemd/system "$shipped/dpu-agent-metadata.service"
    mkdir -p /var/lib/hbn/var/support/dpu-agent
    systemctl daemon-reload
    systemctl enable --now --no-block dpu-agent-metadata
}

if [ "${1:-}" = check ]; then
    check_nvconfig
    exit
fi
rm -rf "$downloads"
mkdir -p "$downloads"
set_clock
prepare_nic
install_hbn
# HBN's setup may have changed some.
set_nvconfig
install_check
install_agent
rm -rf "$downloads"
systemctl enable dpu-agent
# All else has to be on the disk before the id says so.
sync
write_id "$INSTALLATION_ID"
systemctl restart --no-block dpu-agent
