"""Goal: every admin route that changes the configuration leaves an audit entry that names the request, at every level.

Method: the routes are read from gateway/http/admin_routes.h. Each one that is no GET is either called here at the level
none, or listed with the reason why it is not. The entry must be in the log when the reply comes.
"""
import json
import re
from urllib.parse import parse_qsl

from rig import ROOT
from rig.remotes.site_group import Site, wait_until_synced
from rig.server import free_port

NO_CONFIGURATION = {
    "starts or pauses work": "AdminHeal AdminCatalogueShrink AdminRehearse AdminRebalance AdminJob AdminJobRun AdminLinkCheck "
                             "AdminClassCheck",
    "only tests": "AdminProviderTest",
    "changes another store, which has its own log": "AdminRemoteBucket",
}
# These change something only after an agent, a wait or a mishap. Each proposes an audited command.
NOT_CALLED = {
    "AdminCatalogueResume": "DELETION_RESUME", "AdminSiteTake": "SITE_ITEMS", "AdminRemoteTrust": "REMOTE_PUT_CA",
    "AdminFetch": "FETCH_ASK", "AdminFetchCancel": "FETCH_CANCEL", "AdminDeviceParcelPut": "DEVICE_GROUP_IF",
    "AdminEraseCancel": "ERASE_CANCEL", "AdminClassRemove": "CLASS_PUT", "AdminClockSetBack": "CLOCK_SET_BACK",
    "AdminDeviceApprove": "DEVICE_APPROVE",
    "AdminEventRetry": "EVENT_RETRY", "AdminEventDrop": "EVENT_DROP", "AdminDeviceUpdatePut": "DEVICE_GROUP_IF",
    "AdminDeviceHandover": "DEVICE_PUT_IF",
}
DEVICE = {"name": "dev1", "bucket": "files", "prefix": "dev1/", "seal": "cluster"}
POLICY = {"version": 1, "bucket": "files", "rules": [{"name": "month", "retention": {"maximum": "30d"}}]}
ACCESS = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}]}


def routes():
    with open(f"{ROOT}/gateway/http/admin_routes.h") as file:
        rows = re.findall(r'X\((?!GET)(\w+), "/-/([^"]+)",[\s\\]+(Admin\w+),', file.read())
    return {(method, path): operation for method, path, operation in rows}


def changes(store):
    return [e for e in map(json.loads, store.cli("audit", "ls", "--json").stdout.splitlines()) if e["kind"] == "change"]


class Caller:
    def __init__(self, store):
        self.store, self.called, self.unlogged = store, set(), []
        assert store.raw().request("POST", path="/-/audit", query=[("level", "none")]).status == 200

    def __call__(self, line, body=None):
        method, path, query = re.fullmatch(r"(\w+) ([^?]+)\??(.*)", line).groups()
        reply = self.store.raw().request(method, path=f"/-/{path}", query=parse_qsl(query, keep_blank_values=True),
                                         body=b"" if body is None else json.dumps(body).encode())
        assert reply.status == 200, (line, reply.body)
        log = self.store.raw().request("GET", path="/-/audit").body.splitlines()
        if not any(e.get("kind") == "change" and e["request"] == reply.headers["x-amz-request-id"].lower() and
                   e["user"] == self.store.credentials[0] for e in map(json.loads, log)):
            self.unlogged.append(line)
        self.called.add(routes()[method, path])
        return json.loads(reply.body)


def change_servers(call):
    call("POST tokens")
    call("DELETE tokens?id=" + json.loads(call.store.raw().request("GET", path="/-/tokens").body)["tokens"][0]["id"])
    call("POST drives?action=label&drive=0&label=hdd")
    call("POST drives?action=label&drive=0&label=")
    call("POST drives?action=resume&drive=0")
    call("POST servers?action=resume&server=1")
    call("POST audit?keep_ms=0")
    for action in "create=&name=one", "rotate=&name=one", "disable=&name=one", "confirm-root=":
        call(f"POST master-keys?{action}")


def change_users(call):
    call("POST users", {"name": "ada"})
    call("DELETE keys?access_key=" + call("POST keys", {"name": "ada"})["access_key"])
    call("POST groups?name=staff", ACCESS)
    call("POST groups/members?name=staff&user=ada")
    call("DELETE groups/members?name=staff&user=ada")
    call("DELETE groups?name=staff")
    call("DELETE users?name=ada")
    call("POST apply?user=app", {"keys": [{"access_key": "APP", "secret_key": "0123456789"}]})
    call("POST providers", {"name": "corp", "url": f"http://127.0.0.1:{free_port()}", "clients": ["a"]})
    call("POST providers/rules", {"provider": "corp", "match": "a=b", "policies": ["readonly"]})
    call("DELETE providers?provider=corp")


def change_buckets(call):
    call("POST buckets?bucket=files&compression=zstd")
    call("POST limits?bucket=files&bytes=9999999")
    call("POST policy", POLICY)
    call("DELETE policy?bucket=files")
    call("POST erasures?bucket=files&key=a")
    call("POST classes?name=COLD&ec=4%2B2")
    call("POST classes/empty?name=COLD")
    call("POST events", {"name": "jobs", "url": f"http://127.0.0.1:{free_port()}/"})
    call("DELETE events?name=jobs")


def change_devices(call):
    call("POST devices", DEVICE)
    call("POST devices/groups", {**DEVICE, "name": "cams"})
    call("POST devices/groups/code?name=cams&limit=5")
    call("POST devices/policy?name=dev1", {})
    call("POST devices/move?name=dev1&group=cams")
    call("POST devices/revoke?name=dev1")
    call("DELETE devices?name=dev1")
    call("DELETE devices/groups?name=cams")


def change_remotes(call, far):
    way = {"url": far.endpoint, "region": "us-east-1", "access_key": far.credentials[0], "secret": far.credentials[1]}
    call("POST remotes", {"name": "far", **way})
    call("POST remotes/accept?name=far")
    call("POST catalogue/follow?remote=far&path=kept/catalogue")
    call("DELETE catalogue/follow")
    call.store.client().create_bucket(Bucket="moved")
    call("POST moves?action=start&remote=far&bucket=moved")
    call("POST remotes", {"name": "spare", **way})
    call("DELETE remotes?name=spare")


def change_sites(call, far):
    call("POST site", {"url": far.endpoint, "region": "us-east-1", "access_key": far.credentials[0],
                       "secret": far.credentials[1], "own_url": call.store.endpoint})
    wait_until_synced(Site(call.store), Site(far))
    call("POST site/rotate")
    call("DELETE site?force=true")


def test_every_route_that_changes_the_configuration_is_logged(make_server, tmp_path):
    store = make_server("--cluster", f"127.0.0.1:{free_port()}", "--tls", "auto", data=f"{tmp_path}/data",
                        tls_ca=f"{tmp_path}/data/identity/ca.crt")
    far = make_server()
    call, site = Caller(store), Caller(make_server())
    store.client().create_bucket(Bucket="files")
    store.client().put_object(Bucket="files", Key="a", Body=b"")
    change_sites(site, far)
    for bucket in "kept", "moved":
        far.client().create_bucket(Bucket=bucket)
    for change in change_servers, change_users, change_buckets, change_devices:
        change(call)
    change_remotes(call, far)
    assert not call.unlogged + site.unlogged, ", ".join(call.unlogged + site.unlogged)
    assert "SITE_INVITE" in [e["operation"] for e in changes(far)]
    excused = {*" ".join(NO_CONFIGURATION.values()).split(), *NOT_CALLED, "AdminSiteInvite"}
    assert set(routes().values()) - call.called - site.called == excused, "call a new route here, or give a reason"
    with open(f"{ROOT}/meta/command/command_table.h") as file:
        assert set(NOT_CALLED.values()) <= set(re.findall(r"X\((\w+), .* AUDITED,", file.read()))
    store.cli("audit", "verify", "--ca", store.tls_ca)


def test_a_single_server_logs_the_changes_of_its_drives(make_server, tmp_path):
    s = make_server(*(word for i in range(8) for word in ("--drive", str(tmp_path / f"drive{i}"))))
    for line in "label hdd 0 1", "unlabel 0 1", "drain 2", "resume 2":
        s.cli("drive", *line.split())
    for refused in "label hdd 99", "drain 99", "rm 2":
        assert s.cli("drive", *refused.split(), check=False).returncode != 0
    assert [(e["operation"], e["detail"]) for e in changes(s) if e["operation"].startswith("DRIVE")] == [
        ("DRIVE_LABEL", "drive=0,1 label=hdd"), ("DRIVE_LABEL", "drive=0,1 removed"),
        ("DRIVE_STATE", "drive=2 state=draining"), ("DRIVE_STATE", "drive=2 state=up")]
