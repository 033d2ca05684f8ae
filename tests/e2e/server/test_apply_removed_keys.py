"""Goal: a key that was removed does not return with the secret that it had, however often its file is applied.

Method: a server with --apply, which is restarted.
"""
import json

from rig.access.minio_admin import Admin
from rig.s3.s3http import S3


def test_a_removed_key_returns_only_with_another_secret(make_server, tmp_path):
    def declare(secret):
        (tmp_path / "secret").write_text(secret)

    def works(secret):
        return [S3("127.0.0.1", server.port, name, secret).request("GET").status == 200 for name in names]

    names, file = ("leaked", "leaver", "by-hand", "stays"), str(tmp_path / "store.json")
    (tmp_path / "store.json").write_text(json.dumps({"users": {name: {
        "policy": "readwrite", "keys": [{"access_key": name, "secret_key_file": "secret"}]} for name in names}}))
    declare("first-secret")
    server = make_server("--minio-admin")
    server.cli("user", "add", "by-hand", "--account", "root", "--access-key", "by-hand", "--secret-key", "first-secret")
    server.cli("apply", file)
    assert works("first-secret") == [True] * 4
    for noun, name in ("key", "leaked"), ("user", "/leaver"), ("key", "by-hand"):
        server.cli(noun, "rm", name)

    server.flags += ["--apply", file]
    server.restart()
    assert b"the key leaked was removed" in server.cli("apply", file).stderr
    assert works("first-secret") == [False, False, False, True]
    declare("second-secret")
    server.cli("apply", file)
    assert works("second-secret") == [True] * 4
    Admin(server, *server.credentials)("PUT", "add-user", {"secretKey": "third-secret"}, accessKey="stays")
    assert b"the secret of the key stays was replaced" in server.cli("apply", file).stderr
    assert (works("second-secret")[3], works("third-secret")[3]) == (False, True)
