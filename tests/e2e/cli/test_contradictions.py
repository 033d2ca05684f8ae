"""Goal: a command obeys every option that it is given, or refuses the line."""
import pytest


def test_repeated_names_add_up(server):
    def attached():
        shown = server.cli("user", "show", "/ann", text=True).stdout
        return [name in shown for name in ("readwrite", "diagnostics", "readonly")]

    server.cli("user", "add", "ann", "--attach", "readwrite", "--attach", "diagnostics,readonly", "--account", "root")
    assert attached() == [True, True, True]
    server.cli("user", "policy", "/ann", "--detach", "readwrite", "--detach", "diagnostics")
    assert attached() == [False, False, True]


@pytest.mark.parametrize("line, reason", [
    ("user add bob --policy readonly --policy readwrite", "--policy: is given twice"),
    ("ls --endpoint=http://127.0.0.1:1 --endpoint-url=http://127.0.0.1:2", "--endpoint-url: is given twice"),
    ("sync a s3://abc --dry-run --no-dry-run", "--no-dry-run: is given twice"),
    ("server --gc-delay 1h --gc-delay 2h", "--gc-delay: is given twice"),
    ("server --drives 6 --drive a --drive b", "--drives contradicts the number of --drive options"),
    ("server --tls off --tls-cert a --tls-key b", "--tls off and --tls-cert exclude each other"),
    ("user policy ann --attach a,b --detach b", "name the same policy"),
    ("user ls --data folder --profile other", "--data and --profile exclude each other"),
    ("erase s3://abc --subject person=", "--subject: the value is empty"),
    ("share --upload s3://abc/folder/", "names a folder"),
    ("cp -r --subject a=b s3://abc -", "cannot go to standard output"),
    ("cp -r --skip-unsorted s3://abc folder", "works only with --subject"),
    ("cp --content-type a/b s3://abc/key file", "works only when copying to a store"),
    ("cat --raw --identity key s3://abc/key", "--raw and --identity exclude each other"),
    ("ls --ca file --insecure", "--ca and --insecure exclude each other")])
def test_a_contradiction_is_refused(server, tmp_path, line, reason):
    done = server.cli(*line.split(), cwd=tmp_path, check=False, text=True)
    assert done.returncode == 2 and reason in done.stderr, done.stderr
