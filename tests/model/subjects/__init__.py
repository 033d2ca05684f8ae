"""A module for each subject, with its steps and checks."""
import importlib
import pkgutil

from model.rules import Scope


def load():
    """Returns the Scope of each subject, by its name."""
    names = sorted(module.name for module in pkgutil.iter_modules(__path__))
    return {name: getattr(importlib.import_module(f"{__name__}.{name}"), "SCOPE", Scope()) for name in names}
