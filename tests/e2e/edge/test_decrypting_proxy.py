"""Goal: `godwit proxy` gives its own clients the exact plaintext or an error, and fetches only what it
needs. Method: boto3 and plain HTTP against one proxy, whose line to the store counts bytes."""
import concurrent.futures
import http.client
import re
import socket
import ssl
import subprocess
import types
import urllib.error
import urllib.request
from contextlib import ExitStack, closing

import pytest

from rig import authorities
from rig.edge.proxy import Meter, Proxy
from rig.server import GODWIT
from rig.util import MIB, blob, need, refused

certificates = authorities.certificates
CHUNK, TAG, HEADER = 65536, 16, 124
TEXT = blob(MIB).hex().encode() + b"end"  # compressed, it still has many chunks


@pytest.fixture(scope="module")
def owner(server, tmp_path_factory):
    folder = tmp_path_factory.mktemp("owner")
    own, other = (server.cli("identity", "add", "--output", str(folder / name)).stdout.decode().split()[-1]
                  for name in ("own.key", "other.key"))
    return types.SimpleNamespace(folder=folder, key=str(folder / "own.key"), recipient=own, other=other)


@pytest.fixture(scope="module")
def meter(server):
    with closing(Meter(server)) as line:
        yield line


@pytest.fixture(scope="module")
def proxy(server, owner, meter):
    with Proxy(server, owner.folder, owner.key, through=meter) as started:
        yield started


def seal(text, recipient, form="envelope"):
    if form.startswith("age"):
        command = [need("age"), *["-r", recipient] * (1 if form == "age" else 60)]
    else:
        command = [GODWIT, "seal", "-r", recipient, "--output", "-", "-", *["--compress"] * (form == "zstd")]
    return subprocess.run(command, input=text, capture_output=True, check=True).stdout


def get(proxy, bucket, key, **more):
    return proxy.s3.get_object(Bucket=bucket, Key=key, **more)["Body"].read()


def fetch(url, context=None):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
    try:
        with opener.open(url) as answer:
            return answer.status, answer.read()
    except urllib.error.HTTPError as error:
        return error.code, error.read()


def flipped(data, at):
    return data[:at] + bytes([data[at] ^ 1]) + data[at + 1:]


@pytest.mark.parametrize("form", ["envelope", "zstd", "age", "age with a long header"])
def test_sizes_and_ranges_are_those_of_the_plaintext(proxy, owner, s3, bucket, form):
    texts = {f"{size} ä+%": TEXT[:size] for size in (0, 1, CHUNK, CHUNK + 1)} | {"long": TEXT}
    for key, text in texts.items():
        s3.put_object(Bucket=bucket, Key=key, Body=seal(text, owner.recipient, form))
    listed = {o["Key"]: (o["Size"], o["ETag"]) for o in proxy.s3.list_objects_v2(Bucket=bucket)["Contents"]}
    for key, text in texts.items():
        head = proxy.s3.head_object(Bucket=bucket, Key=key)
        assert listed[key] == (len(text), head["ETag"]) and head["ContentLength"] == len(text)
        assert get(proxy, bucket, key) == text
    for asked, text in {"0-0": TEXT[:1], "65535-65536": TEXT[65535:65537], "65536-131071": TEXT[CHUNK:2 * CHUNK],
                        "7-1500000": TEXT[7:1500001], "100000-": TEXT[100000:], "-5": TEXT[-5:]}.items():
        assert get(proxy, bucket, "long", Range=f"bytes={asked}") == text, asked
    with refused(416, "InvalidRange"):
        get(proxy, bucket, "long", Range=f"bytes={len(TEXT)}-")


def test_only_the_needed_chunks_are_fetched(proxy, meter, owner, s3, bucket):
    for form, offset, chunks in ("envelope", MIB, 1), ("age", MIB, 1), ("zstd", 0, 2):
        s3.put_object(Bucket=bucket, Key=form, Body=seal(TEXT, owner.recipient, form))
        proxy.s3.head_object(Bucket=bucket, Key=form)
        meter.take()
        assert get(proxy, bucket, form, Range=f"bytes={offset}-{offset + 9}") == TEXT[offset:offset + 10]
        assert CHUNK < meter.take() < chunks * CHUNK + 8192
    proxy.s3.list_objects_v2(Bucket=bucket)
    assert meter.take() < 4096  # the sizes are known


def test_readers_do_not_disturb_each_other(proxy, owner, s3, bucket):
    def read(offset):
        with closing(proxy.s3.get_object(Bucket=bucket, Key="a", Range=f"bytes={offset}-")["Body"]) as body:
            return body.read(100) == TEXT[offset:offset + 100] and (offset % 2 or body.read() == TEXT[offset + 100:])

    s3.put_object(Bucket=bucket, Key="a", Body=seal(TEXT, owner.recipient))
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        assert all(pool.map(read, range(8)))


def test_versions_conditions_and_headers(proxy, owner, s3, bucket):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    first = s3.put_object(Bucket=bucket, Key="a", Body=seal(b"old", owner.recipient), ContentType="video/mp4",
                          Metadata={"room": "hall", "md5chksum": "of the ciphertext"})["VersionId"]
    head = proxy.s3.head_object(Bucket=bucket, Key="a")
    assert (head["ContentType"], head["Metadata"]) == ("video/mp4", {"room": "hall"})
    assert head["LastModified"] == s3.head_object(Bucket=bucket, Key="a")["LastModified"]
    with refused(304):
        get(proxy, bucket, "a", IfNoneMatch=head["ETag"])
    s3.put_object(Bucket=bucket, Key="a", Body=seal(b"newer", owner.recipient))
    with refused(412):
        get(proxy, bucket, "a", IfMatch=head["ETag"])
    assert (get(proxy, bucket, "a"), get(proxy, bucket, "a", VersionId=first)) == (b"newer", b"old")
    s3.delete_object(Bucket=bucket, Key="a")
    with refused(404, "NoSuchKey"):
        get(proxy, bucket, "a")
    with refused(404, "NoSuchBucket"):
        proxy.s3.list_objects(Bucket="absent")
    s3.put_object(Bucket=bucket, Key="folder/")
    assert get(proxy, bucket, "folder/") == b""
    assert bucket in [b["Name"] for b in proxy.s3.list_buckets()["Buckets"]]


def test_what_does_not_open_is_listed_and_gives_an_error(proxy, owner, s3, bucket):
    good = seal(TEXT, owner.recipient)
    bad = {"foreign": (403, seal(b"x", owner.other)), "foreign age": (403, seal(b"x", owner.other, "age")),
           "plain": (403, TEXT[:100]), "empty": (403, b""), "cut in the header": (500, good[:50]),
           "cut to no text": (500, good[:HEADER + TAG]), "cut at a chunk": (500, good[:HEADER + 20 * (CHUNK + TAG)]),
           "extended": (500, good + b"x"), "header": (500, flipped(good, 80)), "start": (500, flipped(good, 200)),
           "zstd": (500, flipped(seal(TEXT, owner.recipient, "zstd"), 900_000))}
    for key, (_, stored) in bad.items():
        s3.put_object(Bucket=bucket, Key=key, Body=stored)
    assert [o["Key"] for o in proxy.s3.list_objects_v2(Bucket=bucket)["Contents"]] == sorted(bad)
    for key, (status, _) in bad.items():
        got, said = fetch(proxy.link(bucket, key))
        assert got == status and (b"damaged" in said) == (status == 500), (key, said[:300])
    s3.put_object(Bucket=bucket, Key="middle", Body=flipped(good, 1_900_000))
    with refused(500):
        get(proxy, bucket, "middle", Range="bytes=1600000-")
    with pytest.raises(http.client.IncompleteRead) as broken:
        fetch(proxy.link(bucket, "middle"))
    assert TEXT.startswith(broken.value.partial)


def test_only_its_own_key_reads_and_nobody_writes(server, proxy, owner, s3, bucket):
    s3.put_object(Bucket=bucket, Key="a", Body=seal(b"text", owner.recipient))
    assert proxy.credentials.stat().st_mode & 0o777 == 0o600
    for signature in "s3", "s3v4":
        for keys, said in ((proxy.keys, b"text"), (server.credentials, b"InvalidAccessKeyId"),
                           ((proxy.keys[0], "wrong"), b"SignatureDoesNotMatch")):
            client = server.client(*keys, endpoint=proxy.endpoint, signature=signature)
            link = client.generate_presigned_url("get_object", {"Bucket": bucket, "Key": "a"})
            assert said in fetch(link)[1]
            assert fetch(link.replace("/a?", "/b?"))[0] == 403
    expired = server.client(*proxy.keys, endpoint=proxy.endpoint, signature="s3").generate_presigned_url(
        "get_object", {"Bucket": bucket, "Key": "a"}, ExpiresIn=-60)
    assert {fetch(url)[0] for url in (expired, proxy.endpoint, f"{proxy.endpoint}/{bucket}/a")} == {403}
    assert fetch(proxy.link(bucket, "a").replace("%2Fs3%2F", "%2Fsts%2F"))[0] == 400
    with refused(403, "AccessDenied"):
        proxy.s3.put_object(Bucket=bucket, Key="a", Body=b"new")
    with refused(403, "AccessDenied"):
        proxy.s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "a"}]})
    with refused(501):
        proxy.s3.get_object_acl(Bucket=bucket, Key="a")
    assert get(proxy, bucket, "a") == b"text"


def pages(client, operation, **query):
    return [([o["Key"] for o in page.get("Contents", [])], page.get("CommonPrefixes"))
            for page in client.get_paginator(operation).paginate(**query)]


def test_listings_are_like_the_stores_also_with_sealed_names(server, proxy, owner, s3, bucket, tmp_path):
    sealed, hidden = seal(b"text", owner.recipient), f"{bucket}-n"
    for key in "a.b", "a/1", "a/2/x", "a/2/y", "a/2/z", "a/3", "a0", "b/c/d/e", "c", "ä/1":
        s3.put_object(Bucket=bucket, Key=key, Body=sealed)
    s3.create_bucket(Bucket=hidden)
    server.cli("cp", "-r", f"s3://{bucket}/", f"{tmp_path}/tree")
    server.cli("cp", "-r", "--names", owner.key, f"{tmp_path}/tree/", f"s3://{hidden}/")
    s3.put_object(Bucket=hidden, Key="not sealed", Body=sealed)
    with Proxy(server, tmp_path, owner.key, "--names", owner.key) as named:
        for operation, query in (("list_objects", {"MaxKeys": 1, "Delimiter": "/"}),
                                 ("list_objects", {"MaxKeys": 3, "Prefix": "a"}),
                                 ("list_objects_v2", {"MaxKeys": 1}),
                                 ("list_objects_v2", {"MaxKeys": 2, "Prefix": "a/", "Delimiter": "/"}),
                                 ("list_objects_v2", {"StartAfter": "a/2/xx"}),
                                 ("list_objects_v2", {"MaxKeys": 0})):
            wanted = pages(s3, operation, Bucket=bucket, **query)
            assert pages(proxy.s3, operation, Bucket=bucket, **query) == wanted, query
            assert pages(named.s3, operation, Bucket=hidden, **query) == wanted, query
        assert get(named, hidden, "a/2/x") == b"text"
        assert {o["Size"] for o in named.s3.list_objects(Bucket=hidden)["Contents"]} == {4}
        with refused(501):
            named.s3.list_objects(Bucket=hidden, Delimiter="-")


def test_https_and_a_stop_during_a_download(server, owner, s3, bucket, certificates, tmp_path):
    ca, cert, key, _ = certificates
    context = ssl.create_default_context(cafile=ca)
    s3.put_object(Bucket=bucket, Key="a", Body=seal(TEXT, owner.recipient))
    with Proxy(server, tmp_path, owner.key, "--tls-cert", cert, "--tls-key", key) as proxy:
        link = proxy.link(bucket, "a")
        assert fetch(link, context) == (200, TEXT)
        paused = http.client.HTTPSConnection(proxy.endpoint.removeprefix("https://"), context=context)
        paused.request("GET", link.removeprefix(proxy.endpoint))
        answer = paused.getresponse()
        assert answer.read(10) == TEXT[:10]
    paused.close()


def test_unsafe_settings_are_refused(server, owner, tmp_path):
    (tmp_path / "weak").write_text("[default]\naws_access_key_id = me\naws_secret_access_key = short\n")
    for flags, said in (([], "required"), (["--credentials", server.credentials_path], "one of its own"),
                        (["--credentials", "weak"], "at least 16"),
                        (["--credentials", "new", "--tls-key", "key"], "together"),
                        (["--credentials", "new", "--listen", "0.0.0.0:0"], "needs --tls-cert")):
        done = server.cli("proxy", "--identity", owner.key, *flags, check=False, cwd=tmp_path)
        assert done.returncode == 2 and said in done.stderr.decode()


def test_cp_and_share_say_when_they_give_ciphertext(server, owner, s3, bucket, tmp_path):
    def notes(*words):
        return len(re.findall(b"ciphertext", server.cli(*words, cwd=tmp_path).stderr))

    for key, body in {"a": seal(b"x", owner.recipient), "b": seal(b"x", owner.recipient, "age"),
                      "plain": TEXT[:99], "empty": b""}.items():
        s3.put_object(Bucket=bucket, Key=key, Body=body)
        url = f"s3://{bucket}/{key}"
        assert notes("share", url) == notes("cp", url, "-") == notes("cp", url, key) == (key in ("a", "b"))
    assert notes("cp", "-r", f"s3://{bucket}/", "all") == 1
    assert notes("cp", "--identity", owner.key, f"s3://{bucket}/a", "opened") == 0


def test_connections_without_a_signature_give_way_to_readers(proxy, owner, s3, bucket):
    s3.put_object(Bucket=bucket, Key="k", Body=seal(b"text", owner.recipient))
    link, address = proxy.link(bucket, "k"), ("127.0.0.1", int(proxy.endpoint.rpartition(":")[2]))

    def read(line):
        line.request("GET", link.removeprefix(proxy.endpoint))
        return line.getresponse().read()

    with closing(http.client.HTTPConnection(*address)) as paused, ExitStack() as stack:
        assert read(paused) == b"text"
        idle = [stack.enter_context(socket.create_connection(address, timeout=60)) for _ in range(200)]
        assert fetch(link) == (200, b"text")
        assert idle[0].recv(1) == b""
        assert read(paused) == b"text"
