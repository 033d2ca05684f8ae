#!/bin/sh
# Install what is missing of deps.txt. Quiet when nothing is. Without root or sudo, it names
# what is missing and fails. It starts and enables no service. On a system without Debian's
# packages it only names them, and the compiler then says what is missing.
# usage: deps.sh [--list] [KIND ...]; build, events, unit, test and more when none is named
# --list prints the packages of those kinds, and installs nothing.
# With FOR=arm64 in the environment libraries are those of that processor.
# SYSTEM_ROOT is put before the system's files, for the tests of this script.
set -eu
list=$(dirname "$0")/deps.txt
root=${SYSTEM_ROOT:-}
PATH=$PATH:$root/usr/sbin:$root/sbin

has_program() {
    command -v "$1" >/dev/null 2>&1
}

# usage: packages_of [KIND ...]
packages_of() {
    [ $# -gt 0 ] || set -- build events unit test more
    codename=$(sed -n 's/^VERSION_CODENAME=//p' "$root/etc/os-release" 2>/dev/null | tr -d '"')
    while read -r kind package; do
        case " $* " in *" $kind "*) ;; *) continue ;; esac
        case $package in
        */"$codename") package=${package%/*} ;;
        */*) continue ;;
        esac
        case $package in lib*) package=$package${FOR:+:$FOR} ;; esac
        echo "$package"
    done <"$list" | awk '!seen[$0]++'
}

# Prints those of the packages on its input that are not installed, each after a space.
not_installed() {
    while read -r package; do
        dpkg-query -W -f '${db:Status-Status}\n' "$package" 2>/dev/null | grep -qx installed ||
            printf ' %s' "$package"
    done
}

fail() {
    echo "deps.sh: $1. Install what is missing, and try again: apt-get install$missing" >&2
    exit 1
}

enabled_services() {
    find "$root"/etc/systemd/system/*.wants "$root"/etc/rc[2-5].d -type l \
        ! -name 'K*' 2>/dev/null || true
}

# Debian starts and enables each server that it installs, unless policy-rc.d
# forbids the start. The tests start servers of their own.
forbid_services() {
    before=$(enabled_services)
    policy=$root/usr/sbin/policy-rc.d
    [ ! -e "$policy" ] || policy=
    trap disable_new_services EXIT
    trap 'exit 1' HUP INT TERM
    if [ -n "$policy" ]; then
        printf '#!/bin/sh\nexit 101\n' | $sudo install -m 755 /dev/stdin "$policy"
    fi
}

disable_new_services() {
    [ -z "$policy" ] || $sudo rm -f "$policy"
    enabled_services | grep -vxF "$before" | while read -r link; do
        case $link in
        */rc?.d/*) # as update-rc.d disables it, so that an upgrade leaves it so
            $sudo mv "$link" "${link%/*}/K${link##*/S}" ;;
        *) $sudo rm "$link" ;;
        esac
    done
}

if [ "${1:-}" = --list ]; then
    shift
    packages_of "$@"
    exit
fi
if ! has_program apt-get; then
    echo "deps.sh: this system has no apt-get, so it must have its own form of: $(packages_of "$@" | tr '\n' ' ')" >&2
    exit 0
fi
missing=$(packages_of "$@" | not_installed)
[ -n "$missing" ] || exit 0
sudo=
if [ "$(id -u)" != 0 ]; then
    sudo=sudo
    { has_program sudo && sudo true; } || fail "installing needs root or sudo"
fi
$sudo apt-get update -q >/dev/null || echo "deps.sh: using the old lists of packages" >&2
echo "installing:$missing"
forbid_services
# shellcheck disable=SC2086
$sudo env DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends \
    $missing >/dev/null || fail "apt-get failed"
