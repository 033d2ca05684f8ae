#!/bin/sh
# Print the Debian packages of the libraries that the programs below FOLDER link.
# usage: libraries.sh FOLDER
set -eu
names=$(find "$1" -type f -perm -u+x -exec objdump -p {} + | awk '$1 == "NEEDED" { print "*/" $2 }')
owners=$(echo "$names" | sort -u | xargs dpkg-query --search)
echo "$owners" | sed '/^diversion /d; s/:.*//' | sort -u
