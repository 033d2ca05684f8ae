"""Two ways for a test not to wait for a server's background jobs.

    run_job(server, "lifecycle")    # one round, as an operator asks for it

    clock = JobClock(folder)        # for retries, and for jobs that hand work to each other
    server = Server(job_clock=clock)
    clock.advance(60)               # each job's wait is a minute shorter
    clock.advance_until(check)

Neither moves a safeguard, such as --gc-delay, or the time of day (wall_clock.py).
"""
import json
import os
import struct
import tempfile

from rig.util import eventually


def run_job(server, *names):
    """Runs a round of each job in turn. A request costs a tenth of starting the command."""
    for name in names:
        answer = {"done": False}
        while not answer["done"]:
            again = [("request", str(answer["request"]))] if "request" in answer else []
            reply = server.raw().request("POST", path="/-/jobs/run", query=[("name", name), ("wait", "true"), *again])
            assert reply.status == 200, reply
            answer = json.loads(reply.body)


class JobClock:
    """It works only with the program that @program names, which is never released."""

    def __init__(self, folder):
        handle, self.path = tempfile.mkstemp(prefix="job-clock.", dir=folder)
        os.close(handle)
        self.ahead_ms = 0
        self.advance(0)

    @staticmethod
    def program(godwit):
        path = os.path.join(os.path.dirname(godwit), "tests/godwit-advancing")
        assert os.path.exists(path), f"make {os.path.relpath(path)} first"
        return path

    def env(self):
        return {"GODWIT_TEST_JOB_CLOCK": self.path}

    def advance(self, seconds):
        self.ahead_ms += round(seconds * 1000)
        with open(self.path, "r+b") as file:
            file.write(struct.pack("=Q", self.ahead_ms))

    def advance_until(self, check, step=60, **more):
        """Like eventually, but advances by @step seconds after each look that fails."""
        return eventually(lambda: check() or self.advance(step), **more)
