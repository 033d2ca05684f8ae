"""Goal: bash, zsh and fish complete commands, subcommands, options, buckets and files.

Method: each shell is started on a terminal, with the script where it looks for one. A line is typed
with a Tab in it, and a function prints the words that the line then has."""
import os
import pty
import re
import select
import subprocess

import pytest

from rig.server import GODWIT, environment, run_godwit
from rig.util import need

# What is typed before the Tab, and the last word afterwards.
CASES = [("cata", "catalogue"), ("help rese", "reseal"), ("user sh", "show"),
         ("node --json dr", "drain"), ("event target a", "add"), ("kms --data x root rot", "rotate"),
         ("policy template enc", "encrypted"), ("user create --pol", "--policy"),
         ("bucket set b --versioning of", "off"), ("completion z", "zsh"),
         ("ls --endpoint-url {endpoint} s3://completed-b", "s3://completed-bucket/"),
         ("policy apply some", "some file.json"), ("user add --policy some", "some file.json")]
SHOW = {"bash": 'show() { echo "<<${*: -1}>>"; }', "zsh": 'show() { echo "<<${@[-1]}>>" }',
        "fish": 'function show; echo "<<$argv[-1]>>"; end'}


def start_up(shell, home):
    """Installs the script below @home, and returns the shell's arguments."""
    script = run_godwit("completion", shell).stdout
    files = {"bash": {"rc": script + SHOW[shell]},
             "zsh": {"functions/_godwit": script,
                     ".zshrc": f"fpath=(~/functions $fpath); autoload compinit; compinit -u -D; bindkey -e\n"
                               f"{SHOW[shell]}"},
             "fish": {".config/fish/completions/godwit.fish": script,
                      ".local/share/fish/generated_completions/none": "",  # or it reads all man pages
                      ".cache/fish/generated_completions/none": "",
                      ".config/fish/config.fish": f"set fish_autosuggestion_enabled 0\n{SHOW[shell]}"}}
    for name, text in files[shell].items():
        (home / name).parent.mkdir(parents=True, exist_ok=True)
        (home / name).write_text(text + "\n")
    return {"bash": ["--rcfile", str(home / "rc")], "zsh": ["-d"], "fish": []}[shell]


def last_word(keyboard, line):
    os.write(keyboard, f"godwit {line}\t\x01show \r".encode())  # Ctrl-A goes to the line's start
    seen = b""
    while not (found := re.search(rb"<<([^<>$]*)>>\r?\n", seen)):
        assert select.select([keyboard], [], [], 60)[0], seen
        seen += os.read(keyboard, 65536)
    return found[1].decode()


@pytest.mark.parametrize("shell", SHOW)
def test_a_shell_completes(server, shell, tmp_path):
    server.cli("mb", "--ignore-existing", "completed-bucket")
    (tmp_path / "some file.json").touch()
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/godwit").symlink_to(os.path.abspath(GODWIT))
    env = {name: value for name, value in environment(
        HOME=str(tmp_path), TERM="dumb", PATH=f"{tmp_path}/bin:/usr/bin:/bin",
        GODWIT_ENDPOINT="not a URL", AWS_ACCESS_KEY_ID=server.credentials[0],
        AWS_SECRET_ACCESS_KEY=server.credentials[1]).items() if not name.startswith(("XDG_", "ZDOTDIR"))}
    command = [need("setsid"), "--ctty", need(shell), *start_up(shell, tmp_path), "-i"]
    keyboard, terminal = pty.openpty()
    with subprocess.Popen(command, stdin=terminal, stdout=terminal, stderr=terminal, env=env,
                          cwd=tmp_path) as process:
        try:
            assert [last_word(keyboard, line.format(endpoint=server.endpoint))
                    for line, _ in CASES] == [word for _, word in CASES]
        finally:
            process.kill()
            os.close(keyboard)
            os.close(terminal)


@pytest.mark.parametrize("typed, offered", [
    ("sta", "status stat"), ("user ", "ls add show policy rm"), ("event target ", "add rm"),
    ("audit level ", "none denied writes all"), ("clock ", "set-back"), ("user add ", ""),
    ("server --js", "--json"), ("remote add x --secret", "--secret-key-file"), ("nothing ", "")])
def test_the_candidates(typed, offered):
    assert run_godwit("completion", "words", "--", *typed.split(" ")).stdout.split() == offered.split()


def test_the_default_is_bash():
    assert run_godwit("completion").stdout == run_godwit("completion", "bash").stdout
    assert run_godwit("completion", "csh").returncode == 2
