"""Goal: the tasks that release 0.2.0 stored keep working after the upgrade, and
`godwit status` names the doubtful ones and no others.

Method: that release's server takes the configurations, and this one opens its folder.
"""
import json

import pytest

from rig.remotes.linked import keys_of, versioned
from rig.access.people import arn, made, policy_file, root_of, statement
from rig.events.receiver import Receiver
from rig.releases.release import V0_2
from rig.server import Server
from rig.s3.tasks import link, log, notify
from rig.util import eventually

pytestmark = pytest.mark.skipif(V0_2.why_not() is not None, reason=str(V0_2.why_not()))


class Upgraded(Server):
    """It runs the release until it is restarted."""
    old = True

    def command(self, *more):
        words = super().command(*more)
        old, self.old = self.old, False
        return [V0_2.program(), *words[1:]] if old else words


@pytest.fixture
def world():
    here, there, hook = Upgraded(flags=["--log-interval", "200ms"]), Server(), Receiver()
    yield here, there, hook
    hook.stop()
    here.close()
    there.close()


def alarm(store, name):
    alarms = json.loads(store.cli("status", "--json", check=False).stdout)["alarms"]
    return "".join(a["says"] for a in alarms if a["name"] == name)


def test_old_tasks_go_on_and_the_doubtful_ones_are_named(world):
    here, there, hook = world
    root, far = root_of(here), root_of(there)
    with open(here.data + "/secret", "w") as file:
        file.write(there.credentials[1])
    here.cli("remote", "add", "dr", "--url", there.endpoint, "--access-key",
             there.credentials[0], "--secret-file", here.data + "/secret")
    target = ["event", "target", "add", "hook", "--url", f"http://127.0.0.1:{hook.port}/"]
    here.cli(*target)
    versioned(root, "payroll", "scratch", "logs")
    versioned(far, "payroll")
    intern = made(here, "user", "add", "intern", "--account", "root", "--policy", policy_file(
        here, statement("Allow", "s3:*", [arn("scratch"), arn("scratch/*")])))
    ann = made(here, "user", "add", "ann")
    versioned(ann, "anns", "later")
    assert [link(root, "payroll", "dr"), notify(root, "payroll", "hook"),
            log(root, "payroll", "logs", ""), link(intern, "scratch", "dr", "payroll"),
            notify(ann, "anns", "hook")] == ["OK"] * 5

    here.restart()
    for caller, bucket in ((root, "payroll"), (intern, "scratch"), (ann, "anns")):
        caller.s3.put_object(Bucket=bucket, Key=bucket)
    eventually(lambda: keys_of(far, "payroll") == ["payroll", "scratch"])
    eventually(lambda: keys_of(root, "logs"))
    hook.wait(lambda: {key for _, key in hook.names()} == {"payroll", "anns"})
    eventually(lambda: alarm(here, "task-doubtful"), every=0.3)
    says = alarm(here, "task-doubtful")
    assert "replication of scratch" in says and "notifications of anns" in says
    assert "of payroll" not in says and not alarm(here, "task-paused")

    assert notify(ann, "anns", "hook") == "OK"
    assert notify(ann, "later", "hook") == "AccessDenied"
    here.cli(*target, "--users", "ann")
    root.s3.delete_bucket_replication(Bucket="scratch")
    eventually(lambda: not alarm(here, "task-doubtful"), timeout=120, every=0.3)
