"""Goal: the regular check notices a followed copy that lacks some changes, and replaces it.

Method: the remote loses a log piece of two stores' copies, and nobody asks them to look."""
from rig.storage.following import PLACE, add_remote, await_copy, restore, versions
from rig.util import eventually


def test_a_copy_without_its_first_or_last_changes_is_written_again(make_server, tmp):
    pairs = []
    for pick in min, max:
        s, far = make_server(), make_server()
        far.cli("mb", "copies")
        add_remote(s, far, tmp)
        s.cli("catalogue", "follow", PLACE)
        for bucket in "first", "last":
            s.cli("mb", bucket)
            await_copy(s)
        keys = {v["Key"] for v in versions(far)}
        far.cli("rm", "s3://copies/" + pick(key for key in keys if "/log-" in key))
        pairs.append((s, far, keys))
    for s, far, keys in pairs:
        eventually(lambda: any(v["Key"].endswith("/head") and v["Key"] not in keys for v in versions(far)),
                   timeout=300, every=2)
        s.stop()
        restore(s.data, far, "--dry-run", "--force")
