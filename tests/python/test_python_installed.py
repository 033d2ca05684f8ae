"""Goal: the installed package works outside the checkout, as docs/start/PYTHON.md shows.
Method: the page's commands and programs run as they stand, after the steps of SENSOR.md. The quick
test installs a wheel beside the pinned packages. The slow one lets pip fetch the newest from PyPI."""
import os
import re
import shutil
import subprocess
import sys
import tomllib

import pytest

from rig import ROOT
from rig.documented import Documents
from rig.edge.edge_agent import EDGE
from rig.edge.python_package import SOURCE, settings
from rig.ports import free_port
from rig.server import GODWIT

PROJECT = tomllib.loads((SOURCE / "pyproject.toml").read_text())["project"]
PAGE = (ROOT / "docs/start/PYTHON.md").read_text()
INSTALL, *SHELL = re.findall(r"^```sh\n(.*?)^```", PAGE, re.M | re.S)
PLOT, *OTHERS = re.findall(r"^```python\n(.*?)^```", PAGE, re.M | re.S)
CHECK_VECTORS = """
import hashlib, io, godwit_sealed
from rig.edge.seal_vectors import IDENTITY, vectors
for vector in vectors():
    try:
        text = godwit_sealed.open_sealed(io.BytesIO(vector.file), godwit_sealed.Identity(IDENTITY)).read()
    except godwit_sealed.SealError:
        assert not vector.opens, vector.name
    else:
        assert hashlib.sha256(text).hexdigest() == vector.outcome, vector.name
"""
PIP = ["-m", "pip", "--quiet", "--disable-pip-version-check"]


def call(*command, **more):
    subprocess.run([*map(str, command)], check=True, timeout=1200, stdin=subprocess.DEVNULL, **more)


@pytest.fixture(scope="module")
def wheel(tmp_path_factory):
    folder = tmp_path_factory.mktemp("wheel")
    call(sys.executable, "-c", f"from flit_core import buildapi; buildapi.build_wheel({str(folder)!r})", cwd=SOURCE)
    return next(folder.glob("*.whl"))


def follow_the_page(folder, path, **variables):
    """@path has `python` and `godwit-sealed`."""
    (folder / "build").mkdir()
    for program in GODWIT, EDGE:
        (folder / "build" / os.path.basename(program)).symlink_to(program)
    sensor = "".join(re.findall(r"^    (.*\n)", Documents().texts["SENSOR.md"].split("**4. ")[0], re.M))
    script = sensor.replace("9443", str(free_port())).replace("9080", str(free_port()))
    (folder / "plot.py").write_text(PLOT + "\n".join(OTHERS))
    env = settings(PATH=f"{path}:{os.environ['PATH']}", MPLBACKEND="agg", **variables)
    del env["AWS_ACCESS_KEY_ID"], env["AWS_SECRET_ACCESS_KEY"]  # The page names a file with the keys.
    done = subprocess.run(["timeout", "600", "bash", "-ec", "trap 'kill $(jobs -p); wait' EXIT\n" + script + "".join(SHELL)],
                          cwd=folder, env=env, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    assert re.search(r"cellar +10\.5\nhall +20\.5", done.stdout)
    assert "[('cellar', 10.5), ('hall', 20.5)]" in done.stdout
    assert (folder / "celsius.png").read_bytes().startswith(b"\x89PNG")
    assert sum(path.read_text().count("celsius") for path in (folder / "plain").rglob("*.jsonl")) == 40


def test_the_package_has_the_version_of_the_programs_and_the_page_names_its_python():
    assert f"\nVERSION := {PROJECT['version']}\n" in (ROOT / "Makefile").read_text()
    python = (ROOT / ".python-version").read_text().strip()
    assert PROJECT["requires-python"] == f">={python}"
    assert f"Programming Language :: Python :: {python}" in PROJECT["classifiers"]
    assert f"Python {python} or later" in PAGE


def test_the_page_works_with_the_wheel(wheel, tmp_path):
    site = tmp_path / "site"
    call(sys.executable, *PIP, "install", "--no-index", "--no-deps", "--target", site, wheel)
    follow_the_page(tmp_path, f"{site}/bin:{os.path.dirname(sys.executable)}", PYTHONPATH=str(site))


@pytest.mark.slow
def test_the_folder_the_wheel_and_a_git_url_install(wheel, tmp_path, user_environment):
    """Each replaces the one before. The git URL has the last commit."""
    call(sys.executable, "-m", "venv", tmp_path / "venv")
    programs = tmp_path / "venv/bin"
    env = user_environment | {"PATH": f"{programs}:{os.environ['PATH']}", "PIP_QUIET": "1", "PIP_COMPILE": "0"}
    shutil.copytree(SOURCE, tmp_path / "python")
    commands = INSTALL, f"pip install {wheel}", f"pip install 'git+file://{ROOT}#subdirectory=python'"
    for number, install in enumerate(commands):
        call("bash", "-ec", install, cwd=tmp_path, env=env)
        (folder := tmp_path / str(number)).mkdir()
        follow_the_page(folder, programs, PYTHONDONTWRITEBYTECODE="")
        call(programs / "python", "-c", CHECK_VECTORS, cwd=ROOT / "tests")
        call(programs / "python", *PIP, "uninstall", "--yes", PROJECT["name"])
