#!/bin/sh
# Print the Python that runs the tests and tools. It is that of .python-version, with the
# packages of tests/requirements.txt, and .venv becomes a link to its environment.
# A stock Debian has an older Python, and the packages are built and tried on one. There it
# is the system's Python, with the modules of deps.txt.
set -eu
cd "$(dirname "$0")/.."
if ! "python$(cat .python-version)" -V >/dev/null 2>&1; then
    echo /usr/bin/python3
    exit 0
fi
venv=$(packaging/venv.sh tests/requirements.txt)
[ "$(readlink .venv)" = "$venv" ] || ln -sfnT "$venv" .venv
echo "$venv/bin/python3"
