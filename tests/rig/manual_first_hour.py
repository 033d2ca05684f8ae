"""Runs the tutorials of a newcomer's first hour, for test_documented.py."""
import os
import re
import shutil

from rig.documented import BARE, ROOT
from rig.edge import readers
from rig.manual_steps import docs, ready, secrets

CLEAN_UP = "kill $(jobs -p)"
# While the sensor's store runs, which must hold neither the key nor a reading.
WITH_SENSOR = """grep -rlF -e celsius -e "$(grep ^AGE-SECRET owner.key)" S S.log E > leaks
"""
BEFORE_CLEAN_UP = "cat D.log > recovery.log\n"


def follow_the_tutorials(m):
    shutil.copy(os.path.join(ROOT, "README.md"), m.folder)
    m.sh("mkdir data bare")
    for program in BARE:
        os.symlink(shutil.which(program), os.path.join(m.folder, "bare", program))
    server = m.host.spawn(["bash", "-c", "exec build/godwit server --data "
                           "./data 2> log-1"], os.path.join(m.folder, "log-0"),
                          m.env, m.folder)
    ready(m, "--data ./data")
    os.symlink(readers.need(readers.DUCKDB), os.path.join(m.folder, "build/duckdb"))
    readings = WITH_SENSOR + "".join(
        docs.take("READINGS.md", command).replace("godwit", "build/godwit") + "\n"
        for command in docs.commands["READINGS.md"])
    scripts = (docs.pasted("START.md"), docs.pasted("DROPIN.md"),
               docs.pasted("SENSOR.md").replace(CLEAN_UP, readings + CLEAN_UP),
               docs.pasted("SURVIVE.md").replace(CLEAN_UP, BEFORE_CLEAN_UP + CLEAN_UP))
    out = "".join(m.sh(script, timeout=600) for script in scripts)  # 120 s are for one command
    assert "\nidentical\n" in out
    assert "NOT FOUND" not in out
    assert re.search(r"\d +from-minio\.md\n", out)  # in the bucket that mkdir made
    link = re.search(r"http\S+/hello/README\.md\?X-Amz-Algorithm=\S+", out)[0]
    assert "X-Amz-Expires=3600&" in link
    m.sh(f"curl -sf '{link}' | cmp - README.md")
    with open(os.path.join(ROOT, "README.md"), encoding="utf-8") as f:
        assert out.count(f.read()) == 1  # by curl
    assert "\nintact\n" in out  # without two disks
    m.until("godwit status --data ./data")  # which are rebuilt
    assert "\nrecovered\n" in out  # without the data folder
    m.sh("grep -q 'recovered from the drives' recovery.log")
    assert m.sh("godwit explain s3://hello/program --data data | grep -c ' here '") == \
        m.sh("godwit explain s3://hello/program --data data | grep -c ' slot '")
    assert len(re.findall(r"127\.0\.0\.1:910\d .*127\.0\.0\.1:900", out)) >= 3
    assert "two suffice\n" in out
    assert "\nsealed\n" in out and m.sh("cat leaks") == ""
    assert re.search(r"hall\W+20\W+20\.5", out) and re.search(r"cellar\W+20\W+10\.5", out)
    assert out.count('"room":"cellar"') == out.count(',"hall",') == 20  # READINGS.md
    assert m.sh("find . -name '*.key' -o -name '*.token'") == "./data/master.key\n"
    # What other pages show of such a store.
    keys = secrets(m)
    variables = m.text("APPS.md", "export AWS_ACCESS_KEY_ID", {
        "=KEY": "=" + keys["aws_access_key_id"], "HOST": "127.0.0.1",
        "=SECRET": "=" + keys["aws_secret_access_key"]})
    assert "hello" in m.sh(f"{variables}; cd bare; "
                           "godwit ls --endpoint $AWS_ENDPOINT_URL")
    m.env["AWS_SHARED_CREDENTIALS_FILE"] = "data/credentials"
    m.sh("echo {} > reading.json; godwit cp reading.json s3://photos/")
    found = m.run("S3.md", "godwit find s3://photos")
    assert "README.md" in found and "reading.json" not in found
    assert server.term() == 0
