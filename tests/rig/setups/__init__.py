"""The set-up in which this run's tests meet their store: SETUP=cluster, proxy or names.

Without that variable, a store is one server at 127.0.0.1. stores.py has the set-ups, and
choice.py decides which tests run in them. This file has what clients must know.
"""
import os

NAME = os.environ.get("SETUP", "")
REGION = "eu-central-1" if NAME == "proxy" else "us-east-1"

# The ports at which nginx answers for a store, each with the file to trust there, or None.
fronts: dict[int, str | None] = {}
# What each child process needs in its environment to reach a store.
variables: dict[str, str] = {}


def excuse(reason: str) -> None:
    """Ends a test that cannot apply in this set-up."""
    import pytest  # The benchmarks use the rigs without it.
    pytest.skip(f"excused: {reason}")
