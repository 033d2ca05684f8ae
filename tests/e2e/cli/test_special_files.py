"""Goal: a command that is told to write to a device, a pipe or an open descriptor writes into it,
and no command replaces or removes one.

Method: nodes and links of the test's own, never those of the machine.
"""
import os
import select
import socket
import stat
import subprocess

import pytest

from rig.edge.edge_agent import EDGE
from rig.server import GODWIT, environment, run_godwit
from rig.util import eventually

TEXT = b"payroll\n"


@pytest.fixture
def url(s3, bucket):
    s3.put_object(Bucket=bucket, Key="k", Body=TEXT)
    return f"s3://{bucket}/k"


@pytest.fixture
def pipe(tmp_path):
    """A named pipe called like the object, and a function that reads it."""
    os.mkfifo(tmp_path / "k")
    reader = os.open(tmp_path / "k", os.O_RDONLY | os.O_NONBLOCK)
    yield str(tmp_path / "k"), lambda: os.read(reader, 65536)
    os.close(reader)
    assert stat.S_ISFIFO(os.lstat(tmp_path / "k").st_mode)
    assert not list(tmp_path.glob("*.godwit-part"))


def device(path, minor):
    try:
        os.mknod(path, stat.S_IFCHR | 0o666, os.makedev(1, minor))
        os.close(os.open(path, os.O_WRONLY))
    except PermissionError:
        pytest.skip("a device of one's own needs root, and a file system that allows devices")
    return str(path)


def test_a_download_writes_into_a_pipe(server, url, pipe, tmp_path):
    path, read = pipe
    (tmp_path / "link").symlink_to(path)
    for target in (path, f"{tmp_path}/", str(tmp_path / "link")):
        server.cli("cp", url, target)
        assert read() == TEXT
    assert (tmp_path / "link").is_symlink()


def test_a_download_writes_into_a_device(server, url, tmp_path):
    null, full = device(tmp_path / "null", 3), device(tmp_path / "full", 7)
    server.cli("cp", url, null)
    failed = server.cli("cp", url, full, check=False)
    assert failed.returncode == 1 and b"No space left" in failed.stderr
    assert stat.S_ISCHR(os.lstat(null).st_mode) and stat.S_ISCHR(os.lstat(full).st_mode)


@pytest.mark.parametrize("name", ("stdout", "fd/1"))
def test_a_link_to_a_descriptor_leads_to_whatever_is_open_there(server, url, tmp_path, name):
    (tmp_path / "fd").symlink_to("/proc/self/fd")
    (tmp_path / "stdout").symlink_to("fd/1")
    access, secret = server.credentials

    def download(output):
        subprocess.run([GODWIT, "cp", url, tmp_path / name], stdout=output, check=True,
                       env=environment(GODWIT_ENDPOINT=server.endpoint, AWS_ACCESS_KEY_ID=access,
                                       AWS_SECRET_ACCESS_KEY=secret))

    assert server.cli("cp", url, str(tmp_path / name)).stdout == TEXT
    with open(tmp_path / "file", "wb", buffering=0) as file:
        file.write(b"before\n")
        download(file)
        file.write(b"after\n")
    assert (tmp_path / "file").read_bytes() == b"before\n" + TEXT + b"after\n"
    ours, theirs = socket.socketpair()
    with ours, theirs:
        download(theirs)
        assert ours.recv(100) == TEXT
    assert (tmp_path / "stdout").is_symlink()


def test_a_link_to_a_closed_descriptor_stays(server, url, tmp_path):
    (tmp_path / "closed").symlink_to("/proc/self/fd/900")
    assert server.cli("cp", url, str(tmp_path / "closed"), check=False).returncode == 1
    assert (tmp_path / "closed").is_symlink()


def test_seal_and_open_say_that_they_replace_a_link_to_a_file(tmp_path):
    (tmp_path / "text").write_bytes(TEXT)
    recipient = run_godwit("identity", "add", "--output", f"{tmp_path}/identity").stdout.strip()
    for words, output in (["seal", "-r", recipient, "text"], "sealed"), (["open", "--identity", "identity", "sealed"], "latest"):
        (tmp_path / output).symlink_to("text")
        for is_link in True, False:
            done = subprocess.run([GODWIT, *words, "--output", output], cwd=tmp_path, capture_output=True, check=True)
            assert (b"is a link" in done.stderr) == is_link
    assert (tmp_path / "latest").read_bytes() == (tmp_path / "text").read_bytes() == TEXT


def in_shell(server, folder, line):
    access, secret = server.credentials
    return subprocess.run(["sh", "-c", f'"$0" {line}', GODWIT], cwd=folder, capture_output=True,
                          env=environment(GODWIT_ENDPOINT=server.endpoint, AWS_ACCESS_KEY_ID=access,
                                          AWS_SECRET_ACCESS_KEY=secret))


@pytest.mark.parametrize("line", ("seal -r {recipient} --output fd/3 text", "cp {url} fd/0 <text",
                                  "cp {url} fd/1 >&-", "cat {url} >&-"))
def test_a_descriptor_must_have_been_given_for_writing(server, url, tmp_path, line):
    """The command's own input gets the number 3, and a socket of its own would get 1."""
    (tmp_path / "fd").symlink_to("/proc/self/fd")
    (tmp_path / "text").write_bytes(b"precious")
    recipient = run_godwit("identity", "create", "--output", f"{tmp_path}/identity").stdout.strip()
    failed = in_shell(server, tmp_path, line.format(url=url, recipient=recipient))
    assert failed.returncode == 1 and b"Bad file descriptor" in failed.stderr
    assert (tmp_path / "text").read_bytes() == b"precious"


def test_another_descriptor_is_written_where_it_stands(server, url, tmp_path):
    (tmp_path / "fd").symlink_to("/proc/self/fd")
    (tmp_path / "text").write_bytes(b"first\n")
    assert in_shell(server, tmp_path, f"cp {url} fd/7 7>>text").returncode == 0
    assert (tmp_path / "text").read_bytes() == b"first\n" + TEXT
    mixed = in_shell(server, tmp_path, f"cp --json {url} fd/1")
    assert mixed.returncode == 2 and TEXT not in mixed.stdout


@pytest.mark.parametrize("source", ("dev/stdin", "-r dev"))
def test_a_move_removes_no_link_to_a_descriptor(server, bucket, tmp_path, source):
    (tmp_path / "dev").mkdir()
    (tmp_path / "dev/stdin").symlink_to("/proc/self/fd/0")
    (tmp_path / "text").write_bytes(TEXT)
    assert in_shell(server, tmp_path, f"mv {source} s3://{bucket}/ <text").returncode != 0
    assert (tmp_path / "dev/stdin").is_symlink()


def test_what_is_sealed_or_opened_goes_into_a_pipe(server, bucket, pipe, tmp_path):
    path, read = pipe
    identity, sealed = str(tmp_path / "identity"), tmp_path / "sealed"
    recipient = run_godwit("identity", "create", "--output", identity).stdout.strip()
    (tmp_path / "text").write_bytes(TEXT)
    server.cli("seal", str(tmp_path / "text"), "-r", recipient, "--output", path)
    sealed.write_bytes(read())
    server.cli("open", str(sealed), "--identity", identity, "--output", path)
    assert read() == TEXT
    server.cli("cp", str(sealed), f"s3://{bucket}/sealed")
    server.cli("cp", "--identity", identity, f"s3://{bucket}/sealed", path)
    assert read() == TEXT


@pytest.mark.parametrize("dry", ((), ("--dry-run",)))
def test_a_move_keeps_an_object_that_no_file_would_hold(server, s3, bucket, url, pipe, dry):
    path, read = pipe
    refused = server.cli("mv", url, path, *dry, check=False)
    assert refused.returncode == 1 and b"device, a pipe" in refused.stderr
    assert read() == b""
    assert s3.get_object(Bucket=bucket, Key="k")["Body"].read() == TEXT


@pytest.mark.parametrize("command", (("cp", "-r"), ("mv", "-r"), ("sync",)))
def test_a_listed_key_does_not_choose_a_pipe(server, s3, bucket, url, pipe, tmp_path, command):
    _, read = pipe
    s3.put_object(Bucket=bucket, Key="other", Body=TEXT)
    refused = server.cli(*command, f"s3://{bucket}", str(tmp_path), check=False)
    assert refused.returncode == 1 and b"device, a pipe" in refused.stderr
    assert read() == b"" and (tmp_path / "other").read_bytes() == TEXT
    assert s3.get_object(Bucket=bucket, Key="k")["Body"].read() == TEXT


def test_the_agent_keeps_what_standard_output_holds(tmp_path):
    (tmp_path / "stdout").symlink_to("/proc/self/fd/1")
    (tmp_path / "log").write_bytes(TEXT)
    with open(tmp_path / "log", "ab") as log:
        subprocess.run([EDGE, "get", "--data", tmp_path / "no-agent", "box/k", tmp_path / "stdout"],
                       stdout=log, stderr=subprocess.DEVNULL)
    assert (tmp_path / "log").read_bytes() == TEXT and (tmp_path / "stdout").is_symlink()


def test_a_failed_get_of_the_agent_leaves_a_pipe(pipe, tmp_path):
    failed = subprocess.run([EDGE, "get", "--data", tmp_path / "no-agent", "box/k", pipe[0]],
                            capture_output=True)
    assert failed.returncode == 1


def test_standard_input_may_be_nonblocking(server, bucket):
    """The rest is written only when the upload has emptied the pipe, and sleeps or has ended."""
    def has_found_it_empty():
        with open(f"/proc/{copy.pid}/stat") as status:
            return not select.select([source], [], [], 0)[0] and status.read().split()[2] in "SZ"

    access, secret = server.credentials
    source, sink = os.pipe()
    os.set_blocking(source, False)
    with subprocess.Popen([GODWIT, "cp", "-", f"s3://{bucket}/k", "--endpoint", server.endpoint], stdin=source,
                          env=environment(AWS_ACCESS_KEY_ID=access, AWS_SECRET_ACCESS_KEY=secret)) as copy:
        with open(sink, "wb", buffering=0) as pipe:
            pipe.write(b"first")
            eventually(has_found_it_empty)
            pipe.write(b" rest")
    os.close(source)
    assert copy.returncode == 0 and server.raw().get(bucket, "k").body == b"first rest"
