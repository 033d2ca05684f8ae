"""Goal: with --json, every command prints JSON and nothing else on standard output, and every
administrative command works with --data and no credentials.

Method: one story uses every subcommand that the help shows. A new one fails the first test until it
has a line here."""
import base64
import json
import os
import re
import shutil
import subprocess

import pytest

from rig import ROOT
from rig.edge import edge_device
from rig.command_help import forms, helps
from rig.server import GODWIT, Server, environment, free_port, run_godwit
from rig.util import blob, eventually

# They work on objects with the user's keys, or need no server.
WITHOUT_DATA = set("""mb rb ls find cp mv sync du cat rm stat share readings reseal bench identity seal
    open proxy simulate completion help man version""".split())

# "NAME = " keeps the first document for later lines. "!" marks what this one server must refuse, "~"
# what is repeated until it succeeds, and "-" a listing that is empty.
STORY = """
version | help | help user | man | completion | completion bash | completion zsh | completion fish
simulate --zones 3 --nodes 1 --drives 2 --years 1
old = identity add --output old.key | new = identity add --output new.key | identity show old.key
seal -r {old[recipient]} text | open --identity old.key text.sealed --output opened
~status | diagnose | -trace --for 100ms | support --output support.tar | usage | clock | clock set-back
job ls | job pause janitor | job resume janitor | job run janitor --wait
mb s3://data | cp text s3://data/a | cp text.sealed s3://data/sealed | mv s3://data/a s3://data/b
sync folder s3://data/folder/ | du s3://data | ls | ls s3://data --summary | ls s3://data --versions
find s3://data size>0 | cat s3://data/b | stat s3://data/b | share s3://data/b | explain s3://data/b
reseal s3://data/sealed --identity old.key --identity new.key -r {new[recipient]}
-readings s3://data | readings s3://data --output readings
rm s3://data/folder/file | mb s3://gone | rb s3://gone
bucket add kept --versioning on | bucket set kept --encryption on | bucket show kept | bucket ls
bucket add brief | bucket rm brief | apply declared
bench put {bench} | bench get {bench} | bench list {bench} | bench mixed {bench} | bench delete {bench}
bench warp --size 1KiB {bench}
account add lab | account ls | account kind | account kind lab colleague | account rm lab
user add ann | user policy ann --policy readonly | user show ann | user ls
key = key add ann | key ls | key rotate {key[access_key]} | key rm {key[access_key]}
group add team | group add team ann | group policy team --policy readonly | group show team | group ls
access who s3://data | access can ann s3:GetObject s3://data/b | group rm team | user rm ann
kms add k | kms rotate k | kms disable k | kms enable k | kms ls | kms root | kms root save
limit set s3://data --bytes 1GiB | limit ls | limit rm s3://data
event target add hook --url {far.endpoint} | event ls | event refused hook | event retry hook all
event drop hook all | event target rm hook
provider add dir --ldap ldap://127.0.0.1:{far.port} --starttls --base dc=test | provider set dir --nested
provider map dir --group cn=a --attach readonly | provider unmap dir --group cn=a | provider ls
!provider test --token-file text | !provider sign-out dir --user ann | provider rm dir
policy template records data | policy template expiring data | policy template personal data
policy template encrypted data | policy check rules | policy diff rules | policy dry-run rules
policy apply rules | policy show data | policy explain s3://data/b | policy rm data
erasure = erase s3://data/b --wait | erase ls | erase show {erasure[id]} | erase start {erasure[id]} | !erase cancel {erasure[id]}
receipt = receipt get {erasure[id]} | receipt key | receipt verify receipt
audit level all | audit level writes | audit level none | audit level denied | audit level
audit ls | audit export log | audit verify log
edge group cams --bucket data --recipient {old[recipient]} | edge enroll cam --group cams
edge enroll --group cams --uses 2 | edge ls | edge groups | edge show cam | edge policy cam clear
edge policy cam show | edge keygen signer | edge sign {program} --key signer --version 1 --output release
edge update --group cams | edge send --group cams --key signer --folder folder --store s3://kept/p/
edge rollouts --group cams | !edge approve cam
!edge fetch cam --since 1m | edge fetches | edge move cam | edge revoke cam | edge rm cam
token add | tokens = token ls | token revoke {tokens[tokens][0][id]}
node ls | !node drain 9 | !node resume 9 | !node rm 9 | cluster rebalance --no-wait
drive ls | drive label hdd 1 | drive unlabel 1 | drive drain 1 | drive resume 1 | !drive rm 99
remote add far --url {far.endpoint} {keys} | remote ls | remote trust far --system-ca | remote accept far
link add kept far | link ls | ~link check kept | link rm kept
class add COLD --remote far --bucket cold | class ls | class check COLD | class empty COLD | ~class rm COLD
move start far old | move status | ~move cutover far old --frozen
~move switch far old | move prove far old | move verify old.proof
~move end far old | !move all far --check | !move --users export
catalogue follow far/cold/copy | catalogue follow | catalogue follow --stop | remote rm far
catalogue rehearse | kms root confirm
catalogue backup --output backup | catalogue shrink | catalogue resume --yes | kms root rotate
site ls | !site join {far.endpoint} --access-key none --secret-key-file text | !site rotate | !site leave
"""
STOPPED = """
verify --drives 8 | catalogue backup --output later | catalogue restore --from later --force --dry-run
catalogue recover --yes | catalogue rejoin --yes | catalogue restore --from later --force
"""


def steps(story):
    for line in re.split(r" \| |\n", story.strip()):
        yield re.fullmatch(r"(?:(\w+) = )?([!~-]?)(.*)", line).groups()


def documents(text):
    while text := text.lstrip():
        value, end = json.JSONDecoder().raw_decode(text)
        assert isinstance(value, (dict, list))
        yield value
        text = text[end:]


def test_the_story_has_every_subcommand():
    lines = [line.split() for _, _, line in steps(STORY + STOPPED.lstrip())] + [["server"], ["proxy"]]
    assert [(name, *form) for name in helps() for form in forms(name)
            if not any(words[:len(form) + 1] == [name, *form] for words in lines)] == []


def test_the_help_has_the_options():
    assert [name for name, text in helps().items() if not re.search(r"--(\[no-\])?json", text)] == []
    assert {name for name, text in helps().items() if "--data DIR" not in text} == WITHOUT_DATA


def tell(story, store, folder, known):
    def attempt(words):
        if words[0] in WITHOUT_DATA:
            return run_godwit(*words, "--json", cwd=folder, env={
                "GODWIT_ENDPOINT": store.endpoint, "GODWIT_CA_BUNDLE": store.tls_ca,
                "AWS_SHARED_CREDENTIALS_FILE": f"{(known['far'] if words[0] == 'bench' else store).data}"
                                               "/credentials"})
        return run_godwit(*words, "--json", "--data", store.data, cwd=folder,
                          env={"GODWIT_ENDPOINT": "not a URL"})

    for name, mark, line in steps(story):
        words = line.format(**known).split()
        if mark == "~":
            done = eventually(lambda: (tried := attempt(words)).returncode == 0 and tried, what=line)
        else:
            done = attempt(words)
        assert (done.returncode != 0) == (mark == "!"), (line, done.stderr)
        assert not re.search("unknown option|expected |InvalidAccessKeyId", done.stderr) or \
            words[:2] == ["site", "join"], (line, done.stderr)
        try:
            found = list(documents(done.stdout))
        except ValueError:
            pytest.fail(f"{line}: {done.stdout}")
        assert found or mark in ("!", "-"), line
        if name:
            known[name] = found[0]
        if name == "receipt":
            (folder / name).write_text(found[0][name])


def test_every_command_prints_json(make_server, tmp_path):
    far = make_server()
    for bucket in "kept", "cold", "old":
        far.cli("bucket", "add", bucket, "--versioning", "off" if bucket == "cold" else "on")
    far.client().put_object(Bucket="old", Key="k", Body=b"x")
    (tmp_path / "folder").mkdir()
    for name, text in {"text": "words\n", "folder/file": "x", "secret": far.credentials[1],
                       "declared": '{"buckets": {"declared": {}}}',
                       "rules": run_godwit("policy", "template", "encrypted", "data").stdout}.items():
        (tmp_path / name).write_text(text)
    shutil.copytree(os.path.join(ROOT, "tests/rig/access/minio-export"), tmp_path / "export")
    known = {"far": far, "keys": f"--access-key {far.credentials[0]} --secret-key-file secret",
             "bench": f"--duration 10ms --parallel 1 --objects 2 --endpoint {far.endpoint}",
             "program": shutil.which("true")}
    with edge_device.tls_server(["--cluster", f"127.0.0.1:{free_port()}", "--drives", "8"]) as store:
        tell(STORY, store, tmp_path, known)
        store.stop()
        tell(STOPPED, store, tmp_path, known)


def test_a_server_prints_its_addresses(tmp_path):
    command = Server(data=str(tmp_path), start=False).command("--json")
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                          env=environment()) as process:
        line = process.stdout.readline()
        process.terminate()
        assert process.stdout.read() == b""
    said = json.loads(line)
    assert said["endpoint"] == "http://" + command[command.index("--listen") + 1]
    assert os.path.exists(said["credentials_file"])


def lines(server, *words):
    return [json.loads(line) for line in server.cli(*words, "--json").stdout.splitlines()]


def test_what_is_said_of_objects(server, s3, bucket):
    bodies = {f'a/"é\n{size}': blob(size) for size in (0, 1, 2, 3, 1_000_001)}
    tags = {key: s3.put_object(Bucket=bucket, Key=key, Body=body, Metadata={"Who": "ann"})["ETag"][1:-1]
            for key, body in bodies.items()}
    names = [f"s3://{bucket}/{key}" for key in bodies]
    assert {o["key"]: base64.b64decode(o["base64"], validate=True)
            for o in lines(server, "cat", *names)} == bodies
    for words in ("ls", f"s3://{bucket}/a/"), ("ls", "--versions", bucket), ("stat", *names):
        assert {o["key"]: (o["size"], o["etag"]) for o in lines(server, *words)} == {
            key: (len(body), tags[key]) for key, body in bodies.items()}
    assert lines(server, "stat", names[0])[0]["headers"]["x-amz-meta-who"] == "ann"
    assert lines(server, "ls", bucket) == [{"prefix": "a/"}]
    assert server.cli("cat", f"s3://{bucket}/none", "--json", check=False).stdout == b""


def test_json_cannot_control_a_terminal(server, s3, bucket):
    key = "a\u009b\u202e\x7fé"
    s3.put_object(Bucket=bucket, Key=key, Body=b"")
    screen, terminal = os.openpty()
    subprocess.run([GODWIT, "ls", bucket, "--json"], stdout=terminal, check=True, timeout=60, env=environment(
        GODWIT_ENDPOINT=server.endpoint, AWS_SHARED_CREDENTIALS_FILE=f"{server.data}/credentials"))
    os.close(terminal)
    with open(screen, encoding="utf-8") as file:
        line = file.readline()
    assert line.strip().isprintable() and json.loads(line)["key"] == key


def test_bytes_and_json_do_not_share_standard_output():
    recipient = json.loads(run_godwit("identity", "add", "--json").stdout)["recipient"]
    for words in ("seal", "-r", recipient, "-"), ("open", "--identity", os.devnull, "-"):
        done = run_godwit(*words, "--json")
        assert (done.returncode, done.stdout) == (2, "") and "--output FILE" in done.stderr
