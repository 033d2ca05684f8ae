#!/bin/sh
# Measure the project's figures; see bench/bench.py.
# usage: GODWIT=build/godwit bench/run.sh [NAME ...]
#
# NAME: codec small large put-sizes put-sizes-limited memory listing parts cluster compression
# encryption seal audit cores bundles erasure links moves copies peers peers-plain
# peers-costs peers-cluster ceilings growth readings proxy python sync hardening fleet
# rollout fetch listening listeners live unfollowed failures rebalancing proof level;
# size, which stands for size-PART of each bench/size/of_PART.py; none: all of them.
# Each replaces its section in bench/results. The programs beside GODWIT (bench/bench_codec,
# bench_files, bench_load and others) are built by `make bench`.
# peers starts minio, weed and garage if they are on PATH; peers-cluster needs root, for
# network namespaces. Each writes its table in the README, unless a peer is missing or its rounds
# are fewer or shorter than by default. Each takes less than 10 minutes, and up to 25 GB below /tmp.
# BENCH_SECONDS (5; of ceilings, cores, bundles, links, peers, peers-plain and peers-cluster 2) is
# the length of one measurement, BENCH_ROUNDS (3) how often the peers take turns, BENCH_KEYS
# (1000000) the keys of the large bucket, BENCH_UPLOAD_MIB (128) what each of 64
# uploads sends for the memory figure.
# BENCH_PREVIOUS names a second build, with which put-sizes takes turns.
# put-sizes-limited needs root, and in BENCH_CGROUP the folder of a cgroup that limits the disk's requests.
# BENCH_PLAIN (all; for example MinIO,nginx) names the peers of
# peers-plain, and BENCH_LARGE_MIB (1024) is the object that curl sends and gets in peers-costs.
# copies needs minio, rclone and 16 GB below /tmp. It copies BENCH_OBJECTS (4000) small objects,
# and BENCH_LARGE_MIB (2048) of large ones.
# proxy and python need ffmpeg, and take BENCH_LARGE_MIB as the size of their video. python needs Python 3.15.
# fleet needs root for its MinIO, and 12,000 open files. BENCH_DEVICES ("1000 10000") has
# the sizes of its fleets, and listeners and rollout take the last. listening simulates BENCH_HOURS (36).
# live needs Mosquitto, and takes BENCH_DEVICES (2000) and BENCH_SECONDS (60). unfollowed simulates BENCH_HOURS (6).
# failures needs root and nftables, and lets each failure last for 15 seconds by default.
# rebalancing needs root and tc. It moves the shards of BENCH_OBJECTS (512) objects of 4 MiB.
# size-census needs Chromium and about 45 GB; CENSUS_OBJECTS has its two sizes.
set -eu
cd "$(dirname "$0")/.."
: "${GODWIT:=$(pwd)/build/godwit}"
export GODWIT
PYTHONDONTWRITEBYTECODE=1
export PYTHONDONTWRITEBYTECODE
exec "${PYTHON:-$(packaging/python.sh)}" bench/bench.py "$@"
