"""Kills a program without losing what it has counted for `make coverage`."""
import contextlib
import os
import signal
import subprocess

# A process that is stopped, or whose handler waits for a lock, never writes its counts.
WRITING_SECONDS = 5


def kill(process: subprocess.Popen[bytes]) -> None:
    if "KEEP_COUNTS" in os.environ:
        process.send_signal(signal.SIGPWR)  # for tests/covered.c
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(WRITING_SECONDS)
        if process.returncode == -signal.SIGPWR:  # A program without counts, such as a release, has no handler.
            process.returncode = -signal.SIGKILL
    process.kill()
