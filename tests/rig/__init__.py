"""What tests and benchmarks share: servers, clients, mocks and faults, by subject."""
import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]


def as_program(module):
    """The words that run the @module of this package as a program, from any folder."""
    return ["env", f"PYTHONPATH={ROOT / 'tests'}", sys.executable, "-B", "-m", f"rig.{module}"]
