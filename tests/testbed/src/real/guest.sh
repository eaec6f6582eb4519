# shellcheck shell=sh
# Prepares a guest of User-Mode Linux, as a part of its process 1.
export PATH=/usr/sbin:/usr/bin:/sbin:/bin
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t tmpfs run /run
mount -t tmpfs var /var
ln -s /run /var/run
# /tmp stays as it is, since the programs may be there.
mkdir -m 1777 /var/tmp
export TMPDIR=/var/tmp
# modprobe would look for the modules of this machine's kernel.
modules=/usr/lib/uml/modules/$(uname -r)
for name in ipv6 veth vrf af_packet_diag udp_diag; do
    grep "/$name.ko:" "$modules/modules.dep" | tr -d : | tr ' ' '\n' | tac
done | while read -r file; do
    busybox insmod "$modules/$file" 2>/dev/null
done
ip link set lo up
