"""The tests of a release's archive (released.py). The file of a release has the archive's
CLOCK, and a class for each class here whose data that release stored:

    class TestStores(stored.Stores):
        release = V0_2

CI runs each class for the first release that has it, and for the last. The others are marked slow.
"""
import base64
import hmac
import json
import re
import shutil
import time

import pytest

from rig.events.receiver import Receiver
from rig.jobs import run_job
from rig.releases import released
from rig.releases.released import MEMBERS
from rig.storage.traces import catalogue_files_with, ledger_rows, stored_secrets
from rig.util import eventually, md5, run


def as_recorded(now, then):
    """Returns @now without the members that the release did not have."""
    if isinstance(now, dict) and isinstance(then, dict):
        return {name: as_recorded(now[name], then[name]) for name in now if name in then}
    if isinstance(now, list) and isinstance(then, list) and len(now) == len(then):
        return [as_recorded(*pair) for pair in zip(now, then)]
    return now


def check_contents(now, then):
    assert sorted(now) == sorted(then)
    for path, facts in then.items():
        assert as_recorded(now[path], facts) == facts, path


def check_buckets(estate, expect, *buckets):
    """These buckets of `one` are as the release left them."""
    check_contents(estate.contents("one", *buckets), {
        path: facts for path, facts in expect["contents"]["one"].items()
        if path.replace("?", "/").partition("/")[0] in buckets})


def claims(receipt):
    return json.loads(base64.urlsafe_b64decode(receipt.split(".")[1] + "=="))


def recorded(estate):
    """Returns what the release said of its stores."""
    expect = json.loads((estate.folder / "expect.json").read_text())
    assert 0 < time.time() - expect["made"] < 86400, "CLOCK must be shortly after the archive's time"
    return expect


class Stores:
    """What every release since 0.2.0 has stored. The present programs start over one copy.
    The first tests only read, and the later ones build on them."""

    @pytest.fixture(scope="class")
    def estate(self, tmp_path_factory):
        with released.unpacked(self.release, tmp_path_factory.mktemp("release")) as e:
            for name, server in e.servers.items():  # even a reader may change a database's files
                shutil.copytree(f"{server.data}/meta", e.folder / "before" / name / "meta")
            e.start(*e.servers)
            yield e

    @pytest.fixture(scope="class")
    def expect(self, estate):
        return recorded(estate)

    @pytest.mark.parametrize("name", ["one", "twin", *MEMBERS])
    def test_every_bucket_and_version_is_there(self, estate, expect, name):
        check_contents(estate.contents(name), expect["contents"]["c2" if name in MEMBERS else name])

    def test_users_keys_classes_devices_and_usage_are_listed_as_before(self, estate, expect):
        for name, listings in expect["listings"].items():
            for line, then in listings.items():
                assert as_recorded(estate.listing(name, line), then) == then, f"{name}: {line}"

    def test_the_audit_logs_and_a_receipt_are_proved(self, estate, expect):
        for name, lines in expect["audit"].items():
            then = [json.loads(line) for line in lines]
            now = [json.loads(line) for line in estate.cli(name, "audit ls --json").splitlines()]
            assert as_recorded(now[:len(then)], then) == then
            estate.cli(name, "audit verify")
        estate.cli("one", f"receipt verify receipt --key {expect['receipt_key']}")

    @pytest.mark.parametrize("name", ["one", "twin", *MEMBERS])
    def test_no_file_of_the_catalogue_keeps_a_plain_secret(self, estate, expect, name):
        before = estate.folder / "before" / name
        secrets = [secret for _, secret in expect["keys"].values()]
        if estate.release.format < 9:
            secrets = stored_secrets(before).values()
            assert catalogue_files_with(before, secrets)
        eventually(lambda: estate.ask(name, "kms root")["secrets"]["clean"], timeout=120)
        assert catalogue_files_with(estate[name].data, secrets) == set()

    def test_the_members_have_the_same_rows_after_their_upgrade(self, estate):
        run_job(estate["c1"], "scrubber")
        for name in MEMBERS:
            eventually(lambda: estate[name].metrics()["godwit_catalogue_comparisons_total"] >= 2)
            assert "catalogue-copies-differ" not in estate[name].log(100000)

    def test_each_key_has_its_rights(self, estate, expect):
        def codes(who, bucket, key):
            raw = estate.raw("one", expect["keys"][who])
            return raw.get(bucket, key).code, raw.put(bucket, "by-" + who).code

        denied = "AccessDenied"
        assert codes("lab", "lab", "result") == (None, None)
        assert codes("lab", "plain", "1") == (denied, denied)
        assert codes("ada", "lab", "result") == codes("narrow", "lab", "result") == (None, denied)
        assert codes("grace", "plain", "1") == (denied, None)
        assert codes("person", "plain", "1") == codes("spare", "plain", "1") == (None, denied)
        assert codes("expired", "lab", "result") == ("InvalidAccessKeyId",) * 2
        for name in "c3", "twin":
            assert estate.raw(name, expect["keys"]["shop"]).request("GET").status == 200

    def test_limits_and_retention_hold(self, estate, expect):
        lab, root = estate.raw("one", expect["keys"]["lab"]), estate.raw("one")
        assert lab.put("lab", "more", bytes(401)).code == "QuotaExceeded"
        assert lab.put("lab", "more", bytes(400)).status == 200
        assert estate.raw("c3").put("spread", "more", bytes(700_000)).code == "QuotaExceeded"
        version = root.head("records", "ledger").headers["x-amz-version-id"]
        reply = root.request("DELETE", "records", "ledger", {"versionId": version})
        assert reply.code == "AccessDenied"

    def test_the_website_is_served(self, estate):
        raw = estate.raw("one")
        page = raw.request("GET", path="/", host="pages.pages.test", sign=False)
        assert (page.status, page.body) == (200, raw.get("pages", "index.html").body)

    def test_the_open_upload_is_completed(self, estate, expect):
        s3, upload = estate["one"].client(), expect["upload"]
        s3.complete_multipart_upload(
            Bucket="plain", Key="unfinished", UploadId=upload["id"],
            MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": upload["etag"]}]})
        assert md5(estate.raw("one").get("plain", "unfinished").body) == upload["md5"]

    def test_classes_keep_their_drives_and_their_remote(self, estate):
        assert estate.drives_of("tiers/labelled") == {6, 7, 8, 9}
        assert estate.ask("one", "explain s3://tiers/remote")["away"][0]["bucket"] == "vault"
        assert estate.raw("one").put("tiers", "new", bytes(200_000)).status == 200
        assert estate.drives_of("tiers/new") == set(range(6))

    def test_the_backlog_of_the_link_is_sent(self, estate):
        def versions(name):
            """A replica has the id of its original."""
            return {path: [facts.get(what) for what in ("md5", "tags", "IsLatest")]
                    for path, facts in estate.contents(name, "linked").items() if "?" not in path}
        assert len(versions("one")) == 4
        eventually(lambda: versions("far") == versions("one"), timeout=120)

    def test_the_move_still_follows_its_old_store(self, estate):
        assert estate.raw("far").put("moved", "late", b"late").status == 200
        estate.cli("one", "move start far moved")
        eventually(lambda: estate.raw("one").get("moved", "late").body == b"late", timeout=120)

    def test_the_sites_still_exchange_objects(self, estate):
        for source, target in ("twin", "c1"), ("c2", "twin"):
            assert estate.raw(source).put("spread", "new-at-" + source, b"new").status == 200
            eventually(lambda: estate.raw(target).get("spread", "new-at-" + source).body == b"new",
                       timeout=120)
        eventually(lambda: estate.attempt("c2", "status").returncode == 0, timeout=120,
                   what="a status without anything to do")

    def test_waiting_events_arrive_in_order(self, estate, expect):
        def keys():
            return list(dict.fromkeys(record["s3"]["object"]["key"] for *_, body in hook.messages
                                      for record in json.loads(body).get("Records", ())))
        hook = Receiver(released.HOOK_PORT)
        try:
            estate["one"].restart()  # so that it tries again at once
            hook.wait(lambda: len(keys()) >= len(expect["events"]))
        finally:
            hook.stop()
        assert keys() == expect["events"]
        waiting = {t["name"]: t["waiting"] for t in estate.ask("one", "event ls")["targets"]}
        assert waiting["bus"] == expect["waiting"]["bus"] > 0

    def test_the_device_delivers_its_spool_exactly_once(self, estate, expect):
        def opened(key):
            return estate.cli("one", f"cat --identity owner.key s3://sensors/{key}")

        estate.device("verify")
        estate.start_agent()
        estate.device("flush")
        estate.stop_agent()
        for name, text in expect["device"].items():
            assert opened(f"field/probe/{name}") == text
        gathered = [key for key in estate.raw("one").list_keys("sensors") if "/heat/" in key]
        assert sorted(json.loads(line)["value"]["n"] for key in gathered
                      for line in opened(key).splitlines()) == expect["readings"]
        estate.device(f"enroll --gateway {estate['one'].endpoint} --code {expect['code']} "
                      "--name second", data="second")

    def test_a_shared_chunk_is_rewritten_when_it_is_mostly_empty(self, estate):
        def chunk(key):
            return estate.ask("one", f"explain s3://small/{key}")["chunks"][0]

        raw = estate.raw("one")
        body, before = raw.get("small", "0").body, chunk("0")
        assert "slice_bytes" in before
        for key in range(2, 8):
            assert raw.delete("small", str(key)).status == 204
        eventually(lambda: chunk("0")["id"] != before["id"], timeout=120)
        assert raw.get("small", "0").body == body

    @pytest.mark.parametrize("name", ["twin", "c1"])
    def test_erasures_enter_the_ledger_without_a_step_by_the_operator(self, estate, name):
        raw = estate.raw(name)
        assert raw.request("PUT", "forgotten").status == raw.put("forgotten", "ann").status == 200
        estate.cli(name, "erase s3://forgotten/ann")
        eventually(lambda: ledger_rows(estate[name].data), timeout=120)

    def test_the_stores_are_sound_afterwards(self, estate):
        for name in "one", "twin", "far":
            assert estate[name].stop() == 0
            estate[name].verify()

    def test_the_backup_of_the_catalogue_is_restored(self, estate, expect):
        """It names the shared chunk that was rewritten since."""
        estate["one"].stop()
        dry_run = estate.cli("one", "catalogue restore --data one --from backup --dry-run")
        assert all("or only encrypted anew" in line for line in dry_run.splitlines() if "SPAREKEY0001" in line), dry_run
        shutil.rmtree(estate.folder / "one/meta")
        estate.cli("one", "catalogue restore --data one --from backup")
        estate.start("far", "one")
        eventually(lambda: json.loads(estate.attempt("one", "status --json").stdout)
                   ["catalogue"]["checksums"])
        check_buckets(estate, expect, "small", "tiers", "packed", "linked")
        # The mirror from before the restore stays until then.
        eventually(lambda: estate.attempt("one", "catalogue resume --yes").returncode == 0, timeout=120)
        eventually(lambda: estate.ask("one", "kms root")["secrets"]["clean"], timeout=120)
        assert catalogue_files_with(estate["one"].data, ["secret-of-spare"]) == set()


def remove_all_but_the_drives(folder):
    for path in folder.iterdir():
        if path.name != "drives":
            run("rm", "-r", str(path))


class NewCopies:
    """Each test has a new copy of the archive, so that it meets the files as the release
    wrote them."""

    @pytest.fixture
    def estate(self, tmp_path):
        with released.unpacked(self.release, tmp_path) as e:
            yield e
        shutil.rmtree(tmp_path)

    @pytest.fixture
    def expect(self, estate):
        return recorded(estate)


class OneCopy:
    """The tests share a copy of the archive, because each has data of its own."""

    @pytest.fixture(scope="class")
    def estate(self, tmp_path_factory):
        with released.unpacked(self.release, tmp_path_factory.mktemp("release")) as e:
            yield e

    @pytest.fixture(scope="class")
    def expect(self, estate):
        return recorded(estate)


class Format9(NewCopies):
    """What releases store since program format 9."""

    def test_a_lost_data_folder_comes_back_from_the_drives(self, estate, expect):
        """Two drives have lost their fragments and their shares of the root key, too."""
        data = estate.folder / "one"
        files = {name: (data / name).read_bytes()
                 for name in ("master.key", "credentials", "identity/ca.crt")}
        remove_all_but_the_drives(data)
        for base in sorted(data.glob("drives/*/catalogue/base-*"))[:2]:
            shutil.rmtree(base.parent)
        assert len(list(data.glob("drives/*/catalogue/base-*"))) == 4
        estate.start("far", "one")
        assert {name: (data / name).read_bytes() for name in files} == files
        check_contents(estate.contents("one"), expect["contents"]["one"])
        assert estate.raw("one", expect["keys"]["ada"]).get("lab", "result").status == 200

    def test_the_followed_copy_is_restored(self, estate, expect):
        data = estate.folder / "one"
        for folder in data / "meta", *data.glob("drives/*/catalogue"):
            shutil.rmtree(folder)
        estate.start("far")
        estate.cli("far", "catalogue restore --data one --from s3://copies/one")
        estate.start("one")
        assert estate.raw("one").head("packed", "after-the-base").status == 200
        check_buckets(estate, expect, "packed", "plain", "small", "tiers")

    def test_a_changed_byte_fails_the_checksum_of_its_page(self, estate, expect):
        """The database stays well-formed. The mirror then replaces it."""
        estate["one"].verify()
        path = estate.folder / "one/meta/catalogue.db"
        sound = path.read_bytes()
        assert b"image/x-test" in sound
        path.write_bytes(sound.replace(b"image/x-test", b"image/x-best"))
        done = estate["one"].verify(check=False)
        assert done.returncode != 0 and b"checksum" in done.stdout, done.stdout
        estate.cli("one", "catalogue restore --data one --from-drives --force")
        estate.start("one")
        check_buckets(estate, expect, "plain")

    def test_the_drives_notice_a_catalogue_that_was_rolled_back(self, estate):
        meta = estate.folder / "far/meta"
        shutil.rmtree(meta)
        (estate.folder / "earlier").rename(meta)
        estate.start("far")
        raw = estate.raw("far")
        assert raw.get("moved", "twice").status == 200
        reply = raw.put("moved", "new", b"new")
        assert reply.status == 503 and b"older" in reply.body, reply

    def test_a_remote_is_trusted_by_its_own_ca(self, estate):
        estate.start("one", "far")
        assert estate.raw("far").put("returned", "new", b"new").status == 200
        eventually(lambda: estate.raw("one").get("returned", "new").body == b"new", timeout=120)

    def test_events_follow_their_authors_and_are_signed_with_the_stored_secret(self, estate, expect):
        def arrived(*keys):
            hook.wait(lambda: keys[-1] in (key for _, key in hook.names()), timeout=120)
            assert tuple(dict.fromkeys(key for _, key in hook.names())) == keys

        hook = Receiver(released.TEAM_PORT)
        try:
            estate.start("one")
            arrived("waiting")
            assert estate.raw("one").put("of-bob", "also-held", b"").status == 200
            eventually(lambda: estate.target("team")["held"] == 2, timeout=120)
            estate.cli("one", "event retry team all")
            arrived("waiting", "refused")
            estate.allow_team("/ann,/bob")
            arrived("waiting", "refused", "held", "also-held")
        finally:
            hook.stop()
        for *_, headers, body in hook.messages:
            seconds, mac = re.fullmatch(r"t=(\d+),v1=(\w+)", headers["x-godwit-signature"]).groups()
            assert mac == hmac.new(expect["team_secret"].encode(), f"{seconds}.".encode() + body,
                                   "sha256").hexdigest()

    def test_a_device_keeps_its_parcel_and_its_refused_object(self, estate, expect):
        """It seals a new object before it can ask the server for the parcel's recipient."""
        def opened(name, identity):
            return estate.attempt(
                "one", f"cat --identity {identity}.key s3://pictures/cams/camera/{name}").stdout

        estate.start_camera()
        assert estate.to_agent("PUT", "/pictures/cams/camera/new", b"new").status == 200
        assert estate.received() == expect["parcels"][0]
        estate.stop_agent()
        estate.start("one")
        estate["one"].client().delete_bucket_policy(Bucket="pictures")
        estate.start_camera()
        estate.device("flush", "camera")
        for name in "refused", "taken", "new":
            assert (opened(name, "renewed"), opened(name, "retired")) == (name, "")
        eventually(lambda: estate.received() == expect["parcels"][1], timeout=120)


class Format10(NewCopies):
    """What releases store since program format 10."""

    def test_a_store_knows_its_own_folder_from_a_copy(self, estate):
        copy = estate.folder / "copy"
        run("cp", "-a", estate["far"].data, str(copy))
        estate.start("far")
        assert estate.status("far")["standing"] == "live"
        assert estate["far"].stop() == 0
        estate["far"].data = str(copy)
        estate.start("far")
        assert estate.status("far")["standing"] == "copied"

    def test_a_remote_bucket_that_was_made_again_is_noticed(self, estate):
        """Nothing was ever sent there, so only the stored identity can tell."""
        estate.start("one")
        for line in "rb returned", "mb returned", "bucket set returned --versioning on":
            estate.cli("one", line)
        estate.start("far")
        done = estate.attempt("far", "link check returned")
        assert done.returncode == 1 and "remote accept" in done.stdout + done.stderr, done

    def test_an_open_upload_is_judged_by_what_it_declared(self, estate, expect):
        def deny(kind):
            root.put_bucket_policy(Bucket="declared", Policy=json.dumps({
                "Version": "2012-10-17", "Statement": [
                    {"Effect": "Deny", "Principal": "*", "Action": "s3:PutObject",
                     "Resource": "arn:aws:s3:::declared/*",
                     "Condition": {"StringEquals": {"s3:RequestObjectTag/kind": kind}}}]}))

        estate.start("one")
        root, ann = estate["one"].client(), estate["one"].client(*expect["keys"]["ann"])
        deny("secret")
        with pytest.raises(ann.exceptions.ClientError, match="AccessDenied"):
            ann.complete_multipart_upload(**expect["declared"])
        deny("other")
        ann.complete_multipart_upload(**expect["declared"])
        reply = estate.raw("one").get("declared", "tagged")
        assert reply.body == b"part" and not any("declared" in name for name in reply.headers)

    def test_a_drill_remembers_its_restore_and_its_rehearsal(self, estate):
        rehearsed_ms = int((estate.folder / "drill/rehearsed").read_text())
        estate.start("drill")
        status = estate.status("drill")
        assert (status["standing"], status["rehearsal"]["succeeded_ms"]) == ("drill", rehearsed_ms)
        done = estate.attempt("drill", "readings s3://sensors")
        assert done.returncode == 1 and "restore" in done.stderr, done

    def test_a_confirmed_root_key_is_not_asked_for_again(self, estate):
        estate["drill"].flags += ["--catalogue-mirror", "off"]  # so that no drive has the key
        estate.start("drill")
        assert "kms root confirm" not in str(estate.status("drill"))
        (estate.folder / "drill/key-confirmed").unlink()
        estate["drill"].restart()
        eventually(lambda: "kms root confirm" in str(estate.status("drill")))

    def test_two_of_three_drives_bring_back_the_root_key(self, estate, expect):
        data = estate.folder / "drill"
        key = (data / "master.key").read_bytes()
        remove_all_but_the_drives(data)
        shutil.rmtree(data / "drives/0/catalogue")
        estate.start("drill")
        assert (data / "master.key").read_bytes() == key
        check_contents(estate.contents("drill"), expect["drill"])


class Format11(NewCopies):
    """What releases store since program format 11."""

    def test_the_end_of_a_rule_frees_its_replicas_and_the_erasure_that_waits(self, estate, expect):
        estate.start("far", "one")
        now, then = claims(estate.cli("one", "receipt get 3")), claims(expect["interim"])
        for member in "interim_of", "done", "erased", "locked":
            assert as_recorded(now[member], then[member]) == then[member], member
        assert estate.is_held("far", "ruled/held")
        estate.cli("one", "policy rm ruled")
        eventually(lambda: not estate.is_held("far", "ruled/held"), timeout=120)
        run_job(estate["one"], "eraser")
        eventually(lambda: b"person/" not in estate.raw("one").request("GET", "ruled", query={"versions": ""}).body,
                   timeout=120)

    def test_the_ledgers_and_the_terms_of_a_device_stay(self, estate, expect):
        def ledgers():
            return set(ledger_rows(estate["one"].data)), set(ledger_rows(estate["twin"].data, "revocation"))

        before = ledgers()
        estate.start("one", "twin")
        assert all(then and then <= now for then, now in zip(before, ledgers()))
        assert estate.raw("twin", expect["revoked"]).request("GET").code == "InvalidAccessKeyId"
        settings, then = (shown["devices"][0]["settings"]
                          for shown in (estate.ask("one", "edge show meter"), expect["meter"]))
        assert as_recorded(settings, then) == then
        assert settings["write_only"] and settings["policy"]["overrides"]


class Format12(OneCopy):
    """What releases store since program format 12. Each test starts what it needs."""

    def test_the_car_keeps_its_ring_and_its_trigger_while_it_is_offline(self, estate, expect):
        estate.device("verify", "car")
        estate.start_car()
        assert as_recorded(json.loads(estate.device("status --json", "car")), expect["car"]) == expect["car"]
        estate.stop_agent()

    def test_a_new_link_is_done_only_after_its_check(self, estate):
        estate.start("one")
        assert estate.link("unchecked")["existing"] == "walking"
        assert estate["one"].stop() == 0  # so that it tries again at once
        estate.start("far")
        estate.start("one")
        eventually(lambda: estate.link("unchecked")["existing"] == "done", timeout=120)
        assert estate.link("unchecked")["check"]["compared"] == 1

    def test_requests_and_erasures_reach_the_kept_recordings(self, estate, expect):
        def states():
            return {name: estate.ask("one", f"edge fetch --id {number}")["state"]
                    for name, number in expect["fetches"].items()}

        def named(*folders):
            return sorted(name for name in expect["clips"] if name.partition("/")[0] in folders)

        estate.start("far", "one")
        holdings = estate.listing("one", "edge show car")["kept"]["rules"]
        assert as_recorded(holdings, expect["holdings"]) == expect["holdings"]
        assert states() == {"sent": "done", "asked": "waiting", "group": "waiting", "cancelled": "cancelled"}
        assert "kept" in claims(estate.cli("one", "receipt get 5"))["left"]
        estate.start_car()
        estate.device("flush", "car")
        eventually(lambda: set(states().values()) == {"done", "cancelled"}, timeout=120)
        eventually(lambda: estate.clips() == named("sent", "asked", "group", "crash"), timeout=120)
        eventually(lambda: "braking" in estate.cli("one", "edge fetches car"), timeout=120)
        eventually(lambda: "kept" not in claims(estate.cli("one", "receipt get 5")).get("left", {}), timeout=120)
        assert "done" in estate.attempt("one", f"edge fetch car --since {expect['since']} --wait").stdout  # with gaps
        assert estate.clips() == named("sent", "asked", "group", "crash", "kept", "cancelled")
        estate.cli("one", "cp -r --identity owner.key s3://cars/cars/car/ opened/")
        for name in estate.clips():
            assert md5((estate.folder / "opened" / name).read_bytes()) == expect["clips"][name], name
        estate.record("new", b"new")
        estate.device("flush", "car")
        assert "new" not in estate.clips(), "the rule still keeps"
        estate.stop_agent()

    def test_slices_of_one_remote_object_are_read(self, estate, expect):
        estate.start("far", "one")
        raw = estate.raw("one")
        for number, digest in enumerate(expect["slices"]["parts"], 1):
            assert md5(raw.request("GET", "tiers", "joined", {"partNumber": str(number)}).body) == digest
        across = raw.request("GET", "tiers", "joined", headers={"Range": "bytes=49990-50009"})
        assert md5(across.body) == expect["slices"]["across"]
        estate.cli("one", "class check VAULT")

    def test_the_source_ends_its_own_holds_but_not_a_clients(self, estate):
        estate.start("far", "one")
        for path in "locked/both", "locked/source":
            assert estate.is_held("far", path)
            estate.set_hold("one", path, "OFF")
        eventually(lambda: not estate.is_held("far", "locked/source") and estate.link("locked")["owed"] == 0,
                   timeout=120)
        assert estate.is_held("far", "locked/both")

    def test_a_person_stays_signed_out(self, estate, expect):
        def code(who):
            *keys, token = expect["sessions"][who]
            return estate.raw("one", keys).request("GET", "plain", "1", headers={"x-amz-security-token": token}).code

        estate.start("one")
        assert (code("stays"), code("left")) == (None, "InvalidAccessKeyId")

    def test_drives_remember_their_damage_and_their_drain(self, estate, expect):
        estate.start("worn")
        drives, then = estate.status("worn")["drives"], expect["worn"]
        assert drives[then["damaged"]]["corrupt"] >= then["corrupt"] > 0
        assert drives[then["drained"]]["state"] == then["state"] == "draining"
        check_contents(estate.contents("worn"), then["contents"])

    def test_the_sites_go_on_sharing_their_rules(self, estate):
        estate.start("twin", *MEMBERS)
        assert estate.is_held("twin", "shared/held") and estate.is_held("c1", "shared/held")
        estate.cli("twin", "policy rm shared")
        eventually(lambda: "court" not in estate.attempt("c1", "policy show shared").stdout
                   and not estate.is_held("c1", "shared/held"), timeout=120)


class Format13(OneCopy):
    """What releases store since program format 13, and what the agent of that release added."""

    def test_versions_that_are_older_than_their_rules_keep_only_their_own_locks(self, estate, expect):
        estate.start("plant")
        check_contents(estate.contents("plant", "files"), expect["files"])
        assert estate.is_held("plant", "files/ruled")
        reply = estate.raw("plant").put("files", "aimless", b"x")
        assert reply.status >= 400 and b"purpose" in reply.body, reply
        estate.cli("plant", "policy rm files")
        assert (estate.is_held("plant", "files/ruled"), estate.is_held("plant", "files/own")) == (False, True)

    def test_the_gap_of_an_undone_restore_stays_known(self, estate, expect):
        estate.start("plant")
        done = estate.attempt("plant", "readings s3://works/logger/heat/")
        assert done.returncode == 1 and "restore" in done.stderr, done
        estate.cli("plant", f"readings s3://works/logger/heat/ --until {released.utc(expect['made'] - 86400)}")

    def test_sources_go_on_where_they_stopped(self, estate):
        def lines():
            return sorted(json.loads(line)["line"] for key in estate.logged("log/")
                          for line in estate.raw("plant").get("works", "logger/" + key).body.splitlines())

        with open(estate.folder / "log.txt", "a") as log:
            log.write("line 3\n")
        (estate.folder / "third").write_text("third")
        (estate.folder / "third").rename(estate.folder / "shelf/third")
        estate.start("plant")
        estate.start_logger()
        eventually(lambda: estate.device("flush", "logger") is not None and estate.logged("third")
                   and "line 3" in lines(), timeout=120)
        assert estate.accounts() == {"watch": (3, 3), "tail": (4, 4)}
        estate.stop_agent()
        assert lines() == [f"line {number}" for number in range(4)]
        for name in "first", "second", "third":
            assert estate.logged(name) == [name] and (estate.folder / "shelf" / name).read_text() == name

    def test_a_clip_is_found_by_its_declared_time_and_comes_with_its_init(self, estate, expect):
        since, until = (released.utc(expect["clips_begin"] + seconds) for seconds in (50, 150))
        estate.start("plant")
        estate.start_logger()
        assert "done" in estate.attempt("plant", f"edge fetch logger --since {since} --until {until} --wait").stdout
        estate.stop_agent()
        assert estate.logged("clips/") == ["clips/1.m4s", "clips/init.mp4"]


class Format14(OneCopy):
    """What releases store since program format 14. Only `heir` and `plant` run."""

    def test_the_notes_of_walks_stay_and_those_of_folders_go(self, estate):
        def walks():
            return {row[:2] for row in ledger_rows(estate["heir"].data, "walk")}

        before = walks()
        estate.start("heir")
        run_job(estate["heir"], "janitor", "eraser")
        assert before and before <= walks()
        eventually(lambda: not ledger_rows(estate["heir"].data, "left_folder"))

    def test_the_last_proof_of_redundancy_counts(self, estate, expect):
        estate.start("heir")
        eventually(lambda: estate.status("heir")["proof"]["proved_ms"] == expect["proved_ms"])
        assert not estate.status("heir")["proof"]["global_parity_unchecked"]

    def test_a_migration_is_known_to_be_complete_without_its_old_store(self, estate, expect):
        estate.start("heir")
        estate.cli("heir", "move all worn --check")
        estate.cli("heir", "move verify worn.proof")
        then, = (facts for path, facts in expect["worn"]["contents"].items() if path.startswith("worn/k "))
        assert md5(estate.raw("heir").get("worn", "k").body) == then["md5"]

    def test_an_erasure_knows_that_it_has_erased_the_copy_too(self, estate):
        estate.start("heir")
        assert estate.ask("heir", "erase show 1")["erasures"][0]["shared_then_erased"] == 1

    def test_an_upload_with_a_hidden_part_is_completed(self, estate, expect):
        estate.start("heir")
        s3, upload, sealed = estate["heir"].client(), expect["hidden_part"], (estate.folder / "text.sealed").read_bytes()
        first = s3.upload_part(**upload["where"], PartNumber=1, Body=sealed[:upload["begins"]])["ETag"]
        s3.complete_multipart_upload(**upload["where"], MultipartUpload={"Parts": [
            {"PartNumber": 1, "ETag": first}, {"PartNumber": 2, "ETag": upload["etag"]}]})
        assert estate.raw("heir").get("sealed", "k").body == sealed

    def test_a_version_without_a_replica_stays_failed(self, estate, expect):
        estate.start("heir")
        assert estate["heir"].client().head_object(**expect["lacking"])["ReplicationStatus"] == "FAILED"

    def test_the_audit_log_goes_on_hiding_a_prefix(self, estate, expect):
        estate.start("plant")
        assert estate.ask("plant", f"edge fetch --id {expect['hidden_fetch']}")["prefix"] == "clips/anna"
        log = estate.cli("plant", "audit ls --json")
        assert " with_prefix" in log and "anna" not in log
        estate.cli("plant", "audit verify")
