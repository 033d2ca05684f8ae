#!/bin/sh
# Run each fuzzer for some seconds, and renew its corpus.
# usage: run_fuzz.sh BUILD SECONDS FUZZER ...
#
# A fuzzer starts from tests/fuzz/corpus/FUZZER.tar.xz, and from the seeds in
# tests/fuzz/seeds/FUZZER when there are any. If it passes, that archive is
# replaced by the fewest inputs that reach all that it has reached. Otherwise
# they stay in BUILD/corpus/FUZZER for the next run.
# FUZZ_CORPUS names another folder instead of tests/fuzz/corpus.
# An input that breaks something is kept in BUILD/crashes. The last line is
# "fuzz: N passed, N failed".
set -u
here=$(cd "$(dirname "$0")" && pwd)
archives=${FUZZ_CORPUS:-$here/fuzz/corpus}
build=$1
seconds=$2
shift 2

libfuzzer() {
    "$build/tests/fuzz/$fuzzer" -timeout=10 -rss_limit_mb=2048 \
        -artifact_prefix="$build/crashes/$fuzzer-" "$@"
}

fuzz() {
    mkdir -p "$corpus" "$archives" "$build/crashes" || return
    [ ! -f "$archive" ] || tar --no-same-owner -xf "$archive" -C "$corpus" || return
    set -- "$corpus"
    [ ! -d "$here/fuzz/seeds/$fuzzer" ] || set -- "$@" "$here/fuzz/seeds/$fuzzer"
    libfuzzer -max_total_time="$seconds" "$@"
}

# The same inputs always give the same archive.
renew() {
    rm -rf "$corpus.least" && mkdir "$corpus.least" &&
        libfuzzer -merge=1 "$corpus.least" "$corpus" &&
        tar --format=ustar --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner \
            --mode=u=rwX,go=rX -I 'xz -T1' -cf "$corpus.tar.xz" -C "$corpus.least" . &&
        mv "$corpus.tar.xz" "$archive" &&
        rm -rf "$corpus" "$corpus.least"
}

passed=0
failed=0
for fuzzer in "$@"; do
    corpus=$build/corpus/$fuzzer
    archive=$archives/$fuzzer.tar.xz
    log=$build/$fuzzer.log
    if { fuzz && renew; } >"$log" 2>&1; then
        passed=$((passed + 1))
        echo "  $fuzzer: $(grep -a '^Done' "$log" | tail -n 1)"
    else
        failed=$((failed + 1))
        echo "  $fuzzer: FAILED"
        tail -n 40 "$log"
    fi
done
echo "fuzz: $passed passed, $failed failed"
[ "$failed" = 0 ]
