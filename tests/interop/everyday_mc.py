#!/usr/bin/env python3
"""Runs the everyday commands of MinIO's mc against a real MinIO and against Godwit.

    tests/interop/everyday_mc.py --minio PATH --mc PATH

A command must succeed or fail on both, and leave the same buckets, versions, bytes, metadata and tags.
One that begins with "=" must also print the same, apart from times and ids. After "=>" stands what
mc must say when Godwit refuses the command.
"""
import argparse
import hashlib
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
import zipfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
os.environ.setdefault("GODWIT", str(ROOT / "build/godwit"))
sys.path.insert(0, str(ROOT / "tests"))
from rig.s3.s3http import S3  # noqa: E402
from rig.server import free_port  # noqa: E402
from rig.util import eventually  # noqa: E402

KEYS = ("minio-root", "minio-secret")
PATIENCE_SECONDS = 30
COMMANDS = """
=ready s
ping s --count 1
=mb s/one
=mb --ignore-existing s/one
=mb --with-lock s/locked
=ls s
cp files/a.txt s/one --tags state=new&by=me --attr Colour=red;Cache-Control=no-cache
cp -r files s/one
cp s/one/a.txt s/one/copy.txt
mv s/one/copy.txt s/one/moved.txt
put files/a.txt s/one/put.txt
get s/one/put.txt got.txt
pipe s/one/piped
=cat s/one/a.txt
=cat --offset 2 s/one/a.txt
=head -n 1 s/one/a.txt
=ls -r s/one
=ls --incomplete s/one
=tree -f s/one
=du s/one
stat s/one/a.txt
stat s/one
=find s/one --name *.txt
=find s/one --tags state=new
=find s/one --metadata X-Amz-Meta-Colour=red
=find s/one --metadata content-type=text/plain
mirror -a files s/one/mirror
=mirror -a --dry-run files s/one/mirror
=diff files s/one/mirror
mirror -a s/one/mirror s/one/second
mirror --remove --overwrite files/sub s/one/mirror
=tag set s/one/put.txt k=v
=tag list s/one/put.txt
=tag remove s/one/put.txt
=tag set s/one k=v
=tag list s/one
share download s/one/a.txt
share upload s/one/up
=anonymous set download s/one/files
=anonymous list s/one
=anonymous set none s/one/files
=anonymous set public s/one
=anonymous get s/one
=anonymous set none s/one
=rm s/one/moved.txt
=rm -r --force s/one/second
=version enable s/one
=version info s/one
rm s/one/a.txt
undo s/one/a.txt
cp files/sub/b.txt s/one/a.txt
ls --versions s/one
stat --versions s/one/a.txt
=find s/one --versions --tags state=new
rm --versions --force s/one/put.txt
=version suspend s/one
ilm rule add s/one --expire-days 30 --prefix tmp/
ilm rule add s/one --noncurrent-expire-days 7 --expire-delete-marker
=ilm rule export s/one
ilm rule ls s/one
=ilm rule rm --all --force s/one
cp files/a.txt s/locked
=retention set --default governance 1d s/locked
=retention info --default s/locked
=retention set governance 2d s/locked/a.txt
=legalhold set s/locked/a.txt
=legalhold info s/locked/a.txt
=legalhold clear s/locked/a.txt
rm --versions --force s/locked/a.txt
=retention clear s/locked/a.txt
rm --versions --force --bypass s/locked/a.txt
=quota set s/one --size 1GiB
=quota info s/one
=quota clear s/one
=event ls s/one
encrypt info s/one
replicate ls s/one
admin info s
=admin user add s ann ann-secret
ls ann/one
=admin policy create s one policy.json
=admin policy attach s one --user ann
=ls ann/one
=admin group add s staff ann
=admin policy attach s readwrite --group staff
=admin group info s staff
=admin user ls s
=admin user info s ann
=ls ann
cp files/a.txt ann/one/files/hers.txt
=admin user svcacct add s ann --access-key service --secret-key service-secret
admin user svcacct ls s ann
=admin user svcacct rm s service
admin accesskey create s ann
=admin user disable s ann
ls ann/one
=admin user enable s ann
=admin policy detach s one --user ann
=admin policy rm s one
=admin user rm s ann
=admin group rm s staff
cp all.zip s/one
watch s/one => `Watch` is not supported
watch s => `Watch` is not supported
ls --zip s/one/all.zip/ => x-minio-extract
cat --zip s/one/all.zip/inner => 501 Not Implemented
sql --query "select * from s3object" s/one/files/c.csv => select
version enable s/one --excluded-prefixes tmp/ => ExcludedPrefixes
version enable s/one --exclude-folders => ExcludeFolders
ilm rule add s/one --expire-days 3 --expire-all-object-versions => ExpiredObjectAllVersions
rm --force --purge s/one/files => x-minio-force-delete
admin config set s api requests_max=10 => config
admin service restart s --json => service
ilm tier ls s => godwit class
rb s/one
=rb --force s/one
=rb s/locked
"""
VARYING = re.compile(r'\d{4}-\d\d-\d\d[ T][\d:.]+Z?|127.0.0.1:\d+|"ID": ?"\w+"')


class Store:
    def __init__(self, program, mc, top, name):
        self.mc_path, self.folder, port = mc, top / name, free_port()
        self.folder.mkdir()
        (self.folder / "minio").symlink_to(os.path.abspath(program))
        self.env = {"HOME": str(self.folder), "PATH": os.environ["PATH"], "MINIO_UPDATE": "off",
                    "MINIO_ROOT_USER": KEYS[0], "MINIO_ROOT_PASSWORD": KEYS[1], "MINIO_BROWSER": "off",
                    "MC_HOST_s": f"http://{KEYS[0]}:{KEYS[1]}@127.0.0.1:{port}",
                    "MC_HOST_ann": f"http://ann:ann-secret@127.0.0.1:{port}"}
        self.s3 = S3("127.0.0.1", port, *KEYS)
        self.process = subprocess.Popen(["./minio", "server", "--address", f"127.0.0.1:{port}", "data"],
                                        env=self.env, cwd=self.folder, stdout=subprocess.DEVNULL,
                                        stderr=subprocess.DEVNULL)

    def mc(self, command):
        try:
            done = subprocess.run([self.mc_path, *shlex.split(command)], env=self.env, cwd=self.folder.parent,
                                  input="piped", stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                  timeout=PATIENCE_SECONDS, check=False)
        except subprocess.TimeoutExpired:
            return None, "it does not end"
        return done.returncode, sorted(VARYING.sub("", done.stdout).splitlines())

    def version(self, bucket, row):
        key, which = row.findtext("Key"), {"versionId": row.findtext("VersionId")}
        got = self.s3.get(bucket, key, query=which)
        tags = self.s3.get(bucket, key, query={**which, "tagging": ""}).xml.iter("Tag")
        # mc-attrs holds the time at which the file was last read.
        headers = {name: value for name, value in got.headers.items() if re.match(
            "x-amz-meta-(?!mc-attrs)|content-type|cache-control|x-amz-object-lock-(mode|legal)", name)}
        return (bucket, key, row.findtext("IsLatest"), hashlib.sha256(got.body).hexdigest()[:8],
                *sorted(headers.items()), *sorted("=".join(tag.itertext()) for tag in tags),
                self.s3.head(bucket, key, sign=False).status)

    def content(self):
        buckets = {name.text for name in self.s3.request("GET").xml.iter("Name")}
        return buckets | {self.version(bucket, row) for bucket in buckets
                          for row in self.s3.request("GET", bucket, query={"versions": ""}).xml.iter("Version")}


def differences(minio, godwit):
    known = set()
    for line in COMMANDS.strip().splitlines():
        command, _, refusal = line.lstrip("=").partition(" => ")
        status, said = godwit.mc(command)
        if refusal and refusal not in str(said):
            yield f"mc {command}: is not refused by name: {said}"
        elif not refusal:
            theirs = minio.mc(command)
            if status != theirs[0] or (line.startswith("=") and said != theirs[1]):
                yield f"mc {command}:\n  MinIO  {theirs}\n  Godwit {status, said}"
        ours, theirs = godwit.content() - known, minio.content() - known
        if ours != theirs:
            yield f"mc {command} leaves\n  MinIO  {theirs - ours}\n  Godwit {ours - theirs}"
            known |= ours ^ theirs


def write_files(top):
    (top / "files/sub").mkdir(parents=True)
    for name, text in ("a.txt", "one\ntwo\n"), ("sub/b.txt", "three\n"), ("c.csv", "a,b\n1,2\n"):
        (top / "files" / name).write_text(text)
    (top / "policy.json").write_text(json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": ["s3:*"], "Resource": ["arn:aws:s3:::one/*"]}]}))
    with zipfile.ZipFile(top / "all.zip", "w") as archive:
        archive.writestr("inner", "text")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minio", required=True)
    parser.add_argument("--mc", required=True)
    options = parser.parse_args()
    count, stores = 0, []
    with tempfile.TemporaryDirectory() as folder:
        top = pathlib.Path(folder)
        write_files(top)
        try:
            for name, program in ("theirs", options.minio), ("ours", os.environ["GODWIT"]):
                stores.append(Store(program, os.path.abspath(options.mc), top, name))
                eventually(lambda: stores[-1].mc("ls s")[0] == 0)
            for count, difference in enumerate(differences(*stores), 1):
                print(difference, flush=True)
        finally:
            for store in stores:
                store.process.kill()
                store.process.wait()
    print(f"{count} differences in {len(COMMANDS.strip().splitlines())} commands")
    return count > 0


if __name__ == "__main__":
    sys.exit(main())
