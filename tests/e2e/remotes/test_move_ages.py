"""Goal: an object that a migration brings in already old gets the erasure code for its age."""
import json

from rig.jobs import run_job
from rig.util import blob, eventually


def test_an_object_that_is_older_than_the_last_walk_is_recoded(make_server, tmp_path):
    old, new = make_server(), make_server()
    old.client().create_bucket(Bucket="cars")
    old.raw().put("cars", "archive", blob(1 << 18))
    for bucket in "cars", "control":
        new.cli("bucket", "add", bucket)
        (tmp_path / "policy").write_text(json.dumps({"version": 1, "bucket": bucket, "rules": [
            {"name": "cold", "recode": {"after": "1s", "ec": "3+3"}}]}))
        new.cli("policy", "apply", str(tmp_path / "policy"))

    def is_recoded(place):
        run_job(new, "timekeeper", "recode")
        return b"code 3+3" in new.cli("explain", place, check=False).stdout

    # This shows that a walk has passed the time at which the older object came of age.
    new.raw().put("control", "younger", blob(1 << 18))
    eventually(lambda: is_recoded("s3://control/younger"), timeout=60)
    access, secret = old.credentials
    (tmp_path / "secret").write_text(secret)
    new.cli("remote", "add", "old", "--url", old.endpoint, "--access-key", access, "--secret-file", str(tmp_path / "secret"))
    new.cli("move", "start", "old", "cars")
    eventually(lambda: is_recoded("s3://cars/archive"), timeout=60)
    assert new.raw().get("cars", "archive").body == blob(1 << 18)
