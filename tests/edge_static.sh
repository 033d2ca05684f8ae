#!/bin/sh
# The agent's end-to-end tests with a static agent, one for another processor
# under qemu; and its size, which is to be 1.5 MiB at most.
# usage: GODWIT=build/godwit edge_static.sh ARCH GODWIT-EDGE; `make edge-static-test`
set -eu
edge=$(readlink -f "$2")
size=$(stat -c %s "$edge")
if [ "$size" -gt 1572864 ]; then
    echo "edge_static.sh: $edge has $size bytes" >&2
    exit 1
fi
case $1 in
arm64) qemu="qemu-aarch64-static" ;;
armhf) qemu="qemu-arm-static" ;;
*) qemu= ;;
esac
dir=$(mktemp -d /tmp/godwit-edge-static.XXXXXX)
trap 'rm -rf "$dir"' EXIT
printf '#!/bin/sh\nexec %s "%s" "$@"\n' "$qemu" "$edge" >"$dir/godwit-edge"
chmod +x "$dir/godwit-edge"
HARDENED=$(dirname "$edge")/obj/godwit-edge
export HARDENED
# An emulated agent answers nothing for seconds while it hashes a part, so each gets a whole processor.
[ -z "$qemu" ] || export TEST_JOBS="${TEST_JOBS:-$(nproc)}"
# How much is taken between two kills depends on the processor.
cd "$(dirname "$0")"
GODWIT_EDGE=$dir/godwit-edge ./run.py e2e/edge/test_edge_agent.py \
    e2e/edge/test_edge_enroll.py e2e/edge/test_edge_sync.py \
    e2e/edge/test_edge_policy.py e2e/edge/test_edge_s3.py e2e/project/test_hardening.py \
    ${qemu:+-- -k "not kill_9_under_load and not kills_lose_nothing"}
