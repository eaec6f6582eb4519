#!/bin/bash
# Runs a bf.cfg as NVIDIA's installer does, and then the first boot, in an overlay of this machine's /usr and /etc.
# Start it in a mount namespace of its own. Usage: throwaway-root.sh DIRECTORY install|boot|check
#
# DIRECTORY/root is the DPU's file system. NVIDIA's tools, systemctl, ctr and sysctl are stand-ins: they print nothing,
# append their call to /calls, and fail if /fail names them. That real ones accept these calls is a guess from NVIDIA's
# and NICo's scripts. bash, curl, python3 and dpkg are real.
# mlxconfig keeps the next boot's values in /nvconfig.next, and shows /nvconfig as the current ones, in the columns that
# users of the real one have posted (Mellanox/mstflint #736, kubeovn/kube-ovn #2685). Its card has one port.
set -euo pipefail
dir=$1 root=$1/root
mkdir -p "$root"/{dev/mst,mnt,tmp,stand-ins,var/lib/dpkg/{updates,info},var/log}
for part in usr etc; do
    mkdir -p "$root/$part" "$dir/$part" "$dir/work-$part"
    mount -t overlay overlay -o "lowerdir=/$part,upperdir=$dir/$part,workdir=$dir/work-$part" "$root/$part"
done
for part in bin sbin lib lib64; do ln -sfn "usr/$part" "$root/$part"; done
touch "$root"/dev/{null,mst/mt41692_pciconf0} "$root/var/lib/dpkg/status"
mount --bind /dev/null "$root/dev/null"
mkdir -p "$root/proc"
mount --rbind /proc "$root/proc"
ln -sfn /proc/self/fd "$root/dev/fd"
cat >"$root/stand-ins/mst" <<'END'
#!/bin/sh
echo "${0##*/} $*" >>/calls
! grep -qsx "${0##*/}" /fail
END
chmod +x "$root/stand-ins/mst"
for tool in mlxprivhost ctr systemctl sysctl hwclock; do ln -sf mst "$root/stand-ins/$tool"; done
cat >"$root/stand-ins/mlxconfig" <<'END'
#!/bin/bash
echo "mlxconfig $*" >>/calls
case $4 in
    reset) : >/nvconfig.next ;;
    set) [[ $* != *_P2=* ]] && printf '%s\n' "${@:5}" >>/nvconfig.next ;;
    query)
        printf 'Device #1:\n\nConfigurations:     Default     Current     Next Boot\n'
        tac /nvconfig | awk -F= '!seen[$1]++ {
            print "*        " $1 "     0     " ($2 == 1 ? "True(1)" : $2) "     7     " }'
        ;;
esac
END
# The clock is this machine's.
printf '#!/bin/sh\n[ "$*" = +%%s ] && exec /bin/date +%%s\n' >"$root/stand-ins/date"
# There is no VRF here.
printf '#!/bin/sh\nexit 1\n' >"$root/stand-ins/ip"
# It would wait for all of this machine's disks.
printf '#!/bin/sh\n' >"$root/stand-ins/sync"
chmod +x "$root"/stand-ins/{date,ip,sync,mlxconfig}

inside() { env -i PATH=/stand-ins:/usr/sbin:/usr/bin chroot "$root" "$@"; }
case $2 in
    install)
        mount --rbind "$root" "$root/mnt"
        # The shell in the new root expands it.
        # shellcheck disable=SC2016
        inside bash -c '. /dev/fd/0 && bfb_modify_os && echo "$ENABLE_BR_HBN $BR_HBN_REPS"' <"$dir/bf.cfg"
        ;;
    boot)
        unit=/etc/systemd/system/multi-user.target.wants/dpu-install.service
        inside "$(inside sed -n 's/^ExecStart=//p' $unit)"
        ;;
    check)
        read -ra command < <(inside sed -n 's/^ExecStart=//p' /etc/systemd/system/dpu-install-check.service)
        inside "${command[@]}"
        ;;
esac
