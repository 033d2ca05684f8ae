#!/bin/sh
# Print the commit since which changes are recent: CI tests those files, and lint checks those lines.
# That is BASE, if it is set. Otherwise it is where the branch left its upstream. A clone of what was
# just pushed has nothing beyond its upstream, so the four hours before the last commit count too.
set -eu
[ -z "${BASE:-}" ] || exec git rev-parse --verify "$BASE^{commit}"
earlier=$(git rev-list -1 --before="@$(($(git log -1 --format=%ct) - 4 * 3600))" HEAD)
# A shallow clone may have no such commit.
[ -n "$earlier" ] || earlier=$(git rev-list --max-parents=0 HEAD | tail -n 1)
git merge-base "$earlier" '@{upstream}' 2>/dev/null || echo "$earlier"
