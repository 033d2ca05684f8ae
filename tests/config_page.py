#!/usr/bin/python3
"""Prints docs/CONFIG.md, made from the table of options in store/options.c as
`godwit server --help` shows it.

usage: tests/config_page.py build/godwit > docs/CONFIG.md
"""
import re
import subprocess
import sys

HEAD = """\
# Options of `godwit server`

<!-- Made by tests/config_page.py from store/options.c. -->

Each option is a flag, or a line `key = value` in the file of `--config FILE`; flags win. Sizes
end in KiB, MiB, GiB or TiB. Times end in ms, s, m, h or d. Brackets give the default, then the
range. Other commands and the agent list their options under `--help`.

"""


def page(godwit):
    text = subprocess.run([godwit, "server", "--help"], check=True, text=True,
                          capture_output=True).stdout
    text = text.replace("--[no-]", "--")
    lines = []
    for flag, words in re.findall(r"^  (--\S+(?: \S+)?)(.*(?:\n {4}.*)*)", text, re.M):
        meaning, low, high, default, repeated = re.fullmatch(
            r"(.*?)(?: From (\S+) to (\S+)\.)?(?: Default: (\S*)\.)?"
            r"( May be repeated\.)?", " ".join(words.split())).groups()
        notes = "; ".join(filter(None, [default, low and f"{low}–{high}",
                                        repeated and "repeatable"]))
        if not flag.startswith("--config "):
            lines.append(f"- `{flag}`{f' [{notes}]' if notes else ''}: {meaning}\n")
    return HEAD + "".join(lines)


if __name__ == "__main__":
    sys.stdout.write(page(sys.argv[1]))
