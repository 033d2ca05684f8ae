"""Goal: a bucket is a website as on AWS, at hosts of its own, where there is
nothing else. Method: boto3 and awscli say what it is to be; our own client asks
as browsers do, and curl through nginx with TLS."""
import json

import pytest

from rig.nginx import nginx
from rig.server import environment, free_port
from rig.setups import REGION
from rig.util import blob, etag, need, refused, run

PAGES = {"index.html": b"<h1>home</h1>", "docs/index.html": b"<h1>docs</h1>",
         "docs/a b.txt": b"plain", "error.html": b"<h1>sorry</h1>",
         "big.bin": blob(300000)}
TYPES = {"html": "text/html", "txt": "text/plain", "bin": "image/png"}


@pytest.fixture(scope="module")
def store():
    from rig import server as server_module
    s = server_module.Server(flags=[
        "--domain", "s3.test", "--website-domain", "web.test",
        "--website-domain", "www.example.org"])
    yield s
    s.close()


@pytest.fixture(scope="module")
def s3(store):
    return store.client()


def make_site(s3, name, config=None, public="*"):
    s3.create_bucket(Bucket=name)
    for key, body in PAGES.items():
        s3.put_object(Bucket=name, Key=key, Body=body,
                      ContentType=TYPES[key.rpartition(".")[2]],
                      CacheControl="max-age=60")
    if public:
        s3.put_bucket_policy(Bucket=name, Policy=json.dumps({"Statement": [{
            "Effect": "Allow", "Principal": "*", "Action": "s3:GetObject",
            "Resource": f"arn:aws:s3:::{name}/{public}"}]}))
    if config is not None:
        s3.put_bucket_website(Bucket=name, WebsiteConfiguration=config)


PLAIN = {"IndexDocument": {"Suffix": "index.html"}}
WITH_ERROR = {**PLAIN, "ErrorDocument": {"Key": "error.html"}}


@pytest.fixture(scope="module")
def site(store, s3):
    """Ask the site "plain.web.test", or another host, for a path as it is."""
    make_site(s3, "plain", PLAIN)

    def ask(path, host="plain.web.test", method="GET", headers=(), body=b""):
        if body:
            headers = [*headers, ("Content-Length", str(len(body)))]
        return store.raw().exchange(method, path,
                                    [("Host", host), *headers], body)
    return ask


def test_the_document_is_given_back(s3, site):
    config = {**WITH_ERROR, "RoutingRules": [{
        "Condition": {"KeyPrefixEquals": "a/",
                      "HttpErrorCodeReturnedEquals": "404"},
        "Redirect": {"HostName": "h", "Protocol": "https",
                     "HttpRedirectCode": "302", "ReplaceKeyWith": "b"}}]}
    s3.create_bucket(Bucket="documents")
    with refused(404, "NoSuchWebsiteConfiguration"):
        s3.get_bucket_website(Bucket="documents")
    assert site("/", "documents.web.test").status == 404
    s3.put_bucket_website(Bucket="documents", WebsiteConfiguration=config)
    got = s3.get_bucket_website(Bucket="documents")
    del got["ResponseMetadata"]
    assert got == config
    with refused(400, "InvalidArgument"):
        s3.put_bucket_website(Bucket="documents", WebsiteConfiguration={
            "IndexDocument": {"Suffix": "a/b"}})
    s3.delete_bucket_website(Bucket="documents")
    with refused(404, "NoSuchWebsiteConfiguration"):
        s3.get_bucket_website(Bucket="documents")
    reply = site("/", "documents.web.test")
    assert reply.headers["x-amz-error-code"] == "NoSuchWebsiteConfiguration"


def test_folders_have_index_documents(site):
    assert site("/").body == PAGES["index.html"]
    reply = site("/docs/")
    assert (reply.status, reply.body) == (200, PAGES["docs/index.html"])
    assert reply.headers["content-type"] == "text/html"
    assert reply.headers["cache-control"] == "max-age=60"
    assert "content-security-policy" not in reply.headers
    reply = site("/docs?a=%zz&b")
    assert (reply.status, reply.headers["location"]) == (302, "/docs/?a=%zz&b")
    assert site("/docs/a%20b.txt?versionId=x&acl").body == b"plain"
    assert site("/doc").status == 404
    assert site("/docs/none/").status == 404


def test_heads_ranges_and_conditions(site):
    reply = site("/", method="HEAD")
    assert (reply.status, reply.body) == (200, b"")
    assert reply.headers["content-length"] == str(len(PAGES["index.html"]))
    big = PAGES["big.bin"]
    assert site("/big.bin").body == big
    reply = site("/big.bin", headers=[("Range", "bytes=100-199")])
    assert (reply.status, reply.body) == (206, big[100:200])
    assert site("/big.bin", headers=[("Range", "bytes=900000-")]).status == 416
    tag = etag(PAGES["index.html"])
    reply = site("/", headers=[("If-None-Match", tag)])
    assert (reply.status, reply.body) == (304, b"")
    assert site("/", headers=[("If-Match", '"x"')]).status == 412


def test_errors_are_pages_with_nothing_of_the_request_unescaped(site):
    reply = site("/%3Cscript%3E&%22%0D%0Ax")
    assert reply.status == 404
    assert reply.headers["content-type"] == "text/html; charset=utf-8"
    assert reply.headers["x-amz-error-code"] == "NoSuchKey"
    assert reply.headers["x-amz-error-detail-key"] == \
        "%3Cscript%3E%26%22%0D%0Ax"
    assert b"<h1>404 Not Found</h1>" in reply.body
    assert b"<li>Code: NoSuchKey</li>" in reply.body
    assert b"<script" not in reply.body and b"&lt;script&gt;" in reply.body
    reply = site("/%zz")
    assert reply.status == 400 and b"<html>" in reply.body
    reply = site("/", "none<b>.web.test")
    assert reply.status == 404 and b"NoSuchBucket" in reply.body
    assert b"<b>" not in reply.body
    reply = site("/nothing", method="HEAD")
    assert (reply.status, reply.body) == (404, b"")


def test_there_is_nothing_but_pages(store, s3, site):
    """No listing, no writing, no console, whoever signs."""
    for method in ("PUT", "POST", "DELETE"):
        reply = site("/new.html", method=method, body=b"x")
        assert reply.status == 405 and b"<html>" in reply.body
        assert reply.headers["allow"] == "GET, HEAD, OPTIONS"
    for path in ("/?list-type=2", "/?website", "/?location"):
        assert site(path).body == PAGES["index.html"]
    for path in ("/-/console", "/-/metrics", "/-/live", "/-/status"):
        assert site(path).status == 404
    s3.put_object(Bucket="plain", Key="secret/x", Body=b"x")
    s3.put_bucket_policy(Bucket="plain", Policy=json.dumps({"Statement": [{
        "Effect": "Allow", "Principal": "*", "Action": "s3:GetObject",
        "NotResource": "arn:aws:s3:::plain/secret/*"}]}))
    signed = store.raw().signed_head("GET", "/secret/x")
    reply = site("/secret/x", headers=[h for h in signed if h[0] != "Host"])
    assert (reply.status, reply.headers["x-amz-error-code"]) == \
        (403, "AccessDenied")
    assert site("/secret/none").status == 403
    # S3's own hosts know of no website.
    reply = store.raw().request("GET", path="/", host="plain.s3.test")
    assert b"<ListBucketResult" in reply.body


def test_error_documents_have_the_status_of_the_error(s3, site):
    make_site(s3, "with-error", WITH_ERROR)
    host = "with-error.web.test"
    for path in ("/none", "/none/", "/docs/none"):
        for headers in ([], [("Range", "bytes=0-1"), ("If-Match", '"x"')]):
            reply = site(path, host, headers=headers)
            assert (reply.status, reply.body) == (404, PAGES["error.html"])
            assert reply.headers["content-type"] == "text/html"
    s3.put_object(Bucket="with-error", Key="error.html", Body=PAGES["big.bin"])
    reply = site("/none", host)
    assert (reply.status, reply.body) == (404, PAGES["big.bin"])
    reply = site("/none", host, method="HEAD")
    assert (reply.status, reply.headers["content-length"]) == (404, "300000")
    s3.delete_object(Bucket="with-error", Key="error.html")
    reply = site("/none", host)
    assert reply.status == 404
    assert reply.body.count(b"<li>Code: NoSuchKey</li>") == 2
    assert b"<li>Key: error.html</li>" in reply.body
    make_site(s3, "closed", WITH_ERROR, public=None)
    reply = site("/", "closed.web.test")
    assert (reply.status, reply.body.count(b"AccessDenied")) == (403, 2)


def test_requests_are_redirected(s3, site):
    make_site(s3, "moved", {**WITH_ERROR, "RoutingRules": [
        {"Condition": {"KeyPrefixEquals": "old/"},
         "Redirect": {"ReplaceKeyPrefixWith": "docs/"}},
        {"Condition": {"HttpErrorCodeReturnedEquals": "404",
                       "KeyPrefixEquals": "app/"},
         "Redirect": {"HostName": "app.test", "HttpRedirectCode": "307",
                      "ReplaceKeyWith": "start"}}]})
    host = "moved.web.test"

    def goes(path):
        reply = site(path, host)
        assert reply.body == b""
        return reply.status, reply.headers["location"]

    assert goes("/old/a%20b?q=1") == (301, "/docs/a%20b?q=1")
    assert goes("/old//evil.test") == (301, "/docs//evil.test")
    assert goes("/app/x") == (307, "//app.test/start")
    for to, sent in (("/docs/a b", "/docs/a%20b"),
                     ("https://x.test/?a=b", "https://x.test/?a=b")):
        s3.put_object(Bucket="moved", Key="page", Body=b"not shown",
                      WebsiteRedirectLocation=to)
        assert goes("/page") == (301, sent)
    make_site(s3, "all-moved", {"RedirectAllRequestsTo": {
        "HostName": "new.test", "Protocol": "https"}})
    host = "all-moved.web.test"
    assert goes("/") == (301, "https://new.test/")
    assert goes("/a/b?c") == (301, "https://new.test/a/b?c")
    make_site(s3, "no-host", {**WITH_ERROR, "RoutingRules": [
        {"Redirect": {"HostName": "", "ReplaceKeyPrefixWith": ""}}]})
    host = "no-host.web.test"
    assert goes("/evil.test/a") == (301, "/evil.test/a")


def test_a_whole_host_is_a_buckets_name(s3, site):
    make_site(s3, "www.example.org", PLAIN)
    for host in ("www.example.org", "WWW.Example.org:80",
                 "www.example.org.web.test"):
        assert site("/docs/", host).body == PAGES["docs/index.html"]


def test_fonts_are_let_to_other_origins(s3, site):
    s3.put_bucket_cors(Bucket="plain", CORSConfiguration={"CORSRules": [
        {"AllowedMethods": ["GET"], "AllowedOrigins": ["http://x.test"]}]})
    origin = ("Origin", "http://x.test")
    reply = site("/docs/", headers=[origin])
    assert reply.headers["access-control-allow-origin"] == "http://x.test"
    reply = site("/docs/", method="OPTIONS", headers=[
        origin, ("Access-Control-Request-Method", "GET")])
    assert reply.status == 200


def test_awscli_makes_a_website(store, s3, site, tmp):
    make_site(s3, "by-awscli")
    run(need("aws"), "--endpoint-url", store.endpoint, "s3", "website",
        "s3://by-awscli/", "--index-document", "index.html",
        "--error-document", "error.html", env=environment(
            HOME=tmp, AWS_SHARED_CREDENTIALS_FILE=store.credentials_path,
            AWS_DEFAULT_REGION=REGION))
    assert site("/docs/", "by-awscli.web.test").status == 200
    assert site("/x", "by-awscli.web.test").body == PAGES["error.html"]


def test_behind_nginx_with_tls(store, s3, tmp_path):
    """As docs/reference/S3.md has it: any host is a bucket, and redirects stay https."""
    make_site(s3, "shop.test", PLAIN)
    run(need("openssl"), "req", "-x509", "-newkey", "ec", "-pkeyopt",
        "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=shop.test",
        "-addext", "subjectAltName=DNS:shop.test", "-keyout",
        f"{tmp_path}/key.pem", "-out", f"{tmp_path}/cert.pem")
    more = (f"ssl_certificate {tmp_path}/cert.pem;"
            f"ssl_certificate_key {tmp_path}/key.pem;")
    with nginx(tmp_path, store, "ssl", more, "$host.web.test") as port:
        shown = run(need("curl"), "-sSL", "--cacert", f"{tmp_path}/cert.pem",
                    "--connect-to", f"shop.test:443:127.0.0.1:{port}",
                    "-w", "%{url_effective}", "https://shop.test/docs",
                    env=environment()).stdout
    assert shown == "<h1>docs</h1>https://shop.test/docs/"


def test_a_cluster_lets_a_page_of_another_origin_read_a_refusal(make_server):
    store = make_server("--cluster", f"127.0.0.1:{free_port()}")
    s3, raw, origin = store.client(), store.raw(), [("Origin", "http://app.test")]
    s3.create_bucket(Bucket="pages")
    s3.put_bucket_cors(Bucket="pages", CORSConfiguration={
        "CORSRules": [{"AllowedOrigins": ["http://app.test"], "AllowedMethods": ["PUT"]}]})
    for reply, code in ((raw.put("pages", "k", b"x", extra=origin, sign=False), "AccessDenied"),
                        (raw.put("pages", "k", b"x", origin, payload="0" * 64), "XAmzContentSHA256Mismatch")):
        assert (reply.code, reply.headers.get("access-control-allow-origin")) == (code, "http://app.test")
