"""A store whose catalogue is followed to the bucket "copies" of another."""
import datetime
import time

from rig.storage.mistakes import status
from rig.server import run_godwit
from rig.util import eventually

PLACE = "far/copies/prod"


def add_remote(s, far, folder, *flags):
    path = folder + "/remote-secret"
    with open(path, "w") as file:
        file.write(far.credentials[1])
    s.cli("remote", "add", "far", "--url", far.endpoint, "--access-key",
          far.credentials[0], "--secret-file", path, *flags)


def await_copy(*servers):
    """Waits until the copy has all that was acknowledged before the call."""
    began = time.time()

    def is_fresh(s):
        passed_ms = (time.time() - began) * 1000
        follow = status(s)["follow"]
        return follow and follow["state"] == "following" and follow["age_ms"] + 2 < passed_ms

    eventually(lambda: any(is_fresh(s) for s in servers), timeout=90, every=0.1,
               what="a copy that is up to date")


def moment():
    """Returns a time that is after all earlier writes, and before all later ones."""
    time.sleep(0.003)
    now = datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="milliseconds")
    time.sleep(0.003)
    return now


def versions(far):
    page = far.client().list_object_versions(Bucket="copies")
    return page.get("Versions", []) + page.get("DeleteMarkers", [])


def chains(far):
    return {v["Key"].split("/")[2] for v in versions(far)}


def restore(data, far, *more, ok=True):
    result = run_godwit("catalogue", "restore", "--data", data, "--from", "s3://copies/prod",
                        "--endpoint", far.endpoint, *more,
                        env={"AWS_ACCESS_KEY_ID": far.credentials[0],
                             "AWS_SECRET_ACCESS_KEY": far.credentials[1]})
    assert (result.returncode == 0) == ok, result
    return result.stdout + result.stderr
