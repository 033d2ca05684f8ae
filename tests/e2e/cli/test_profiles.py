"""godwit finds its store where awscli does. Two stores each have a bucket of
their own, so a listing shows which one a command has reached."""
import pytest

from rig.server import Server, run_godwit


@pytest.fixture(scope="module")
def stores():
    plain = Server()
    secure = Server(flags=["--tls", "auto"], start=False)
    secure.tls_ca = secure.data + "/identity/ca.crt"
    secure.start()
    plain.client().create_bucket(Bucket="in-plain")
    secure.client().create_bucket(Bucket="in-secure")
    yield plain, secure
    plain.close()
    secure.close()


def keys(server):
    access, secret = server.credentials[:2]
    return f"aws_access_key_id = {access}\naws_secret_access_key = {secret}\n"


@pytest.fixture
def ls(stores, tmp_path):
    plain, secure = stores
    (tmp_path / "credentials").write_text(
        f"[default]\n{keys(plain)}[other]\n{keys(secure)}")

    def run(config, *arguments, **variables):
        (tmp_path / "config").write_text(config)
        done = run_godwit("ls", *arguments, env={
            "AWS_CONFIG_FILE": str(tmp_path / "config"),
            "AWS_SHARED_CREDENTIALS_FILE": str(tmp_path / "credentials"),
            **variables})
        return done.stdout + done.stderr
    return run


def other(secure):
    return (f"[profile other]\nendpoint_url = {secure.endpoint}\n"
            f"ca_bundle = {secure.tls_ca}\n")


def test_a_profile_names_its_store_and_its_ca(stores, ls):
    plain, secure = stores
    config = f"[default]\nendpoint_url = {plain.endpoint}\n{other(secure)}"
    assert "in-plain" in ls(config)
    assert "in-secure" in ls(config, "--profile", "other")
    assert "in-secure" in ls(config, AWS_PROFILE="other")


def test_the_endpoint_for_s3_comes_before_the_general_one(stores, ls):
    plain, secure = stores
    assert "in-plain" in ls(
        f"[default]\nendpoint_url = {secure.endpoint}\nservices = mine\n"
        f"[services mine]\ns3 =\n  endpoint_url = {plain.endpoint}\n"
        f"sqs =\n  endpoint_url = {secure.endpoint}\n")
    assert "in-plain" in ls("", AWS_ENDPOINT_URL=secure.endpoint,
                            AWS_ENDPOINT_URL_S3=plain.endpoint)


def test_options_come_before_variables_and_those_before_the_profile(stores, ls):
    plain, secure = stores
    right, wrong = plain.endpoint, secure.endpoint
    config = f"[default]\nendpoint_url = {wrong}\n"
    assert "in-plain" in ls(config, AWS_ENDPOINT_URL=right)
    assert "in-plain" in ls(config, AWS_ENDPOINT_URL=wrong, GODWIT_ENDPOINT=right)
    assert "in-plain" in ls(config, "--endpoint-url", right, GODWIT_ENDPOINT=wrong)
    assert "in-plain" in ls(config, f"--endpoint-url={right}")


def test_the_ca_comes_from_an_option_or_a_variable(stores, ls):
    secure = stores[1]
    there = ("--profile", "other", "--endpoint", secure.endpoint)
    assert "certificate" in ls("", *there)
    assert "in-secure" in ls("", *there, AWS_CA_BUNDLE=secure.tls_ca)
    assert "in-secure" in ls("", *there, "--ca-bundle", secure.tls_ca)
    assert "in-secure" in ls("", *there, AWS_CA_BUNDLE="/none",
                             GODWIT_CA_BUNDLE=secure.tls_ca)


def test_a_broken_file_is_named_unless_the_endpoint_is_given(stores, ls):
    assert "config: line 2" in ls("[default]\nendpoint_url\n")
    assert "in-plain" in ls("[default]\nendpoint_url\n",
                            GODWIT_ENDPOINT=stores[0].endpoint)


@pytest.mark.parametrize("setting, variables", [
    ("", {"GODWIT_ACCESS_KEY_ID": "root", "GODWIT_SECRET_ACCESS_KEY": "secret"}),
    ("", {"AWS_IGNORE_CONFIGURED_ENDPOINT_URLS": "true"}),
    ("ignore_configured_endpoint_urls = true\n", {})])
def test_when_the_endpoint_of_a_profile_does_not_count(tmp_path, setting, variables):
    """A link for an upload shows the endpoint, and making it sends no request."""
    (tmp_path / "config").write_text(
        f"[default]\nendpoint_url = http://127.0.0.1:1\n{setting}")
    (tmp_path / "credentials").write_text(
        "[default]\naws_access_key_id = a\naws_secret_access_key = b\n")
    link = run_godwit("share", "--upload", "s3://bucket/key", env={
        "AWS_CONFIG_FILE": str(tmp_path / "config"),
        "AWS_SHARED_CREDENTIALS_FILE": str(tmp_path / "credentials"), **variables})
    assert link.stdout.startswith("http://127.0.0.1:9000/bucket/key?")


def test_a_copy_between_profiles_reads_the_same_files(stores, ls, tmp_path):
    plain, secure = stores
    secure.client().put_object(Bucket="in-secure", Key="k", Body=b"bytes")
    ls(f"[default]\nendpoint_url = {plain.endpoint}\n{other(secure)}")
    done = run_godwit(
        "cp", "--from-profile", "other", "s3://in-secure/k", "s3://in-plain/k",
        env={"AWS_CONFIG_FILE": str(tmp_path / "config"),
             "AWS_SHARED_CREDENTIALS_FILE": str(tmp_path / "credentials")})
    assert done.returncode == 0, done.stderr
    assert plain.client().get_object(Bucket="in-plain", Key="k")["Body"].read() == b"bytes"
