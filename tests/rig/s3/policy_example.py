"""The example policy from the manual."""
import json
import os
import re

from rig import ROOT

DOCS = os.path.join(ROOT, "docs")


def example(bucket):
    """The policy of this bucket that the documentation shows."""
    with open(os.path.join(DOCS, "operate/POLICY.md"), encoding="utf-8") as f:
        blocks = re.findall(r"(?:^    .*\n)+", f.read(), re.M)
    found = [json.loads(b) for b in blocks if b.lstrip().startswith("{")]
    return next(p for p in found if p["bucket"] == bucket)
