#!/bin/sh
# Print the Python that runs the tests and tools. It is that of .python-version, with the
# packages of tests/requirements.txt, and .venv becomes a link to its environment.
set -eu
cd "$(dirname "$0")/.."
venv=$(packaging/venv.sh tests/requirements.txt)
[ "$(readlink .venv)" = "$venv" ] || ln -sfnT "$venv" .venv
echo "$venv/bin/python3"
