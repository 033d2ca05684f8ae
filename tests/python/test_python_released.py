"""Goal: the package opens what each release has sealed.
Method: it reads the devices' objects from the stores in the archives of tests/golden. Each text
must be the one that `godwit` opens."""
import contextlib

import fsspec
import pytest

from rig.releases.released import GOLDEN, home_of
from rig.server import Server
from rig.util import exclusive, run

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("archive", sorted(GOLDEN.glob("release-*.tar.xz")), ids=lambda path: path.name)
def test_the_objects_of_devices_open(archive, tmp_path):
    run("tar", "--no-same-owner", "-xf", str(archive), cwd=tmp_path)
    for home in tmp_path.glob("*/home"):
        home.write_text(home_of(home.parent))
    keys = [path for path in tmp_path.glob("*.key") if "AGE-SECRET-KEY" in path.read_text()]
    flags = [f"--identity={key}" for key in keys]
    drives = ["--drives", str(len(list(tmp_path.glob("one/drives/*"))))]
    # The store calls the ports of its former peers, which the tests of releases may be using.
    with exclusive("release-0.2.0"), contextlib.closing(Server(str(tmp_path / "one"), drives)) as store:
        fs = fsspec.filesystem("godwit", identity=keys, endpoint_url=store.endpoint,
                               key=store.credentials[0], secret=store.credentials[1])
        paths = fs.find("sensors") + fs.find("pictures")
        assert paths
        for path in paths:
            assert fs.cat_file(path) == store.cli("cat", f"s3://{path}", *flags).stdout
