#!/bin/sh
# Lint Python (pyflakes), shell (shellcheck) and the console's JavaScript (tsc, by
# its JSDoc types), and refuse imports of test files, crowded folders, long files,
# and rigs that hide defaults.
# usage: lint.sh
#
# tests/lint-later.txt names files that have findings. They are let pass until
# somebody rewrites them for another reason; no file may be added to the list,
# and one without findings must leave it.
set -u
cd "$(dirname "$0")/.." || exit 1

sources() {
    git ls-files -co --exclude-standard "$@" | while read -r file; do
        [ -f "$file" ] && echo "$file"
    done
}

scripts() {
    sources | while read -r file; do
        head -n 1 "$file" | grep -qaE '^#(!/bin/| shellcheck shell=)(ba|da)?sh' && echo "$file"
    done
}

# No file is exempt from this rule, not even those of tests/lint-later.txt.
if sources '*.py' | xargs grep -HnE '^\s*(from|import) +([A-Za-z0-9_., ]*[., ])?test_'; then
    echo "These lines import a test file. Move the shared code into a fixture module."
    exit 1
fi

# A folder with more files than this needs rooms. Seeds of fuzzers are data.
crowded=$(sources . ':!tests/fuzz/seeds' | xargs dirname | sort | uniq -c |
    awk '$1 > 60 { print $2 ": has " $1 " files, and may have 60" }')
if [ -n "$crowded" ]; then
    echo "$crowded"
    exit 1
fi

long=$(sources '*.[ch]' '*.py' '*.js' '*.sh' |
    xargs awk 'FNR == 901 { print FILENAME ": has more than 900 lines: split it by job" }')
if [ -n "$long" ]; then
    echo "$long"
    exit 1
fi

tests/rig_options.py || exit 1

# Findings as "file:line: what".
{
    sources '*.py' | xargs python3 -m pyflakes
    scripts | xargs shellcheck -f gcc
    tsc --allowJs --checkJs --noEmit --strict --noUnusedLocals \
        --noUnusedParameters --noImplicitReturns --target es2022 \
        --module es2022 --lib es2022,dom,dom.iterable console/*.js console/live/*.js |
        sed -n 's/^\([^ (]*\)(\([0-9]*\),[0-9]*): /\1:\2: /p'
} 2>&1 | awk -F: -v list=tests/lint-later.txt '
    BEGIN { while ((getline file < list) > 0) later[file] = 1 }
    { seen[$1] = 1 }
    !($1 in later) { print; bad = 1 }
    END {
        for (file in later) {
            if (!(file in seen)) {
                print file ": has no findings: take it out of " list
                bad = 1
            }
        }
        exit bad
    }'
