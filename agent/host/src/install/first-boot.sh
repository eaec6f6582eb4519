#!/bin/sh
# Written when this system was installed. Once cloud-init has ended, it makes sure of the instance's SSH keys, and tells
# the site that the system is up. After that it does nothing.
# shellcheck disable=SC2154 # The installer sets url and installation, and gives the keys as arguments.
# VALUES
PATH=$PATH:/usr/sbin:/usr/bin:/sbin:/bin
done=/var/lib/rackgate/called-home
[ "$(cat $done 2>/dev/null)" != "$installation" ] || exit 0

# User data can run for ever, or shut the system down.
stopping='' waited=0
trap 'stopping=yes' TERM
while [ ! -e /run/cloud-init/result.json ] && [ -z "$stopping" ] && [ $waited -lt 300 ]; do
    sleep 1
    waited=$((waited + 1))
done

# cloud-init gives the keys to its default user. Without one, it leaves only a line for root that refuses the login.
opens_an_account() {
    cut -d : -f 6 /etc/passwd | while read -r home; do cat "$home/.ssh/authorized_keys" 2>/dev/null; done |
        grep -F -- "$1" | grep -qv 'Please login as'
}

add_key() {
    account=$(awk -F : '$3 >= 1000 && $3 < 60000 && $7 !~ /(nologin|false)$/ { print; exit }' /etc/passwd)
    [ -n "$account" ] || account=$(grep '^root:' /etc/passwd)
    directory=$(echo "$account" | cut -d : -f 6)/.ssh
    [ -d "${directory%/*}" ] || mkdir -p "${directory%/*}"
    [ -d "$directory" ] || mkdir -m 700 "$directory"
    others=$(grep -vF -- "$2" "$directory/authorized_keys" 2>/dev/null)
    (umask 077 && printf '%s\n' ${others:+"$others"} "$1" >"$directory/authorized_keys")
    chown "$(echo "$account" | cut -d : -f 3,4)" "$directory" "$directory/authorized_keys"
    restorecon -R "$directory" 2>/dev/null
}

for key; do
    blob=$(printf '%s\n' "$key" | tr ' ' '\n' | grep '^AAAA' | head -n 1)
    opens_an_account "${blob:-$key}" || add_key "$key" "${blob:-$key}"
done
if [ $# -gt 0 ] && ! ls /etc/ssh/ssh_host_*_key >/dev/null 2>&1 && ssh-keygen -A; then
    for service in ssh sshd; do systemctl --no-block restart $service 2>/dev/null; done
fi

# The URL can be a secret, so it is no argument of a program.
post() {
    if command -v curl >/dev/null; then
        printf 'url = "%s"\n' "$url" | curl -q -fsS -g -o /dev/null -m 10 --noproxy '*' -d '' -K -
    else
        printf '%s' "$url" | python3 -c 'import sys, urllib.request as web
web.build_opener(web.ProxyHandler({})).open(sys.stdin.read(), b"", 10)'
    fi
}

# `disable_ec2_metadata` adds a route that refuses the service's address. That is lifted for the time of the call.
call_home() {
    address=${url#*://} refusal=''
    address=${address%%[:/]*}
    for kind in prohibit unreachable; do
        if ip route del $kind "$address" 2>/dev/null; then refusal=$kind; fi
    done
    post
    status=$?
    [ -z "$refusal" ] || ip route add "$refusal" "$address"
    return $status
}

until call_home; do
    [ -z "$stopping" ] || exit 0
    sleep 5
done
mkdir -p "${done%/*}" && printf '%s\n' "$installation" >$done
