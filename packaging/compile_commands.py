#!/usr/bin/env python3
"""Turn the output of `make --dry-run` into a compilation database (compile_commands.json)."""
import json
import os
import re
import shlex
import sys

entries = [{"directory": os.getcwd(), "file": found[2], "output": found[1],
            "arguments": shlex.split(found[0])}
           for found in re.finditer(r"^.* -c -o (\S+) (\S+\.c)$", sys.stdin.read(), re.MULTILINE)]
if not entries:
    sys.exit("compile_commands.py: make printed no command that compiles a file")
print(json.dumps(entries, indent=1))
