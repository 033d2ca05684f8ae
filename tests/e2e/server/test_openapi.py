"""Goal: docs/openapi.yaml has every path of the server below /-/, and no other, and
what the server answers is what it says, and what the document of the last release says.

Method: the paths are read from gateway/http/admin_routes.h; a store with a little of
everything is asked, and each answer is held against its schema.
"""
import json
import os
import re
from urllib.parse import parse_qsl

import jsonschema
import pytest
import yaml

import reference_openapi
from rig import ROOT
from rig.releases import changelog, interface
from rig.server import Server, free_port


class Strict(yaml.SafeLoader):
    """Of a name that stands twice YAML takes the last, and says nothing."""

    def construct_mapping(self, node, deep=False):
        names = [key.value for key, _ in node.value]
        assert len(names) == len(set(names)), f"twice among {names}"
        return super().construct_mapping(node, deep)


@pytest.fixture(scope="module")
def document():
    with open(os.path.join(ROOT, "docs/openapi.yaml")) as file:
        return yaml.load(file, Strict)


@pytest.fixture(scope="module")
def released():
    """The last release's document. It no longer requires the members that the changelog names."""
    def relaxed(node):
        if isinstance(node, dict):
            return {key: [name for name in value if name not in announced]
                    if key == "required" and isinstance(value, list) else relaxed(value)
                    for key, value in node.items()}
        return list(map(relaxed, node)) if isinstance(node, list) else node

    announced = changelog.announced()
    return relaxed(yaml.load(interface.OPENAPI.read_text(), Strict))


@pytest.fixture(scope="module")
def store():
    s = Server(flags=("--cluster", f"127.0.0.1:{free_port()}"))
    s3 = s.client()
    for bucket in "sensors", "gone":
        s3.create_bucket(Bucket=bucket)
    s3.put_object(Bucket="sensors", Key="a", Body=bytes(100000))
    s3.put_object(Bucket="gone", Key="a", Body=b"")
    yield s
    s.close()


def test_every_path_is_told(document):
    with open(os.path.join(ROOT, "gateway/http/admin_routes.h")) as file:
        source = file.read()
    served = set(re.findall(r'X\(([A-Z]+), "([^"]+)"', source))
    told = {(method.upper(), path) for path, item in document["paths"].items()
            for method in item}
    assert told == served


def test_the_inputs_are_those_of_the_rows():
    with open(os.path.join(ROOT, reference_openapi.PAGE)) as file:
        assert reference_openapi.page() == file.read(), "run tests/reference.py"


def test_the_terms_of_a_row_name_its_inputs():
    for row in reference_openapi.rows().values():
        fields = row["params"] + row["members"]
        known = {field["name"] for field in fields}
        known |= {f"{field['name']}={word}" for field in fields for word in field["words"].split()}
        for field in fields:
            terms = f"{field['with']} {field['without']} {field.get('allows', '')}".replace("!", "").split()
            assert set(terms) <= known, (row["operation"], field["name"])


def test_handlers_read_their_parameters_through_the_rows():
    """Only then does a CHECK find a parameter that is not declared. /-/health has no row."""
    assert [path.name for path in ROOT.glob("gateway/admin/*/*.c") if "request_param" in path.read_text()] == ["admin_health.c"]


def test_nothing_is_told_twice():
    """The last of two would count, and the first be read by people."""
    with open(os.path.join(ROOT, "docs/openapi.yaml")) as file:
        paths, schemas = file.read().split("\n  schemas:\n")
    for names in (re.findall(r"^  (/-/\S+):$", paths, re.M),
                  re.findall(r"^    (\w+):", schemas, re.M)):
        assert sorted(set(names)) == sorted(names)


def test_every_reference_leads_somewhere(document):
    def look(node):
        if isinstance(node, dict):
            if isinstance(node.get("$ref"), str):
                at = document
                for part in node["$ref"].removeprefix("#/").split("/"):
                    at = at[part]
            for child in node.values():
                look(child)
        elif isinstance(node, list):
            for child in node:
                look(child)
    look(document)
    for schema in document["components"]["schemas"].values():
        jsonschema.Draft202012Validator.check_schema(schema)


def test_answers_may_gain_members(document):
    """A release's schema binds all later answers."""
    answers = [operation["responses"] for item in document["paths"].values() for operation in item.values()]
    text = json.dumps([answers, document["components"]["responses"], document["components"]["schemas"]])
    assert not re.findall('"(?:additional|unevaluated|max)Properties".{60}', text)


DEVICE = {"name": "dev1", "bucket": "sensors", "prefix": "dev1/",
          "seal": "cluster"}
POLICY = {"version": 1, "bucket": "sensors",
          "rules": [{"name": "month", "retention": {"maximum": "30d"}}]}
ASKED = [  # in this order; what is made is then shown
    ("GET", "status", "", None),
    ("GET", "status", "history=week", None),
    ("GET", "explain", "bucket=sensors&key=a", None),
    ("GET", "trace", "watcher=00112233aabbccdd&status=2xx", None),
    ("GET", "support", "", None),
    ("GET", "trace", "watcher=00112233aabbccdd&status=2xx&least_ms=0", None),
    ("GET", "lost", "bucket=sensors", None),
    ("POST", "lost", "bucket=sensors", None),
    ("POST", "tokens", "note=x", None),
    ("GET", "tokens", "", None),
    ("POST", "rebalance", "", None),
    ("POST", "jobs", "name=recode&paused=true", None),
    ("POST", "jobs", "name=recode&paused=false", None),
    ("POST", "jobs/run", "name=recode&wait=true", None),
    ("POST", "limits", "bucket=sensors&bytes=9999999&warn_at=1", None),
    ("POST", "classes", "name=COLD&ec=4%2B2", None),
    ("GET", "classes", "", None),
    ("POST", "classes/empty", "name=COLD", None),
    ("GET", "usage", "", None),
    ("GET", "moves", "", None),
    ("GET", "site", "", None),
    ("GET", "clock", "", None),
    ("POST", "clock", "", None),
    ("POST", "buckets", "bucket=sensors&compression=zstd", None),
    ("GET", "buckets", "bucket=sensors", None),
    ("POST", "users", "", {"name": "ada"}),
    ("POST", "users", "update=", {"name": "ada", "policy": ""}),
    ("POST", "keys", "", {"name": "ada"}),
    ("POST", "apply", "bucket=sensors&ec=4%2B2", {"policy": POLICY}),
    ("POST", "apply", "user=app", {"keys": [{"access_key": "APP", "secret_key": "0123456789"}]}),
    ("GET", "users", "", None),
    ("GET", "keys", "user=ada", None),
    ("DELETE", "users", "name=ada", None),
    ("POST", "providers", "", {"name": "corp", "url": "http://127.0.0.1:1", "clients": ["a"]}),
    ("POST", "providers/rules", "", {"provider": "corp", "match": "a=b",
                                     "policies": ["readonly"]}),
    ("GET", "providers", "", None),
    ("DELETE", "providers", "provider=corp", None),
    ("POST", "master-keys", "create=&name=one", None),
    ("GET", "master-keys", "", None),
    ("POST", "master-keys", "confirm-root=", None),
    ("POST", "catalogue/rehearse", "", None),
    ("GET", "health", "detail=", None),
    ("POST", "events", "", {"name": "jobs", "url": "http://127.0.0.1:1/"}),
    ("GET", "events/refused", "name=jobs", None),
    ("POST", "events/refused", "name=jobs&id=all", None),
    ("DELETE", "events/refused", "name=jobs&id=all", None),
    ("GET", "events", "", None),
    ("DELETE", "events", "name=jobs", None),
    ("POST", "audit", "level=all", None),
    ("POST", "audit", "checkpoint=", None),
    ("GET", "audit", "state=", None),
    ("GET", "audit", "", None),
    ("POST", "erasures", "bucket=gone&dry-run=&key=a", None),
    ("POST", "erasures", "bucket=sensors&dry-run=&key=a&names=5", None),
    ("POST", "erasures", "bucket=gone&key=a", None),
    ("GET", "erasures", "", None),
    ("GET", "erasures/receipt", "", None),
    ("GET", "subject", "bucket=sensors&field=person&value=17", None),
    ("POST", "policy", "dry-run=", POLICY),
    ("POST", "policy", "", POLICY),
    ("GET", "policy", "bucket=sensors", None),
    ("GET", "policy", "bucket=sensors&key=a", None),
    ("DELETE", "policy", "bucket=sensors", None),
    ("POST", "devices", "", DEVICE),
    ("GET", "devices", "", None),
    ("GET", "devices/fetches", "", None),
    ("GET", "devices/kept", "name=dev1", None),
    ("POST", "devices/groups", "", {**DEVICE, "name": "cams"}),
    ("POST", "devices/groups/code", "name=cams&limit=5", None),
    ("POST", "devices/groups/updates", "name=cams&share=0", None),
    ("GET", "devices/groups/updates", "name=cams", None),
    ("GET", "devices/groups/parcels", "name=cams", None),
    ("GET", "devices/groups/rollouts", "name=cams", None),
    ("POST", "devices/move", "name=dev1", None),
    ("GET", "devices/groups", "", None),
    ("DELETE", "devices/groups", "name=cams", None),
    ("POST", "devices/revoke", "name=dev1", None),
    ("DELETE", "devices", "name=dev1", None),
]


@pytest.mark.parametrize("method, path, query, body", ASKED,
                         ids=[f"{m} {p} {q}".strip() for m, p, q, _ in ASKED])
def test_answers_are_as_told(document, released, store, method, path, query, body):
    reply = store.raw().request(method, path=f"/-/{path}",
                                query=parse_qsl(query, keep_blank_values=True),
                                body=json.dumps(body).encode() if body else b"")
    assert reply.status == 200, reply
    check_answer(document, document["paths"][f"/-/{path}"][method.lower()], reply)
    if told := released["paths"].get(f"/-/{path}", {}).get(method.lower()):
        check_answer(released, told, reply)


def check_answer(document, told, reply):
    response = told["responses"]["200"]
    if "$ref" in response:
        response = document["components"]["responses"][response["$ref"].split("/")[-1]]
    schema = response["content"][reply.headers["content-type"]]["schema"]
    judge = jsonschema.Draft202012Validator({**schema, "components":
                                             document["components"]})
    if reply.headers["content-type"] == "application/x-ndjson":
        answers = [json.loads(line) for line in reply.body.splitlines()]
    else:
        answers = [json.loads(reply.body)]
    for answer in answers:
        judge.validate(answer)
