"""The end of the year: each site must have all that was stored, and nothing that was to go."""
import collections
import json
import re

from journey.chapters import VISITORS_DAYS

AFTER_A_RESTORE = "may be missing because of a restore|readings were left out"


def listed(desk, words):
    return [json.loads(line) for line in desk.sh(f"godwit ls --json --recursive {words}").splitlines()]


def play_clips(c):
    clips = {key: digest for camera in c.cameras for key, digest in camera.clips.items()}
    stored = sorted(version["key"] for version in listed(c.admin, "--versions s3://videos"))
    assert stored == sorted(clips), f"the clips are {stored}, and not {sorted(clips)}"
    c.owner.spawn("godwit proxy --identity owner.key --credentials proxy.credentials")
    at_proxy = ("env -u AWS_ACCESS_KEY_ID -u AWS_SECRET_ACCESS_KEY AWS_SHARED_CREDENTIALS_FILE=proxy.credentials "
                "GODWIT_ENDPOINT=http://127.0.0.1:9070 godwit")
    c.owner.wait(f"{at_proxy} ls s3://videos")
    for key, digest in clips.items():
        played = c.owner.sh(f'ffmpeg -v error -xerror -i "$({at_proxy} share s3://videos/{key})" -f md5 -')
        assert played == digest, f"{key} shows other frames than were recorded"
    c.owner.shut_down()
    return len(clips)


def count_readings(c, restored):
    lines = c.owner.sh("godwit readings s3://sensors/ --identity owner.key 2> notes",
                       ok=None if restored else True).splitlines()
    found = collections.Counter((row["device"], row["n"]) for row in map(json.loads, lines))
    sent = collections.Counter((sensor.name, n) for sensor in c.sensors for n in range(sensor.published))
    notes = c.owner.sh("cat notes")
    assert found == sent, f"missing: {list(sent - found)[:20]}; surplus: {list(found - sent)[:20]}\n{notes}"
    # A restored store reports the period that it undid, although the branch has filled it again.
    unexpected = [note for note in notes.splitlines() if not (restored and re.search(AFTER_A_RESTORE, note))]
    assert not unexpected, unexpected
    return len(lines)


def check_papers(c):
    for scan in c.papers.glob("visitors/*"):
        if (c.month - int(scan.stem)) * 30 > VISITORS_DAYS:
            scan.unlink()
    c.clerk.sh("rm -rf copy && aws s3 sync --only-show-errors s3://office/papers/ copy && diff -r papers copy")
    versions = listed(c.admin, "--versions s3://office")
    papers = sorted(str(path.relative_to(c.clerk.path)) for path in c.papers.glob("*/*"))
    assert sorted(version["key"] for version in versions) == papers, versions
    for version in versions:
        if "/invoices/" in version["key"]:
            removal = f"godwit rm --version-id {version['version_id']} 's3://office/{version['key']}' 2>&1"
            assert "AccessDenied" in c.admin.sh(removal, ok=False)
    for key in c.retired_keys:
        c.clerk.sh(f"{key} godwit ls s3://office/papers/", ok=False)
    return len(papers)


def take_stock(c):
    for site, url, server in ("office", c.balancer.url, c.servers[0]), ("branch", c.branch.url, c.branch):
        for desk in c.admin, c.clerk, c.owner:
            desk.connect(url, server)
        c.admin.env["AWS_SHARED_CREDENTIALS_FILE"] = str(server.path / "data/credentials")
        readings = count_readings(c, restored=server is not c.branch)
        print(f"At the {site}, all {play_clips(c)} clips play, all {readings} readings are there once, "
              f"and all {check_papers(c)} papers are intact.", flush=True)
        c.note_audit_key()
        c.admin.sh("godwit audit verify" + "".join(f" --key {key}" for key in c.audit_keys))
