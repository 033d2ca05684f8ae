#!/bin/sh
# Installs the agent's packages in a fresh Debian, one after the other. Each agent,
# under qemu if it is for another processor, enrols with a store and delivers an
# object. The recipes for OpenWrt, Buildroot and a container follow.
#
# The SDKs of OpenWrt and Buildroot are not packages of Debian. So make runs the
# recipes' commands here with stand-ins for the SDKs' variables, and BusyBox runs
# the init scripts. That checks the recipes' own logic, but not the SDKs' view.
#
# usage: GODWIT=build/godwit package_edge.sh GODWIT-EDGE.deb...; as root, after
# `make edge-static` for this machine. `make package-test` calls it.
set -eu
top=$(cd "$(dirname "$0")/.." && pwd)
work=$(mktemp -d /tmp/godwit-package-edge.XXXXXX)
chmod 755 "$work"
root=$work/root
store='' agent='' passed=0

end() {
    for pid in $agent $store; do
        kill "$pid" 2>/dev/null || continue
        wait "$pid" || true
    done
    umount "$root/proc" 2>/dev/null || true
    rm -rf --one-file-system "$work"
}
trap end EXIT
trap 'exit 1' INT TERM

good() {
    passed=$((passed + 1))
    echo "ok $1"
}

bad() {
    tail "$work/log" >&2
    echo "FAILED: $1" >&2
    exit 1
}

soon() {
    for _ in $(seq 600); do
        ! "$@" >/dev/null 2>&1 || return 0
        sleep 0.2
    done
    bad "$*"
}

inside() { chroot "$root" env DEBIAN_FRONTEND=noninteractive LC_ALL=C "$@"; }
operator() { "$GODWIT" "$@" --ca "$work/store/identity/ca.crt"; }
new_code() { operator edge enroll "$1" --group all | tail -n 1; }

# $1 is the device's name; the rest runs a command of its agent.
delivers() {
    name=$1
    shift
    soon "$@" status --config /etc/godwit/edge.conf
    "$@" put --config /etc/godwit/edge.conf /etc/godwit/edge.conf || bad "$name: put"
    "$@" flush --config /etc/godwit/edge.conf || bad "$name: flush"
    operator cat "s3://sensors/all/$name/edge.conf" | grep -q update-key ||
        bad "$name: the object is in the store"
}

stop() {
    kill "$agent"
    wait "$agent" || bad "the agent stops with status 0"
    agent=
}

start_store() {
    port=$(python3 -c 'import socket; s = socket.socket()
s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
    export GODWIT_ENDPOINT="https://127.0.0.1:$port"
    export AWS_SHARED_CREDENTIALS_FILE="$work/store/credentials"
    "$GODWIT" server --data "$work/store" --tls auto --listen "127.0.0.1:$port" \
        >"$work/store.log" 2>&1 &
    store=$!
    soon operator mb s3://sensors
    operator edge group all --bucket sensors --seal cluster >/dev/null
    key=$("$GODWIT" edge keygen "$work/update.key")
}

make_debian() {
    site=$(apt-get indextargets --format "\$(SITE)" 'Created-By: Packages' |
        grep -v security | head -n 1)
    debootstrap --variant=minbase --include=adduser,busybox \
        "$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)" "$root" "$site" \
        >"$work/log" || bad debootstrap
    mount -t proc proc "$root/proc"
}

# Offers the installed program as a new version, which the device $1 must keep.
updates() {
    name=$1
    rm -f "$work/release"
    "$GODWIT" edge sign "$root/usr/bin/godwit-edge" --key "$work/update.key" \
        --version 99 --output "$work/release" >/dev/null
    operator cp "$work/release" s3://sensors/release >/dev/null
    operator edge update --group all --release s3://sensors/release --share 100 >/dev/null
    soon reports "$name" '"version":"99"'
    delivers "$name" inside godwit-edge
    soon reports "$name" '"update":"none"'
    reports "$name" '"version":"99"' || bad "$name keeps its update"
    operator edge update --group all --share 0 >/dev/null
}

reports() { operator edge show "$1" --json | grep -q "$2"; }

configure() {
    printf 'update-key = %s\nreport = 1s\nidle-report = 1s\n' "$key" \
        >>"$root/etc/godwit/edge.conf"
}

try_deb() {
    arch=$(dpkg-deb -f "$1" Architecture)
    case $arch in
    "$(dpkg --print-architecture)") qemu= ;;
    amd64) qemu='qemu-x86_64-static' ;;
    arm64) qemu='qemu-aarch64-static' ;;
    armhf) qemu='qemu-arm-static' ;;
    esac
    [ -z "$qemu" ] || cp -L "$(command -v "$qemu")" "$root/usr/bin/"
    cp "$1" "$root/tmp/edge.deb"
    inside dpkg --add-architecture "$arch"
    inside dpkg -i /tmp/edge.deb >"$work/log" 2>&1 || bad "$arch: install"
    configure
    # The user and privileges that the unit gives it.
    set -- setpriv --reuid godwit-edge --regid godwit-edge --clear-groups \
        --no-new-privs --inh-caps -all,+lease --ambient-caps +lease \
        ${qemu:+"$qemu"} /usr/bin/godwit-edge
    inside "$@" enroll --gateway "$GODWIT_ENDPOINT" --code "$(new_code "$arch")" \
        >"$work/log" 2>&1 || bad "$arch: enrol"
    chroot "$root" "$@" run --config /etc/godwit/edge.conf >"$work/log" 2>&1 &
    agent=$!
    delivers "$arch" inside "$@"
    [ -n "$qemu" ] || updates "$arch" # qemu cannot execute another program
    stop
    inside dpkg -P "godwit-edge:$arch" >"$work/log" 2>&1 || bad "$arch: purge"
    rm -r "$root/var/lib/godwit-edge"
    good "Debian, $arch"
}

enrol_here() {
    inside "$@" godwit-edge enroll --config /etc/godwit/edge.conf \
        --gateway "$GODWIT_ENDPOINT" --code "$(new_code "$name")" >/dev/null
}

try_openwrt() {
    name=openwrt sdk=$work/openwrt
    mkdir "$sdk"
    cat >"$sdk/rules.mk" <<END
INCLUDE_DIR = $sdk
PKG_BUILD_DIR = $sdk
CP = cp -fpR
INSTALL_DIR = install -d -m0755
INSTALL_BIN = install -m0755
INSTALL_CONF = install -m0600
END
    cat >"$sdk/package.mk" <<END
define BuildPackage
all:
	\$\$(Build/Compile)
	\$\$(call Package/\$(1)/install,$root)
endef
END
    make -s -C "$top/packaging/openwrt/godwit-edge" TOPDIR="$sdk" ARCH="$(uname -m)"
    configure
    enrol_here
    # shellcheck disable=SC2016
    chroot "$root" busybox sh -c '
        procd_open_instance() { :; }
        procd_set_param() { [ "$1" != command ] || { shift; command=$*; }; }
        procd_close_instance() { exec setpriv --no-new-privs $command; }
        . /etc/init.d/godwit-edge && start_service' >"$work/log" 2>&1 &
    agent=$!
    delivers openwrt inside godwit-edge
    updates openwrt
    stop
    good "OpenWrt's recipe and init script"
}

try_buildroot() {
    name=buildroot tree=$work/buildroot
    mkdir "$tree" "$work/kernel"
    # Buildroot's compilers come with the kernel's headers, which our musl-gcc lacks.
    ln -s /usr/include/linux /usr/include/asm-generic "/usr/include/$(gcc -print-multiarch)/asm" "$work/kernel"
    git -C "$top" ls-files -co --exclude-standard | tar -C "$top" -cT - | tar -C "$tree" -x
    make -s -j"$(nproc)" -f - "$tree/done" >"$work/log" 2>&1 <<END || bad "Buildroot's recipe"
BR2_EXTERNAL_GODWIT_PATH = $top/packaging/buildroot
GODWIT_EDGE_PKGDIR = $top/packaging/buildroot/package/godwit-edge
TARGET_DIR = $root
TARGET_CONFIGURE_OPTS = CC="clang-22 -nostdlibinc -idirafter $top/build-static-$own/include" CFLAGS=-O0 \
    CPPFLAGS="-D_LARGEFILE_SOURCE -isystem $work/kernel" \
    LDFLAGS=-static MAKEFLAGS="LIBS_crypto_mbed=-lmbedtls CCLD=$top/build-static-$own/bin/musl-gcc"
INSTALL = install
include \$(BR2_EXTERNAL_GODWIT_PATH)/external.mk
$tree/done:
	\$(GODWIT_EDGE_BUILD_CMDS)
	\$(GODWIT_EDGE_INSTALL_TARGET_CMDS)
	\$(GODWIT_EDGE_INSTALL_INIT_SYSTEMD)
	\$(GODWIT_EDGE_INSTALL_INIT_SYSV)
END
    inside install -d -o godwit-edge -g godwit-edge /var/lib/godwit-edge
    enrol_here setpriv --reuid godwit-edge --regid godwit-edge --clear-groups
    inside sh -c 'mkdir /busybox && busybox --install -s /busybox'
    set -- env PATH=/busybox sh /etc/init.d/S95godwit-edge
    inside "$@" start
    soon test -s "$root/run/godwit-edge.pid"
    agent=$(cat "$root/run/godwit-edge.pid")
    delivers buildroot inside godwit-edge
    inside "$@" stop
    agent=
    inside godwit-edge verify >/dev/null || bad "the init script stops the agent"
    good "Buildroot's recipe and init script"
}

try_container() {
    set -- buildah --root "$work/images" --runroot "$work/run" --storage-driver vfs
    mkdir -p "$work/context/build-static-$own" "$work/context/packaging"
    cp "$top/build-static-$own/godwit-edge" "$top/build-static-$own/sbom.spdx.json" \
        "$work/context/build-static-$own/"
    cp -r "$top/packaging/etc" "$work/context/packaging/"
    "$@" bud --isolation chroot --format docker --build-arg "ARCH=$own" -t edge \
        -f "$top/packaging/container/Containerfile.edge" "$work/context" \
        >"$work/log" 2>&1 || bad "the image is built"
    user=$("$@" inspect --type image -f '{{.Docker.Config.User}}' edge)
    set -- chroot --userspec "$user" "$("$@" mount "$("$@" from --pull=never edge)")" \
        /usr/bin/godwit-edge
    "$@" enroll --gateway "$GODWIT_ENDPOINT" --code "$(new_code image)" >/dev/null
    "$@" run >"$work/log" 2>&1 &
    agent=$!
    soon "$@" status
    "$@" put /usr/bin/godwit-edge || bad "image: put"
    "$@" flush || bad "image: flush"
    stop
    good "the container image"
}

own=$(dpkg --print-architecture | sed s/amd64/x86_64/)
: >"$work/log"
start_store
make_debian
for deb in "$@"; do
    try_deb "$deb"
done
try_openwrt
try_buildroot
try_container
echo "package_edge: $passed passed, 0 failed"
