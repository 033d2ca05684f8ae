"""Waits until a condition holds in a cluster."""
import time


def until(what, timeout=120):
    end = time.monotonic() + timeout
    while not what():
        assert time.monotonic() < end
        time.sleep(0.2)


def await_true(check, what, seconds=60):
    until = time.monotonic() + seconds
    while not check():
        assert time.monotonic() < until, what
        time.sleep(0.2)
