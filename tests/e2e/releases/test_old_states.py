"""Goal: the tasks, remotes, erasures, links and tables that old releases left go on, although no later
release leaves them in that state.

Method: the archives of tests/golden/make_states.py, whose functions describe each state."""
import contextlib
import shutil

from rig.access.people import Caller, root_of
from rig.events.receiver import Receiver
from rig.releases import states
from rig.remotes.linked import keys_of
from rig.s3.tasks import notify
from rig.server import Server
from rig.util import eventually, md5

CLOCK = "2027-01-09T21:15:00Z"  # shortly after the archives were made, so nothing has expired


def test_tasks_without_an_author_go_on_and_the_doubtful_ones_are_named(tmp_path):
    def alarm(name):
        return "".join(a["says"] for a in s.ask("status")["alarms"] if a["name"] == name)

    with contextlib.ExitStack() as stack:
        s = stack.enter_context(states.unpacked("tasks-0.2.0", tmp_path))
        hook = Receiver(states.HOOK_PORT)
        stack.callback(hook.stop)
        s.here.flags += ["--log-interval", "200ms"]
        far, root = root_of(s.there.start()), root_of(s.here.start())
        intern, ann = (Caller(s.here, *s.expect[name]) for name in ("intern", "ann"))
        for caller, bucket in (root, "payroll"), (intern, "scratch"), (ann, "anns"):
            caller.s3.put_object(Bucket=bucket, Key=bucket)
        eventually(lambda: keys_of(far, "payroll") == ["payroll", "scratch"])
        eventually(lambda: keys_of(root, "logs"))
        hook.wait(lambda: {key for _, key in hook.names()} == {"payroll", "anns"})
        says = eventually(lambda: alarm("task-doubtful"), every=0.3)
        assert "replication of scratch" in says and "notifications of anns" in says
        assert "of payroll" not in says and not alarm("task-paused")

        assert notify(ann, "anns", "hook") == "OK"
        assert notify(ann, "later", "hook") == "AccessDenied"
        s.cli(f"event target add hook --url http://127.0.0.1:{states.HOOK_PORT}/ --users ann")
        root.s3.delete_bucket_replication(Bucket="scratch")
        eventually(lambda: not alarm("task-doubtful"), timeout=120, every=0.3)


def test_a_remote_gets_its_identity_at_the_first_contact_that_agrees_with_what_was_sent(tmp_path):
    """Two other stores answer at its address first, one of them with the same key and buckets."""
    def await_words(wanted, line):
        eventually(lambda: wanted in (done := s.attempt(line)).stdout + done.stderr, timeout=300, every=0.2)

    def in_its_place(keys=None):
        return contextlib.closing(Server(env=keys, port=states.PORTS["there"]))

    with states.unpacked("remote-0.3.0", tmp_path) as s, in_its_place(states.KEYS) as empty:
        empty.client().create_bucket(Bucket="linked", ObjectLockEnabledForBucket=True)
        for bucket in "moved", "tiered":
            empty.client().create_bucket(Bucket=bucket)
        assert empty.stop() == 0
        with in_its_place():  # It refuses the key, which proves nothing.
            s.here.start()
            await_words("InvalidAccessKeyId", "link check linked")
        empty.start()
        for line in "link check linked", "move prove dr moved", "class check FAR":
            await_words("it lacks what it had", line)
        assert s.here.raw().get("moved", "k").body == b"x"

        assert empty.stop() == 0
        s.there.start()
        s.cli("link check linked")
        s.cli("move prove dr moved")
        assert md5(s.here.raw().get("tiered", "k").body) == s.expect["tiered"]
        assert s.there.stop() == 0
        empty.start()
        await_words("its bucket is new", "link check linked")


def test_a_store_that_refuses_the_key_is_not_taken_for_the_remote_of_an_empty_link(tmp_path):
    with states.unpacked("remote-0.3.0", tmp_path) as s:
        s.here.start().client().delete_object(Bucket="linked", Key="k")
        with contextlib.closing(Server(port=states.PORTS["there"])):
            eventually(lambda: "InvalidAccessKeyId" in (done := s.attempt("link check linked")).stdout + done.stderr,
                       timeout=300, every=0.2)
        s.there.start()
        s.cli("move prove dr moved")
        assert md5(s.here.raw().get("tiered", "k").body) == s.expect["tiered"]


def test_erasures_outlast_the_upgrade_and_another_restore(tmp_path):
    with states.unpacked("erasures-0.4.0", tmp_path) as s:
        far, root = root_of(s.there.start()), root_of(s.here.start())
        assert keys_of(root, "people") == ["cy", "di", "held"]
        assert s.here.stop() == 0
        s.cli("catalogue restore --data here --from backup --force")
        s.here.start()
        s.cli("catalogue resume --yes")
        for folder in tmp_path.glob("here/meta.aside-*"):
            shutil.rmtree(folder)
        assert keys_of(root, "people") == ["cy", "di", "held"]
        eventually(lambda: "interim" in s.ask("erase ls")["erasures"][1], timeout=120, every=0.2)

        s.cli("link add people dr --both")
        eventually(lambda: s.is_settled("people"), timeout=120)
        root.s3.put_object_legal_hold(Bucket="people", Key="held", VersionId=s.expect["held"],
                                      LegalHold={"Status": "OFF"})
        s.cli("erase s3://people --subject person=cy --wait")
        s.cli("erase s3://people --subject person=di --wait", s.there)
        eventually(lambda: keys_of(root, "people") == keys_of(far, "people") == [], timeout=120, every=0.2)


def test_a_link_that_a_rule_has_stopped_is_named_and_can_be_resumed(tmp_path):
    with states.unpacked("links-0.4.0", tmp_path) as s:
        far = root_of(s.there.start())
        s.here.start()
        eventually(lambda: "repeat godwit link add" in s.link("stopped")["trouble"])
        s.cli("link add stopped dr")
        s.cli("link check stopped")
        eventually(lambda: keys_of(far, "stopped") == ["later"])
        assert s.link("stopped")["failed"] == 0


def test_an_object_whose_parts_were_too_small_is_sent(tmp_path):
    with states.unpacked("links-0.4.0", tmp_path) as s:
        s.there.start()
        s.here.start()
        eventually(lambda: s.link("parts")["owed"] == 0, timeout=120)
        assert md5(s.there.raw().get("parts", "k").body) == s.expect["parts"]
        assert len(s.there.client().list_object_versions(Bucket="parts")["Versions"]) == 1


def test_replicas_are_found_again_at_stores_that_were_judged_by_their_names(tmp_path):
    """The release has sent plain replicas through the proxy, and MinIO's without it. Now all are behind one."""
    with contextlib.ExitStack() as stack:
        s = stack.enter_context(states.unpacked("links-0.4.0", tmp_path))
        for (_, disguise, _), port in zip(states.DISGUISES, states.RELAY_PORTS):
            relay = stack.enter_context(disguise(s.there.port, port))
            relay.headers = relay.headers | {"server": "nginx"}
        far = s.there.start().client()
        s.here.start()
        for name, version in s.expect["erased"].items():
            s.cli(f"erase s3://{name}/erased --version-id {version} --wait")
            s.cli(f"link check {name}")
            eventually(lambda: s.is_settled(name), timeout=120)
            listed = far.list_object_versions(Bucket=name)
            assert not s.link(name)["trouble"] and "DeleteMarkers" not in listed
            assert [row["Key"] for row in listed["Versions"]] == ["kept"]


def test_a_table_of_readings_is_up_to_date(tmp_path):
    def files():
        return {path: (path.stat().st_ino, path.read_bytes()) for path in (tmp_path / "table").iterdir()}

    with states.unpacked("readings-0.3.0", tmp_path) as s:
        before = files()
        s.here.start()
        s.cli("readings s3://sensors --output table")
        assert files() == before and len(before) == 2
