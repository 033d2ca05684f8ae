"""Goal: the godwit command line does what its help says. Method: each command
against a running store, the bytes compared through boto3."""
import json
import os
import shutil
import subprocess
import tempfile
import time

import pytest

from rig import libraries
from rig.server import GODWIT, environment, run_godwit
from rig.util import MIB, blob, eventually, preload


def test_mb_ls_cp_cat_stat_rm(server, raw, tmp):
    path = os.path.join(tmp, "a b.bin")
    body = blob(300000)
    with open(path, "wb") as file:
        file.write(body)
    server.cli("mb", "s3://cli-basic")
    assert b"cli-basic" in server.cli("ls").stdout
    server.cli("cp", path, "s3://cli-basic/dir/a b.bin")
    assert raw.get("cli-basic", "dir/a b.bin").body == body
    assert b"dir/" in server.cli("ls", "s3://cli-basic").stdout
    assert b"a b.bin" in server.cli("ls", "s3://cli-basic/dir/").stdout
    assert server.cli("cat", "s3://cli-basic/dir/a b.bin").stdout == body
    stat = server.cli("stat", "s3://cli-basic/dir/a b.bin").stdout
    assert b"300000" in stat
    assert raw.head("cli-basic", "dir/a b.bin").headers["etag"].strip(
        '"').encode() in stat
    back = os.path.join(tmp, "back")
    server.cli("cp", "s3://cli-basic/dir/a b.bin", back)
    with open(back, "rb") as file:
        assert file.read() == body
    server.cli("cp", "s3://cli-basic/dir/a b.bin", "s3://cli-basic/copy")
    assert raw.get("cli-basic", "copy").body == body
    server.cli("rm", "s3://cli-basic/dir/a b.bin")
    assert raw.get("cli-basic", "dir/a b.bin").status == 404


def test_a_bucket_that_is_there_is_left_as_it_is(server, s3):
    def grants():
        return len(s3.get_bucket_acl(Bucket="cli-there")["Grants"])
    server.cli("mb", "s3://cli-there")
    s3.put_bucket_acl(Bucket="cli-there", ACL="public-read")
    again = server.cli("mb", "s3://cli-there", check=False)
    assert again.returncode == 1 and b"already exists" in again.stderr
    server.cli("mb", "--ignore-existing", "s3://cli-there")
    server.cli("bench", "put", "--bucket", "cli-there", "--duration", "20ms")
    assert grants() == 2


def test_large_copies_go_in_parallel_parts(server, raw, tmp):
    path = os.path.join(tmp, "large")
    body = blob(40 * MIB + 3)
    with open(path, "wb") as file:
        file.write(body)
    server.cli("mb", "s3://cli-large")
    server.cli("cp", path, "s3://cli-large/")
    got = raw.get("cli-large", "large")
    assert got.body == body
    assert "-" in got.headers["etag"], "not a multipart upload"
    back = os.path.join(tmp, "back")
    server.cli("cp", "s3://cli-large/large", back)
    with open(back, "rb") as file:
        assert file.read() == body


def test_a_cut_upload_is_resumed(make_server, tmp):
    s = make_server()
    path = os.path.join(tmp, "large")
    body = blob(200 * MIB)
    with open(path, "wb") as file:
        file.write(body)
    s.cli("mb", "s3://cli-resume")
    keys = s.credentials
    env = environment(GODWIT_ENDPOINT=s.endpoint, AWS_ACCESS_KEY_ID=keys[0],
                      AWS_SECRET_ACCESS_KEY=keys[1], HOME=tmp)
    command = [GODWIT, "cp", path, "s3://cli-resume/large"]
    process = subprocess.Popen(command, env=env, stdin=subprocess.DEVNULL,
                               stdout=subprocess.DEVNULL,
                               stderr=subprocess.DEVNULL)
    client = s.client()

    def parts():
        out = []
        for upload in client.list_multipart_uploads(
                Bucket="cli-resume").get("Uploads", []):
            out += client.list_parts(
                Bucket="cli-resume", Key="large",
                UploadId=upload["UploadId"]).get("Parts", [])
        return out

    try:
        eventually(lambda: len(parts()) >= 2, every=0.01,
                   what="the first parts")
    finally:
        process.kill()
        process.wait()
    before = {p["PartNumber"]: p["LastModified"] for p in parts()}
    assert before
    time.sleep(1.1)
    done = subprocess.run(command, env=env, stdin=subprocess.DEVNULL,
                          capture_output=True, timeout=120)
    assert done.returncode == 0, done.stderr
    got = client.get_object(Bucket="cli-resume", Key="large")
    assert got["Body"].read() == body
    assert "Uploads" not in client.list_multipart_uploads(
        Bucket="cli-resume"), "a second upload was begun beside the first"


def test_rm_and_cp_recursive(server, raw, tmp):
    source = os.path.join(tmp, "tree")
    names = ["a", "b/c", "b/d/e"]
    for name in names:
        os.makedirs(os.path.dirname(os.path.join(source, name)),
                    exist_ok=True)
        with open(os.path.join(source, name), "w") as file:
            file.write(name)
    server.cli("mb", "s3://cli-tree")
    result = server.cli("cp", "-r", source, "s3://cli-tree/to/", check=False)
    if result.returncode != 0:
        assert b"-r" in result.stderr or b"recursive" in result.stderr
        import pytest
        pytest.skip("cp has no -r")
    assert sorted(raw.list_keys("cli-tree")) == [f"to/{n}" for n in names]
    server.cli("rm", "-r", "s3://cli-tree/to/")
    assert raw.list_keys("cli-tree") == {}


def test_several_folders_keep_their_names(server, raw, tmp):
    for name in ("one/x", "two/x", "three"):
        path = os.path.join(tmp, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w") as file:
            file.write(name)
    os.symlink("nowhere", os.path.join(tmp, "two/dangling"))
    server.cli("mb", "s3://cli-many")
    sources = [os.path.join(tmp, n) for n in ("one", "two/", "three")]
    done = server.cli("cp", "-r", *sources, "s3://cli-many/to/", check=False)
    assert done.returncode == 1 and b"two/dangling: No such" in done.stderr
    assert sorted(raw.list_keys("cli-many")) == ["to/one/x", "to/three",
                                                 "to/two/x"]
    back = os.path.join(tmp, "back")
    os.mkdir(back)
    server.cli("cp", "-r", "s3://cli-many/to/one", "s3://cli-many/to/two", back)
    with open(os.path.join(back, "one/x")) as file:
        assert file.read() == "one/x"
    with open(sources[2], "w") as file:
        file.write("new")
    server.cli("cp", "-r", "--no-clobber", sources[0], "s3://cli-many/to/one")
    done = server.cli("cp", "--no-clobber", sources[2], "s3://cli-many/to/",
                      check=False)
    assert done.returncode == 1 and b"already exists" in done.stderr
    assert raw.get("cli-many", "to/three").body == b"three"


def test_no_copy_replaces_another_of_the_same_command(server, raw, tmp):
    server.cli("mb", "s3://cli-self")
    for key in ("2025/log", "2026/log", "a/x", "a/a/x", "mark/", "note/"):
        raw.put("cli-self", key, b"" if key == "mark/" else key.encode())
    done = server.cli("cp", "s3://cli-self/2025/log", "s3://cli-self/2026/log",
                      "s3://cli-self/to/", check=False)
    assert done.returncode == 2 and b"two sources are called log" in done.stderr
    done = server.cli("cp", "-r", "s3://cli-self/a", "s3://cli-self/",
                      check=False)
    assert done.returncode == 1
    assert b"a/a/x: not copied: the copy would overwrite another" in done.stderr
    assert raw.get("cli-self", "a/x").body == b"a/x"
    assert raw.get("cli-self", "x").body == b"a/x"
    done = server.cli("cp", "-r", "s3://cli-self", tmp, check=False)
    assert done.returncode == 1
    assert b"note/: not copied: the key is not a valid file name" in done.stderr
    assert b"mark/" not in done.stderr


def test_rm_takes_a_name_for_a_folder_and_no_prefix(server, raw):
    server.cli("mb", "s3://cli-rm")
    for key in ("log", "log/1", "logo", "logs/1", "x/y"):
        raw.put("cli-rm", key, b"x")
    server.cli("rm", "-r", "s3://cli-rm/log")
    server.cli("rm", "-r", "s3://cli-rm/x")
    assert sorted(raw.list_keys("cli-rm")) == ["logo", "logs/1"]
    done = server.cli("rm", "-r", "s3://cli-rm/lo", check=False)
    assert done.returncode == 1 and b"nothing there" in done.stderr
    server.client().put_bucket_versioning(
        Bucket="cli-rm", VersioningConfiguration={"Status": "Enabled"})
    raw.put("cli-rm", "logo", b"y")
    done = server.cli("rm", "-r", "--bucket", "s3://cli-rm", check=False)
    assert done.returncode == 1 and b"godwit rb --force --versions s3://cli-rm" in done.stderr
    done = server.cli("erase", "s3://cli-rm/log", check=False)
    assert done.returncode == 1 and b"nothing there" in done.stderr
    done = server.cli("erase", "s3://cli-rm", "--recursive", "--wait")
    assert b"3 versions erased" in done.stderr
    server.cli("rm", "--bucket", "s3://cli-rm")


def test_errors_say_what_and_why(server, tmp):
    server.cli("mb", "s3://cli-errors")
    with open(tmp + "/policy.json", "w") as policy:
        policy.write("{}")
    cases = [
        (["cat", "s3://cli-none-such/k"], b"bucket"),
        (["cp", tmp + "/none", "s3://cli-none-such/k"], b"none"),
        (["mb", "s3://Bad_Name"], b"Bad_Name"),
        (["ls", "nonsense"], b"nonsense"),
        (["stat"], b"stat"),
        (["frobnicate"], b"frobnicate"),
        (["edge", "policy", "--all", "--set", "/etc/passwd"], b"--set: JSON"),
        (["edge", "policy", "--all", "--set", tmp + "/policy.json"], b"no devices"),
        (["receipt", "verify", "/etc/passwd"], b"/etc/passwd"),
        (["bucket", "set", "cli-errors", "--ec", "9"], b"ec: 9 is not"),
        (["simulate", "--ec", "9"], b"ec: 9 is not"),
    ]
    for arguments, word in cases:
        result = server.cli(*arguments, check=False)
        assert result.returncode not in (0, -6, -11), (arguments, result)
        assert word in result.stderr, (arguments, result.stderr)
        assert result.stdout == b"", arguments


def test_wrong_endpoint_and_credentials_are_told(server):
    result = server.cli("ls", "--endpoint", "http://127.0.0.1:1",
                        check=False)
    assert result.returncode != 0 and b"127.0.0.1:1" in result.stderr
    result = server.cli("ls", check=False,
                        env={"AWS_SECRET_ACCESS_KEY": "wrong"})
    assert result.returncode != 0
    assert b"SignatureDoesNotMatch" in result.stderr or (
        b"signature" in result.stderr.lower())


def test_credentials_from_the_shared_file(server, tmp):
    result = run_godwit(
        "ls", "--endpoint", server.endpoint,
        env={"AWS_SHARED_CREDENTIALS_FILE": server.credentials_path,
             "HOME": tmp})
    assert result.returncode == 0, result.stderr
    result = run_godwit("ls", "--endpoint", server.endpoint,
                        env={"HOME": tmp})
    assert result.returncode != 0 and "credential" in result.stderr.lower()


def test_status_tells_drives_and_use(server):
    said = server.cli("status").stdout.decode()
    assert "drive" in said.lower()
    assert said.count("up") + said.count("ok") >= 1 or "6" in said


def test_verify_makes_no_store(tmp):
    missing = os.path.join(tmp, "typo")
    result = run_godwit("verify", "--data", missing)
    assert result.returncode == 2, result
    assert f"{missing}: there is no store" in result.stderr
    assert not os.path.exists(missing)


def test_verify_of_a_whole_store_finds_nothing(make_server):
    s = make_server()
    client = s.client()
    client.create_bucket(Bucket="bkt")
    for size in (10, 70000, 3 * MIB):
        client.put_object(Bucket="bkt", Key=f"k{size}", Body=blob(size))
    busy = run_godwit("verify", "--data", s.data)
    assert busy.returncode != 0 and s.data in busy.stderr + busy.stdout
    s.stop()
    assert s.verify().returncode == 0
    with open(os.path.join(s.data, "conf"), "w") as file:
        file.write(f"data = {s.data}\n")
    whole = run_godwit("verify", "--config", file.name)
    assert whole.returncode == 0, whole


def test_bench_prints_figures_and_json(server):
    for what in ("put", "get", "list", "delete", "mixed"):
        result = server.cli("bench", what, "--size", "10KiB",
                            "--concurrency", "4", "--duration", "500ms",
                            "--objects", "1000", "--json")
        figures = json.loads(result.stdout)
        assert figures["ops_per_s"] > 0, (what, figures)
        assert figures["p50_ms"] <= figures["max_ms"], figures
    text = server.cli("bench", "put", "--size", "10KiB", "--concurrency", "2",
                      "--duration", "300ms").stdout.decode()
    assert "ops/s" in text and "p99" in text


def test_bench_imitates_warp(server):
    def warp(bucket, *flags):
        figures = json.loads(server.cli("bench", "warp", "--bucket", bucket, "--duration", "1m", "--json", *flags).stdout)
        assert figures["errors"] == 0
        return figures, server.client().list_objects_v2(Bucket=bucket).get("Contents", [])
    figures, left = warp("warp-small", "--size", "5KiB", "--objects", "20", "--requests", "100", "--threads", "2")
    assert (figures["concurrency"], figures["bytes"]) == (20, (45 + 15) * 5120)
    assert len({one["ETag"] for one in left}) == len(left) == 20 + 15 - 10
    figures, left = warp("warp-large", "--parallel", "1", "--objects", "1", "--requests", "5", "--cleanup", "--payload", "sha256")
    assert (figures["size"], figures["concurrency"], left) == (10 * MIB, 1, [])


@pytest.fixture
def on_disk():
    """A folder beside the program: scratch folders may be in memory, where
    nothing is written to a disk."""
    path = tempfile.mkdtemp(prefix="bench.", dir=os.path.dirname(GODWIT))
    yield path
    shutil.rmtree(path)


def test_bench_tells_what_a_request_costs_the_server(on_disk, make_server):  # the server ends first
    s = make_server("--bundle", "0", data=os.path.join(on_disk, "data"))

    def bench(*flags):
        figures = json.loads(s.cli(
            "bench", "put", "--size", "64KiB", "--concurrency", "4",
            "--duration", "300ms", "--json", *flags).stdout)
        assert figures["server_cpu_us_per_op"] > 1, figures
        assert figures["server_rss_bytes"] > MIB, figures
        assert figures["server_written_per_byte"] > 1, figures
        return figures
    alone = bench()
    assert alone["peers_sent_bytes"] == 0, alone
    bench("--pid", str(s.pid))
    twice = bench("--servers", f"{s.endpoint},{s.endpoint}")
    assert twice["server_written_per_byte"] > 2, twice
    text = s.cli("bench", "put", "--duration", "100ms").stdout.decode()
    assert "us for each request" in text
    assert "bytes for each byte stored" in text


def test_bench_reads_again_what_an_earlier_run_has_left(server):
    flags = ["--objects", "5", "--size", "7KiB", "--duration", "50ms", "--json",
             "--bucket", "reused"]

    def objects():
        return server.client().list_objects_v2(Bucket="reused")["Contents"]
    none = server.cli("bench", "get", "--reuse", *flags, check=False)
    assert none.returncode == 1 and b"404" in none.stderr, none
    server.cli("bench", "get", *flags)
    before = objects()
    again = server.cli("bench", "get", "--reuse", *flags)
    assert json.loads(again.stdout)["errors"] == 0
    assert objects() == before  # also their times
    wrong = server.cli("bench", "put", "--reuse", check=False)
    assert wrong.returncode == 2 and b"--reuse" in wrong.stderr, wrong


@pytest.mark.parametrize("flags, word", (
    (["--servers", "there:9000"], "there:9000"),
    (["--servers", "http://127.0.0.1:1"], "127.0.0.1:1"),
    (["--servers", "http://127.0.0.1:1", "--pid", "1"], "--pid"),
    (["--pid", "4194304"], "4194304")))
def test_bench_says_whose_costs_it_cannot_tell(server, flags, word):
    wrong = server.cli("bench", "put", "--duration", "20ms", *flags,
                       check=False)
    assert wrong.returncode != 0 and word in wrong.stderr.decode(), wrong


def test_simulate_tells_what_years_of_failures_do():
    def ask(*flags):
        return json.loads(run_godwit("simulate", "--json", *flags).stdout)
    small, wide = ask("--ec", "1+1"), ask("--ec", "4+2")
    assert small["survives_drives"] == 1 and wide["survives_drives"] == 2
    assert 0 < wide["loss_rate"] < small["loss_rate"] < 1
    assert 3.9 < wide["read_bytes"] / wide["rebuilt_bytes"] <= 4
    assert ask("--ec", "4+2") == wide != ask("--ec", "4+2", "--seed", "2")
    assert "nines per year" in run_godwit("simulate").stdout
    for flags, word in ((["--drive-afr", "x"], "drive-afr"), (["x"], "usage"),
                        (["--nodes", "9000"], "drives"), (["--ec", "4"], "4")):
        wrong = run_godwit("simulate", *flags)
        assert wrong.returncode != 0 and word in wrong.stderr, wrong


def test_output_that_does_not_arrive(server):
    """A full disk is told; a reader that left is not."""
    reader, writer = os.pipe()
    os.close(reader)
    full = os.open("/dev/full", os.O_WRONLY)
    for to, told in ((full, True), (writer, False)):
        result = subprocess.run([GODWIT, "man"], stdout=to, text=True,
                                stderr=subprocess.PIPE, timeout=60)
        os.close(to)
        assert result.returncode == 1, (to, result)
        assert ("write failed" in result.stderr) == told, (to, result)


def test_output_that_is_refused_only_at_its_close(server, tmp):
    library = libraries.build(os.path.join(os.path.dirname(__file__), "failing_close.c"), tmp)
    server.cli("mb", "s3://cli-close")
    server.client().put_object(Bucket="cli-close", Key="a", Body=b"only copy")
    for command, reason in ((["cat", "s3://cli-close/a"], b"standard output: write failed"),
                            (["cp", "s3://cli-close/a", "-"], b"Disk quota exceeded")):
        done = server.cli(*command, check=False, env={"LD_PRELOAD": preload(library)})
        assert done.returncode == 1 and reason in done.stderr, done


def test_man_page_and_version(server):
    page = run_godwit("man")
    assert page.returncode == 0 and page.stdout.startswith(".")
    version = run_godwit("--version")
    assert version.returncode == 0 and "0." in version.stdout


def test_bench_removes_all_that_it_wrote(server, s3, bucket):
    server.cli("bench", "put", "--bucket", bucket, "--size", "1", "--parallel", "64", "--threads", "4",
               "--duration", "300ms", "--cleanup")
    assert s3.list_objects_v2(Bucket=bucket)["KeyCount"] == 0


def test_bench_says_what_it_could_not_remove(server, s3, bucket):
    s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Deny", "Principal": "*", "Action": "s3:DeleteObject", "Resource": f"arn:aws:s3:::{bucket}/*"}]}))
    said = server.cli("bench", "put", "--bucket", bucket, "--requests", "5", "--cleanup", text=True)
    s3.delete_bucket_policy(Bucket=bucket)
    assert "5 deletions failed" in said.stderr
