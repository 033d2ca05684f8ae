"""Two stores, of which the first has the second as its remote "dr"."""
import json
import os

from rig.access.people import root_of
from rig.server import Server
from rig.setups import REGION
from rig.util import eventually


def versioned(caller, *buckets):
    for bucket in buckets:
        caller.s3.create_bucket(Bucket=bucket)
        caller.s3.put_bucket_versioning(Bucket=bucket,
                                        VersioningConfiguration={"Status": "Enabled"})


def keys_of(caller, bucket):
    return [row["Key"] for row in caller.s3.list_objects_v2(Bucket=bucket).get("Contents", [])]


class Linked:
    def __init__(self, *flags):
        self.here, self.there = Server(flags=flags), Server()
        self.root, self.far = root_of(self.here), root_of(self.there)
        self.add_remote("dr")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.here.close()
        self.there.close()

    def add_remote(self, name, *flags, keys=None):
        keys = keys or self.there.credentials
        path = os.path.join(self.here.data, "remote-secret")
        with open(path, "w") as file:
            file.write(keys[1])
        return self.here.cli("remote", "add", name, "--url", self.there.endpoint_as_remote, "--remote-region", REGION,
                             "--access-key", keys[0], "--secret-file", path, *flags)

    def state(self, bucket):
        links = json.loads(self.here.cli("link", "ls", "--json").stdout)["links"]
        return next(link for link in links if link["bucket"] == bucket)

    def drain(self, bucket):
        def done():
            state = self.state(bucket)
            return state["owed"] == 0 and state["existing"] != "walking"
        eventually(done, timeout=120)
