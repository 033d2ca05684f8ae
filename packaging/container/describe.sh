#!/bin/sh
# Write the bill of materials of an image whose main program is PROGRAM.
# usage: describe.sh PROGRAM
set -eu
said=$("$1" --version)
mkdir -p /usr/share/sbom
sbom "$1" "$(echo "$said" | cut -d ' ' -f 2)" installed >"/usr/share/sbom/$1.spdx.json"
