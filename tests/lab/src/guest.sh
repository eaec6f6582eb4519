# The rest of process 1 of user-mode Linux, which sees the machine's files read-only and has no network device. Set above:
# the environment, and the command as arguments.
# shellcheck shell=sh
# The first console is the kernel's.
exec </dev/tty1 >/dev/tty1 2>&1
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t hostfs -o "$LAB_FILES" none "$LAB_FILES"
# The terminal outside echoes and ends lines.
stty -echo -opost
mount -t tmpfs modules /run
mkdir /run/lib
ln -s /usr/lib/uml/modules /run/lib/modules
modprobe -d /run -a ipv6 veth vrf bridge br_netfilter vxlan sch_ingress cls_u32 act_pedit \
    iptable_mangle ip6table_mangle iptable_filter ip6table_filter \
    xt_comment xt_conntrack xt_mark xt_multiport xt_physdev xt_tcpudp &&
    # The kernel's own calls of modprobe find nothing, and each takes long.
    echo >/proc/sys/kernel/modprobe &&
    "$@"
# Waits until the console has written everything.
stty echo
echo o >/proc/sysrq-trigger
sleep 60
