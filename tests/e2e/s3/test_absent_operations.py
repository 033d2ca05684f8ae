"""Goal: an S3 operation is answered as itself or with 501, and never as another operation. Query
parameters that name no operation do no harm.

Method: the newest botocore calls all its operations, and the log says what each was taken for.
"""
import json
import re
import sys

import pytest

from rig import ROOT
from rig.edge import readers
from rig.server import environment
from rig.setups import REGION
from rig.util import run


def own_name(name):
    """Godwit's name for an operation of botocore."""
    if re.fullmatch("(Get|Put)Bucket(Lifecycle|Notification)", name):  # deprecated aliases
        return name + "Configuration"
    never_set = re.match("(Get|List|Delete)Bucket(Analytics|Metrics|IntelligentTiering|Abac)", name)
    if never_set:  # These truthfully say that the bucket has no such setting.
        return never_set[1].replace("List", "Get") + "BucketAbsent"
    return name


def test_every_operation_is_answered_as_itself_or_with_501(make_server):
    newest = readers.need(ROOT / "build/pypi/botocore")
    s = make_server("--log-level", "debug")
    present = set(re.findall(r'godwit_requests_total{op="(\w+)"', " ".join(s.metrics())))
    printed = run(sys.executable, ROOT / "tests/rig/s3/every_operation.py", s.endpoint, REGION,
                  *s.credentials, env=environment(PYTHONPATH=newest)).stdout
    s.stop()
    taken_for = dict(re.findall(r" req=(\S+) .*?\bop=(\S+)", s.log(100000)))
    answers = [json.loads(line) for line in printed.splitlines()]
    assert len(answers) > 100
    assert [(name, status, taken_for.get(request)) for name, status, request in answers
            if (taken_for.get(request) != own_name(name) if own_name(name) in present
                else status != 501)] == []


@pytest.mark.parametrize("query", [{"download": ""}, {"1699999999": ""}, {"v": "2"}, {"part": "1"},
                                   {"x-id": "GetObject"}, {"response-content-type": ""}])
def test_a_link_to_an_object_may_carry_other_parameters(raw, bucket, query):
    raw.put(bucket, "k", b"bytes")
    assert raw.get(bucket, "k", query=query).body == b"bytes"
    assert raw.head(bucket, "k", query=query).status == 200


@pytest.mark.parametrize("query", [
    {"prefix": ""}, {"delimiter": "", "marker": "", "vendor-option": ""}, {"1699999999": ""},
    {"nocache": ""}, {"k3x9": "", "v": "2"},
    {"metadata": "true"}, {"list-type": "2", "start-after": "", "vendor-option": ""},
    {"versions": "", "key-marker": ""}])
def test_a_listing_may_carry_empty_and_unknown_parameters(raw, bucket, query):
    raw.put(bucket, "k")
    assert b"<Key>k</Key>" in raw.request("GET", bucket, query=query).body


def test_an_unknown_operation_on_an_upload_does_not_abort_it(s3, raw, bucket):
    upload = {"uploadId": s3.create_multipart_upload(Bucket=bucket, Key="k")["UploadId"]}
    assert raw.request("DELETE", bucket, "k", {**upload, "part": "", "partNumber": "1"}).status == 501
    assert raw.get(bucket, "k", query={**upload, "encoding-type": "", "nocache": ""}).status == 200
