"""Goal: the static agent is built from the sources that Debian has now, with
their security updates, or not at all. Method: packaging/edge/sources.sh with an
apt that knows two archives of our own, on loopback.
"""
import functools
import hashlib
import http.server
import io
import os
import shutil
import subprocess
import tarfile
import threading

import pytest

from rig import ROOT

SCRIPT = os.path.join(ROOT, "packaging/edge/sources.sh")

pytestmark = pytest.mark.skipif(
    not shutil.which("dpkg-source") or not shutil.which("apt-get"),
    reason="needs apt and dpkg-dev")


def source(version):
    """A native source package: its files, and its paragraph in Sources."""
    name = f"small_{version}.tar.gz"
    raw = io.BytesIO()
    with tarfile.open(fileobj=raw, mode="w:gz") as tar:
        text = (f"small ({version}) unstable; urgency=low\n\n  * It is.\n\n"
                " -- A <a@localhost>  Mon, 01 Jan 2024 00:00:00 +0000\n").encode()
        entry = tarfile.TarInfo(f"small-{version}/debian/changelog")
        entry.size = len(text)
        tar.addfile(entry, io.BytesIO(text))
    files = {name: raw.getvalue()}
    head = (f"Format: 3.0 (native)\n%s: small\nBinary: small\n"
            f"Architecture: any\nVersion: {version}\n"
            "Maintainer: A <a@localhost>\n")

    def sums():
        return "".join(
            f"{field}:\n" + "".join(f" {hashlib.new(kind, data).hexdigest()} "
                                    f"{len(data)} {path}\n"
                                    for path, data in files.items())
            for field, kind in (("Files", "md5"), ("Checksums-Sha256",
                                                   "sha256")))
    files[f"small_{version}.dsc"] = (head % "Source" + sums()).encode()
    return files, head % "Package" + "Directory: pool\n" + sums()


class Archive:
    changes = 1_000_000_000

    def __init__(self, folder, label, suite):
        self.folder, self.label, self.suite = str(folder), label, suite

    def has(self, *versions, without=()):
        """Name these versions; of those in @without there is no file."""
        shutil.rmtree(self.folder, ignore_errors=True)
        os.makedirs(f"{self.folder}/pool")
        paragraphs = []
        for version in versions:
            files, paragraph = source(version)
            paragraphs.append(paragraph)
            for name, data in files.items() if version not in without else ():
                with open(f"{self.folder}/pool/{name}", "wb") as f:
                    f.write(data)
        arch = subprocess.check_output(["dpkg", "--print-architecture"],
                                       text=True).strip()
        indexes = {
            "main/source/Sources": "\n".join(paragraphs).encode(),
            f"main/binary-{arch}/Packages":
                f"Package: small\nVersion: 1\nArchitecture: {arch}\n"
                "Maintainer: A <a@localhost>\nFilename: pool/small.deb\n"
                f"Size: 1\nSHA256: {'0' * 64}\n".encode()}
        dist = f"{self.folder}/dists/{self.suite}"
        for path, data in indexes.items():
            os.makedirs(os.path.dirname(f"{dist}/{path}"))
            with open(f"{dist}/{path}", "wb") as f:
                f.write(data)
        with open(f"{dist}/Release", "w", encoding="ascii") as f:
            f.write(f"Origin: Debian\nLabel: {self.label}\nSuite: {self.suite}\n"
                    f"Codename: {self.suite}\nArchitectures: {arch}\n"
                    "Components: main\nDate: Mon, 01 Jan 2024 00:00:00 UTC\n"
                    "SHA256:\n" + "".join(
                        f" {hashlib.sha256(data).hexdigest()} {len(data)} {path}"
                        "\n" for path, data in indexes.items()))
        # HTTP tells changes by the second.
        Archive.changes += 1
        os.utime(f"{dist}/Release", (Archive.changes, Archive.changes))


class World:
    def __init__(self, folder, url):
        self.folder, self.url = folder, url
        self.release = Archive(folder / "www/debian", "Debian", "bookworm")
        self.security = Archive(folder / "www/security", "Debian-Security",
                                "bookworm-security")
        self.release.has("1.0")
        self.env = {**os.environ, "APT_CONFIG": str(folder / "apt.conf")}
        os.makedirs(folder / "lists/partial")
        os.makedirs(folder / "cache/archives/partial")
        (folder / "apt.conf").write_text(
            f'Dir::Etc::SourceList "{folder}/sources.list";\n'
            'Dir::Etc::SourceParts "/dev/null";\n'
            f'Dir::State::Lists "{folder}/lists";\n'
            f'Dir::Cache "{folder}/cache";\n'
            'APT::Sandbox::User "";\nAcquire::http::Proxy "DIRECT";\n'
            'Acquire::AllowInsecureRepositories "true";\n'
            'APT::Get::AllowUnauthenticated "true";\n')

    def set_up(self, security=True):
        """What the machine's own packages come from."""
        lines = [f"deb {self.url}/debian bookworm main\n"]
        if security:
            lines.append(f"deb {self.url}/security bookworm-security main\n")
        (self.folder / "sources.list").write_text("".join(lines))
        subprocess.run(["apt-get", "-q", "update"], env=self.env, check=True,
                       capture_output=True)

    def fetch(self, **more):
        return subprocess.run([SCRIPT, str(self.folder / "out"), "small"],
                              env={**self.env, **more}, text=True,
                              capture_output=True, timeout=60)

    def unpacked(self):
        with open(self.folder / "out/small/debian/changelog") as f:
            return f.read().split("(")[1].split(")")[0]


@pytest.fixture
def world(tmp_path):
    handler = functools.partial(http.server.SimpleHTTPRequestHandler,
                                directory=str(tmp_path / "www"))
    handler.log_message = lambda *_: None
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield World(tmp_path, f"http://127.0.0.1:{server.server_port}")
        server.shutdown()


def test_the_present_version_is_taken_and_told(world):
    world.security.has("1.0+deb12u1")
    world.set_up()
    done = world.fetch()
    assert done.returncode == 0, done
    assert "small 1.0+deb12u1, which is Debian's present version" in done.stdout
    assert world.unpacked() == "1.0+deb12u1"
    # A later update takes its place in the archive: the lists are renewed.
    world.security.has("1.0+deb12u2")
    done = world.fetch()
    assert done.returncode == 0 and "1.0+deb12u2" in done.stdout, done
    assert world.unpacked() == "1.0+deb12u2"
    # There is nothing newer: nothing is fetched.
    shutil.rmtree(world.folder / "www/security/pool")
    assert world.fetch().returncode == 0


def test_an_older_version_is_refused(world):
    world.security.has("1.0+deb12u1")
    world.set_up()
    assert world.fetch().returncode == 0
    world.security.has("1.0+deb12u2", without=["1.0+deb12u2"])
    done = world.fetch()
    assert done.returncode != 0, done
    assert "small 1.0+deb12u2, which is Debian's present version" in done.stderr
    assert "cannot be fetched" in done.stderr
    tests = world.fetch(OLD_SOURCES="1")
    assert tests.returncode == 0 and "WITHOUT the security" in tests.stdout
    assert world.unpacked() == "1.0"
    assert world.fetch().returncode != 0


def test_without_security_updates_nothing_is_the_present_version(world):
    world.set_up(security=False)
    done = world.fetch()
    assert done.returncode != 0 and "security updates" in done.stderr, done
