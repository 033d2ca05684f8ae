"""A module for each subject, with its steps and checks."""
import importlib
import pkgutil

NAMES = sorted(module.name for module in pkgutil.iter_modules(__path__))


def load():
    for name in NAMES:
        importlib.import_module(f"{__name__}.{name}")
