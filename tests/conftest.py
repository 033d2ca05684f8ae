"""Marks the tests of slow-cases.txt as slow."""
import pytest

from rig import ROOT, slow_cases


@pytest.hookimpl(tryfirst=True)  # before pytest chooses by the marks
def pytest_collection_modifyitems(items):
    for case in slow_cases.read():
        path = ROOT / "tests" / case.file
        for item in items:
            if item.path == path and slow_cases.has(case, item.name):
                item.add_marker(pytest.mark.slow)
