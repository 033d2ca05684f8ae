"""Goal: no command takes a folder of MinIO for an empty one, or a list for one name. Under the name
`minio`, the program honours, logs or refuses each setting.
"""
import json
import os
import socket
import subprocess

import pytest

from rig.as_minio import KEYS, Minio
from rig.s3.s3http import S3
from rig.server import Server, environment, free_port, last_values, run_godwit
from rig.util import blob, eventually

ANY_PORT = "127.0.0.1:0"


def tree(top):
    return {path: path.is_file() and path.read_bytes() for path in top.rglob("*")}


def fill_as_minio(volume):
    """Its buckets have the names of entries in a data folder."""
    for name in ".minio.sys/format.json", "cluster/a/xl.meta", "meta/catalogue.db/xl.meta":
        (volume / name).parent.mkdir(parents=True, exist_ok=True)
        (volume / name).write_text("of MinIO")


@pytest.fixture
def minio(tmp_path):
    made = []

    def make(*words, **more):
        made.append(Minio(tmp_path, *words, **more))
        return made[-1]

    yield make
    for server in made:
        server.close()


def refusal(server):
    done = subprocess.run(server.command(), env=environment(**server.env), cwd=server.data,
                          capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 2, done.stderr
    return done.stderr


@pytest.mark.parametrize("words", [
    "server --data up/old", "server --data up", "server --data up/old/cluster",
    f"server --data up/old --cluster {ANY_PORT}", "server --data new --drive d --drive up/old",
    "server --data new --drive up/old/cluster --accept-new-drives", "verify --data up/old --repair",
    "diagnose --data up/old", "catalogue restore --data up/old --from-drives --force",
    "catalogue restore --data new --from-drives --drive up/old", "catalogue recover --data up/old --yes"])
def test_a_folder_of_minio_is_refused_and_untouched(tmp_path, words):
    fill_as_minio(tmp_path / "up/old")
    before = tree(tmp_path)
    done = run_godwit(*words.split(), *["--listen", ANY_PORT] * words.startswith("server"), cwd=tmp_path)
    assert done.returncode != 0 and "holds MinIO's data" in done.stderr
    assert "4. godwit move start old" in done.stderr and tree(tmp_path) == before


def test_a_store_beside_minios_data_still_opens_but_takes_no_drive_of_it(tmp_path):
    drives = [f"--drive={tmp_path}/{name}" for name in "ab"]
    server = Server(str(tmp_path / "both"), ["--ec=1+1", "--segment-bytes=16MiB", *drives])
    try:
        server.raw().request("PUT", "kept")
        server.stop()
        (tmp_path / "both/.minio.sys").mkdir()
        assert server.start().raw().request("HEAD", "kept").status == 200
        assert "MinIO's objects in this folder are not served" in server.log()
        server.stop()
        fill_as_minio(tmp_path / "old")
        before = tree(tmp_path / "old")
        done = run_godwit(*server.command(f"--drive={tmp_path}/old", "--accept-new-drives")[1:])
        assert "holds MinIO's data" in done.stderr and tree(tmp_path / "old") == before
    finally:
        server.close()


@pytest.mark.parametrize("words", [
    "--drive d{1...6}", "--drive d{1..6}/x", "--drive a/1,b/2", "--data d{1...2}", "--domain a,b",
    "--website-domain a,b", "--tls-name a,b --tls auto --data ../other",
    f"--cluster {ANY_PORT} --join-secret-file s --peer 127.0.0.{{1...3}}:1"])
def test_a_list_is_not_taken_for_one_name(tmp_path, words):
    (tmp_path / "here").mkdir()
    done = run_godwit("server", *last_values(["--data", "D", "--listen", ANY_PORT, *words.split()]), cwd=tmp_path / "here")
    assert done.returncode == 2 and tree(tmp_path / "here") == {}
    assert next(word for word in words.split() if set(word) & set(",{")) in done.stderr


def test_godwit_server_keeps_its_defaults(tmp_path):
    (tmp_path / "a,b/folder").mkdir(parents=True)  # what exists is no list
    server = Server(str(tmp_path / "a,b"), env=KEYS)
    try:
        assert server.credentials[0] != "admin" and server.client().list_buckets()["Buckets"] == []
        server.raw().request("PUT", "photos")
        assert preflight(server, "photos").status == 403
    finally:
        server.close()


def test_a_volume_and_a_data_folder_are_not_taken_for_each_other(tmp_path, minio):
    volume = tmp_path / "v"
    first = minio(volume)
    first.client().create_bucket(Bucket="kept")
    first.client().put_object(Bucket="kept", Key="a", Body=blob(300000))
    stored = first.client().get_object(Bucket="kept", Key="a")["Body"].read()
    assert "try its subfolder .godwit" in run_godwit("status", "--data", str(volume)).stderr
    first.stop()
    for words in ["diagnose"], ["server", "--listen", ANY_PORT]:
        done = run_godwit(*words, "--data", str(volume))
        assert done.returncode == 2 and "--data VOLUME/.godwit" in done.stderr
    assert sorted(os.listdir(volume)) == [".godwit", ".godwit-drive"]
    server = Server(str(volume / ".godwit"), [f"--drive={volume}/.godwit-drive", "--segment-bytes=16MiB"])
    try:
        assert server.client().get_object(Bucket="kept", Key="a")["Body"].read() == stored
    finally:
        server.stop()
    assert "is a data folder" in refusal(minio(volume / ".godwit", start=False))
    server.close()


def preflight(server, bucket):
    return server.raw().request("OPTIONS", bucket, "a", sign=False, headers={
        "Origin": "http://app.test", "Access-Control-Request-Method": "PUT",
        "Access-Control-Request-Headers": "content-type"})


@pytest.mark.parametrize("words, env, message", [
    ("old", {}, "holds MinIO's data"), ("new old", {}, "holds MinIO's data"),
    ("files", {}, "files/photos is not empty"), ("http://127.0.0.{1...4}/d", {}, "Helm chart"),
    ("d{1...65}", {}, "at most 64"), ("d{4...1}", {}, "looks like a list"), ("", {}, "usage"),
    ("new --config c.yaml", {}, "--config"), ("new --ftp=address=:21", {}, "--ftp"),
    ("new", {"GODWIT_OPTIONS": f"--cluster {ANY_PORT}"}, "need `godwit server`"),
    ("new", {"MINIO_ROOT_USER": "", "MINIO_ROOT_USER_FILE": "gone"}, "MINIO_ROOT_USER_FILE"),
    ("new", {"MINIO_ROOT_PASSWORD": "hidden"}, "MINIO_ROOT_PASSWORD at least 8"),
    ("new", {"MINIO_ROOT_USER": ""}, "MINIO_ROOT_USER must have 3"),
    ("new", {"MINIO_ROOT_USER": "my admin"}, "no space"),
    ("d{1...4}", {"MINIO_STORAGE_CLASS_STANDARD": "EC:3"}, "cannot be honoured"),
    *[("new", {f"MINIO_{name}": value}, f"MINIO_{name} cannot be honoured") for name, value in (
        ("KMS_AUTO_ENCRYPTION", "on"), ("KMS_SECRET_KEY", "office:hidden"), ("API_ROOT_ACCESS", "off"),
        ("IDENTITY_LDAP_SERVER_ADDR", "hidden"), ("API_CORS_ALLOW_ORIGIN", "*.hidden"),
        ("CONFIG_ENV_FILE", "hidden"), ("ENDPOINTS", "hidden"))]])
def test_a_refusal_writes_nothing(minio, tmp_path, words, env, message):
    fill_as_minio(tmp_path / "old")
    (tmp_path / "files/photos").mkdir(parents=True)
    (tmp_path / "files/photos/cat.jpg").write_text("cat")
    server = minio(*words.split(), env={**KEYS, **env}, start=False)
    before = tree(tmp_path)
    said = refusal(server)
    assert message in said and "hidden" not in said and tree(tmp_path) == before


def test_a_volume_opens_after_minio_has_run_on_it_unless_minio_has_left_something(minio, tmp_path):
    server = minio(tmp_path / "volume")
    server.raw().request("PUT", "kept")
    server.stop()
    minios = tmp_path / "volume/.minio.sys"
    for name in "buckets/.usage.json", "config/iam/format.json", "config/iam/users":
        (minios / name).mkdir(parents=True)
    for name in "buckets/photos", "config/iam/users/ann", "config/iam/service-accounts/KEY":
        (minios / name).mkdir(parents=True)
        before = tree(tmp_path)
        assert "both Godwit's store and MinIO's" in refusal(server) and tree(tmp_path) == before
        (minios / name).rmdir()
    assert server.start().raw().request("HEAD", "kept").status == 200


def test_a_bucket_cannot_have_a_volume_of_its_own(minio, tmp_path):
    for name in "volume", "other":
        (tmp_path / name).mkdir()
    (tmp_path / "volume/photos").symlink_to(tmp_path / "other")
    assert "photos is a mount point or a link" in refusal(minio("volume", start=False))


def test_settings_are_honoured_or_logged(minio, tmp_path):
    for name in "meta", "No_Bucket", "lost+found":
        (tmp_path / "volume" / name).mkdir(parents=True)
    (tmp_path / "secret").write_text("password\n")
    (tmp_path / "declared").write_text('{"buckets": {"named": {}}}')
    console = free_port()
    server = minio("--quiet", tmp_path / "volume", env={
        "MINIO_ACCESS_KEY": "older", "MINIO_ROOT_USER": "admin", "MINIO_ROOT_USER_FILE": "gone",
        "MINIO_ROOT_PASSWORD": "replaced", "MINIO_ROOT_PASSWORD_FILE": str(tmp_path / "secret"),
        "MINIO_CONSOLE_ADDRESS": f"127.0.0.1:{console}", "MINIO_DOMAIN": "a.test,b.test",
        "MINIO_KMS_AUTO_ENCRYPTION": "off", "MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN": "hidden",
        "MINIO_REGION_NAME": "us-east-1", "GODWIT_OPTIONS": f" --apply {tmp_path}/declared  --log-level=debug"})
    s3, log = server.raw(), server.log(10000)
    assert log.startswith("This is Godwit ") and "hidden" not in log and "level=debug" in log
    for name in "--quiet", "MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN", "MINIO_DOMAIN, except", "No_Bucket":
        assert name in log
    assert "MINIO_ROOT" not in log
    assert [bucket["Name"] for bucket in server.client().list_buckets()["Buckets"]] == ["meta", "named"]
    assert sorted(os.listdir(tmp_path / "volume")) == [".godwit", ".godwit-drive", "No_Bucket", "lost+found"]
    assert server.cli("ls", "--region", "eu-1", "s3://meta", check=False).returncode != 0
    assert s3.request("PUT", path="/a", host="meta.a.test", body=b"1").status == 200
    assert s3.get("meta", "a", sign=False).status == 403
    for check in "live", "ready", "cluster", "cluster/read":
        assert s3.request("HEAD", path=f"/minio/health/{check}", sign=False).status == 200

    assert preflight(server, "meta").headers["access-control-allow-origin"] == "*"
    shown = s3.get("meta", "a", headers={"Origin": "http://app.test"})
    assert shown.body == b"1" and "ETag" in shown.headers["access-control-expose-headers"]
    server.client().put_bucket_cors(Bucket="meta", CORSConfiguration={"CORSRules": [
        {"AllowedOrigins": ["http://own.test"], "AllowedMethods": ["PUT"]}]})
    assert preflight(server, "meta").status == 403

    s3.port = console
    for host in "store.test:19001", "console.a.test":  # a mapped port, and a proxy below the domain
        sent = s3.request("GET", path="/", host=host, sign=False)
        assert (sent.status, sent.headers["location"]) == (302, "/-/console")
        assert s3.request("GET", path="/-/console", host=host, sign=False).status == 200
        assert s3.get("meta", "a", host=host).body == b"1"
    for reply in (s3.put("meta", "a", sign=False), s3.request("GET", path="/-/metrics", sign=False),
                  s3.get("meta", "a", query={"NoSignature": "1"}, sign=False)):
        assert reply.status == 403 and b"to the S3 port" in reply.body


def test_it_starts_with_what_minio_lets_pass(minio, tmp_path):
    server = minio(f"{tmp_path}/sd{{a...b}}", env={
        **KEYS, "MINIO_ACCESS_KEY_FILE": "access_key", "MINIO_SECRET_KEY_FILE": "secret_key",
        "MINIO_KMS_SECRET_KEY_FILE": "kms_master_key", "MINIO_CONFIG_ENV_FILE": "config.env",
        "MINIO_DOMAIN": "https://s3.test", "MINIO_VOLUMES": f"{tmp_path}/sd{{a...b}}"})
    assert server.raw().request("GET").status == 200 and "MINIO_DOMAIN, which is a URL" in server.log()
    assert (tmp_path / "sdb/.godwit-drive").is_dir()


def test_volumes_beyond_the_command_line_stop_the_start(minio, tmp_path):
    for more in " other", "2":
        assert "MINIO_VOLUMES" in refusal(minio(tmp_path / "a", env={**KEYS, "MINIO_VOLUMES": f"{tmp_path}/a{more}"}, start=False))


def test_a_file_of_variables_may_name_the_keys_and_the_volumes(minio, tmp_path):
    (tmp_path / "old-password").write_text("overridden")
    (tmp_path / "config.env").write_text(
        f"# MinIO\r\n\r\nexport MINIO_ROOT_USER=admin\r\n  MINIO_ROOT_PASSWORD='password'\n"
        f'MINIO_VOLUMES="{tmp_path}/d{{1...2}}  {tmp_path}/e"\nMINIO_BROWSER=off')
    server = minio(env={"MINIO_CONFIG_ENV_FILE": f"{tmp_path}/config.env", "MINIO_ROOT_USER": "overridden",
                        "MINIO_ROOT_PASSWORD_FILE": f"{tmp_path}/old-password"})
    assert server.raw().request("GET").status == 200 and "MINIO_BROWSER" in server.log()
    assert sorted(path.parent.name for path in tmp_path.glob("*/.godwit-drive")) == ["d1", "d2", "e"]


@pytest.mark.parametrize("text, message", [
    ("", "usage: minio server"), ("MINIO_VOLUMES=' '", "usage: minio server"),
    ("MINIO_VOLUMES=new\nhidden", "MINIO_CONFIG_ENV_FILE: line 2 is not NAME=VALUE"),
    ("MINIO_KMS_SECRET_KEY = hidden", "line 1 is not NAME=VALUE"),
    ("MINIO_VOLUMES=new\nMINIO_KMS_SECRET_KEY=hidden", "MINIO_KMS_SECRET_KEY cannot be honoured")])
def test_a_file_of_variables_is_checked_like_the_environment(minio, tmp_path, text, message):
    (tmp_path / "config.env").write_text(text)
    said = refusal(minio(env={**KEYS, "MINIO_CONFIG_ENV_FILE": "config.env"}, start=False))
    assert message in said and "hidden" not in said and not (tmp_path / "new").exists()


@pytest.mark.parametrize("abstract", [False, True])
def test_systemd_hears_when_the_server_is_ready(minio, tmp_path, abstract):
    name = f"@godwit-test-{os.getpid()}" if abstract else str(tmp_path / "notify")
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(name.replace("@", "\0"))
        systemd.settimeout(60)
        server = minio(tmp_path / "v", env={**KEYS, "NOTIFY_SOCKET": name}, start=False).start(wait=False)
        assert systemd.recv(100) == b"READY=1"
        assert server.health("ready") == 200


def test_a_private_key_may_have_a_password(minio, tmp_path):
    subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -passout pass:word -subj /CN=x "
                   "-addext subjectAltName=IP:127.0.0.1 -keyout private.key -out public.crt".split(),
                   cwd=tmp_path, check=True, capture_output=True)
    server = minio("-S", tmp_path, tmp_path / "volume", env={**KEYS, "MINIO_CERT_PASSWD": "wrong"}, start=False)
    assert "MINIO_CERT_PASSWD: the password is wrong" in refusal(server)
    server.env["MINIO_CERT_PASSWD"] = "word"
    server.start(wait=False)
    eventually(lambda: "Godwit serves" in server.log())
    assert S3("127.0.0.1", server.port, *server.credentials, ca=str(tmp_path / "public.crt")).request(
        "GET", path="/-/live", sign=False).status == 200


def test_without_keys_minioadmin_is_refused(minio, tmp_path):
    server = minio(tmp_path / "volume", env={})
    server.credentials = ("minioadmin", "minioadmin")
    assert server.raw().request("GET").status == 403
    eventually(lambda: f"Credentials: {tmp_path}/volume/.godwit/credentials" in server.log())


def test_status_does_not_promise_the_root_key_from_one_drive(minio, tmp_path):
    server = minio(tmp_path / "volume")
    eventually(lambda: b"too few drives to reconstruct the root key" in server.cli("status", check=False).stdout)


def test_several_folders_are_drives_in_any_order(minio, tmp_path):
    server = minio(f"{tmp_path}/d{{08...11}}", env={**KEYS, "MINIO_STORAGE_CLASS_STANDARD": "EC:2"})
    data = blob(300_000)
    server.raw().request("PUT", "photos")
    assert server.raw().put("photos", "a", data).status == 200
    assert b"code 2+2" in server.cli("explain", "s3://photos/a").stdout
    server.stop()
    alone = minio(tmp_path / "d09", start=False)  # is no empty store
    with pytest.raises(AssertionError, match="server ended"):
        alone.start()
    again = minio(*(tmp_path / name for name in ("d11", "d10", "d09", "d08")))
    assert again.raw().get("photos", "a").body == data
    assert json.loads(again.cli("status", "--json", check=False).stdout)["standing"] == "live"


def test_a_key_without_its_certificate_is_logged(minio, tmp_path):
    (tmp_path / ".minio/certs").mkdir(parents=True)
    (tmp_path / ".minio/certs/private.key").write_text("a key")
    assert "which has no public.crt" in minio(tmp_path / "volume").log()
