#!/bin/sh
# Install what is missing of deps.txt. Quiet when nothing is. Without apt or without
# root, it names what is missing and fails. It starts and enables no service.
# usage: deps.sh [KIND ...]; build, events, unit, test and more when none is named
# With FOR=arm64 in the environment libraries are those of that processor.
# SYSTEM_ROOT is put before the system's files, for the tests of this script.
set -eu
list=$(dirname "$0")/deps.txt
root=${SYSTEM_ROOT:-}
[ $# -gt 0 ] || set -- build events unit test more
PATH=$PATH:$root/usr/sbin:$root/sbin
CPPFLAGS="${CPPFLAGS:-} -I$root/usr/include/mbedtls3" # Arch's place, as in the Makefile

release() {
    sed -n "s/^$1=//p" "$root/etc/os-release" 2>/dev/null | tr -d '"'
}

has_program() {
    command -v "$1" >/dev/null 2>&1
}

is_installed() {
    dpkg-query -W -f '${db:Status-Status}\n' "$1" 2>/dev/null | grep -q '^installed$'
}

# usage: is_there PACKAGE SIGN
# shellcheck disable=SC2086
is_there() {
    [ -z "${FOR:-}" ] || set -- "$1" ""
    case $2 in
    "") is_installed "$1" ;;
    *.h) echo "#include <$2>" | ${CC:-gcc} $CPPFLAGS -M -x c - >/dev/null 2>&1 ;;
    *.pc) pkg-config --exists "${2%.pc}" 2>/dev/null ;;
    *.py) "${PYTHON:-/usr/bin/python3}" -c "import importlib.util as u
exit(not u.find_spec('${2%.py}'))" 2>/dev/null ;;
    gcc) has_program "${CC:-gcc}" ;;
    *) has_program "$2" ;;
    esac
}

# Prints "KIND PACKAGE FEDORA ARCH ALPINE" for each package that is missing.
find_missing() {
    codename=$(release VERSION_CODENAME)
    while read -r kind package sign others; do
        case " $* " in *" $kind "*) ;; *) continue ;; esac
        case $package in
        */"$codename") package=${package%/*} ;;
        */*) continue ;;
        esac
        case $package in lib*) package=$package${FOR:+:$FOR} ;; esac
        is_there "$package" "$sign" || echo "$kind $package $others"
    done <"$list"
}

# Prints one column of $missing in a line.
column() {
    echo "$missing" | awk -v n="$1" '$n != "" && !seen[$n]++ { printf " %s", $n }'
}

give_up() {
    {
        echo "deps.sh: $1. Install what is missing, and try again:"
        echo "  Debian, Ubuntu: apt-get install$(column 2)"
        if [ -n "$(column 3)" ]; then
            echo "  Fedora:         dnf install$(column 3)"
            echo "  Arch:           pacman -S$(column 4)"
            echo "  Alpine:         apk add$(column 5)"
        fi
    } >&2
    exit 1
}

# Ubuntu, for one, has no awscli and no chromium.
leave_out_unavailable() {
    missing=$(echo "$missing" | while read -r kind package others; do
        if [ "$kind" = more ] &&
            ! LC_ALL=C apt-cache policy "$package" | grep -q 'Candidate: [0-9]'; then
            echo "not in this release, so its tests are skipped: $package" >&2
        else
            echo "$kind $package $others"
        fi
    done)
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

missing=$(find_missing "$@")
[ -n "$missing" ] || exit 0
has_program apt-get || give_up "this system has no apt-get"
sudo=
if [ "$(id -u)" != 0 ]; then
    sudo=sudo
    { has_program sudo && sudo true; } || give_up "installing needs root or sudo"
fi
$sudo apt-get update -q >/dev/null || echo "deps.sh: using the old lists of packages" >&2
leave_out_unavailable
[ -n "$missing" ] || exit 0
echo "installing:$(column 2)"
forbid_services
# shellcheck disable=SC2046
$sudo env DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends \
    $(column 2) >/dev/null || give_up "apt-get failed"
