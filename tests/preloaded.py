"""Starts pytest from a process that has loaded pytest and boto3 already.

Loading them takes a second, and run.py starts two hundred files of Python tests. Each file
still has a process of its own. It is forked by a launcher, which runs one at a time.
"""
import gc
import importlib
import json
import os
import runpy
import subprocess
import sys
import tempfile
from typing import NoReturn


class Launcher:
    """Ends when the process that made it ends."""

    def __init__(self) -> None:
        self.process = subprocess.Popen(
            [sys.executable, "-B", "-X", "faulthandler", os.path.abspath(__file__)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def start(self, arguments: list[str], folder: str, env: dict[str, str], output: str) -> int:
        """Starts pytest in @folder, printing to the file @output. Returns its process ID."""
        print(json.dumps([arguments, folder, env, output]), file=self.process.stdin, flush=True)
        return int(self._answer())

    def wait(self) -> tuple[int, float]:
        """Returns the exit status of that process, and its seconds of a processor."""
        status, seconds = self._answer().split()
        return int(status), float(seconds)

    def _answer(self) -> str:
        assert self.process.stdout
        return self.process.stdout.readline() or sys.exit("the launcher of pytest has ended")


def wait_for(pid: int) -> tuple[int, float]:
    """Returns the exit status of the child @pid, and its seconds of a processor."""
    _, status, usage = os.wait4(pid, 0)
    return os.waitstatus_to_exitcode(status), usage.ru_utime + usage.ru_stime


def become_pytest(arguments: list[str], folder: str, env: dict[str, str], output: str) -> NoReturn:
    """Does what `python3 -m pytest` would do in a new process."""
    with open(os.devnull, "rb") as nothing, open(output, "wb") as file:
        for descriptor, source in enumerate((nothing, file, file)):
            os.dup2(source.fileno(), descriptor)
    os.chdir(folder)
    os.environ.clear()
    os.environ.update(env)
    tempfile.tempdir = None  # so that it looks at TMPDIR again
    sys.path[0], sys.argv[1:] = folder, arguments
    # Each file would otherwise compile the rigs anew. Its children still write nothing.
    sys.dont_write_bytecode = False
    runpy.run_module("pytest", run_name="__main__", alter_sys=True)
    sys.exit()


def serve() -> None:
    importlib.import_module("pytest")
    # The default session keeps S3's model. Without keys, it would look for some.
    importlib.import_module("boto3").client("s3", region_name="us-east-1", aws_access_key_id="-",
                                            aws_secret_access_key="-")
    gc.freeze()  # or each child's garbage collector would copy all these pages
    while line := sys.stdin.readline():
        pid = os.fork()
        if pid == 0:
            become_pytest(*json.loads(line))
        print(pid, flush=True)
        print(*wait_for(pid), flush=True)


if __name__ == "__main__":
    serve()
