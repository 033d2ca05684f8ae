"""Decides which names of objects may become files. Whoever can write to a bucket chooses them."""
import re
import unicodedata
from collections import defaultdict
from collections.abc import Sequence

_COMPONENT_UNITS_MAX = 255  # bytes of UTF-8, or units of UTF-16 on Windows
# Microsoft's "Naming Files, Paths, and Namespaces".
_WINDOWS_CHARACTER = re.compile(r'[<>:"\\|?*\x00-\x1f]')
_WINDOWS_DEVICE = re.compile(r"(CON|PRN|AUX|NUL|CONIN\$|CONOUT\$|(COM|LPT)[0-9¹²³]) *(\..*)?", re.IGNORECASE)
# macOS ignores these when it compares names on HFS+.
_IGNORED = re.compile("[\u200c-\u200f\u202a-\u202e\u206a-\u206f\ufeff]")


def _component_fault(component: str, platform: str) -> str | None:
    if _IGNORED.sub("", component) in ("", ".", ".."):
        return f"its name has the component {component!r}"
    if re.search("[\0\ud800-\udfff]", component):
        return "its name contains a NUL, or is not valid UTF-8"
    windows = platform in ("win32", "cygwin")
    units = len(component.encode("utf-16-le")) // 2 if windows else len(component.encode())
    if units > _COMPONENT_UNITS_MAX:
        return f"a component of its name is longer than the system's limit of {_COMPONENT_UNITS_MAX}"
    if windows and (found := _WINDOWS_CHARACTER.search(component)):
        return f"Windows forbids {found[0]!r} in a name"
    if windows and component.endswith((".", " ")):
        return "Windows forbids a dot or a space at the end of a name"
    if windows and _WINDOWS_DEVICE.fullmatch(component):
        return f"Windows reserves the name {component!r} for a device"
    return None


def _folded(name: str) -> str:
    """Equal for names that Windows, which compares upper case, or macOS takes for the same."""
    decomposed = unicodedata.normalize("NFD", _IGNORED.sub("", name))
    return unicodedata.normalize("NFD", decomposed.upper().casefold())


def _uses(name: str) -> list[str]:
    """The folders that `name` needs, each with a slash at its end, and then the file itself."""
    return [name[:slash.end()] for slash in re.finditer("/", name)] + [name]


def faults(names: Sequence[str], platform: str) -> dict[str, str]:
    """Returns the reason for each relative name that must not be written on this `sys.platform`.

    Names that collide are refused on every system, because any system can mount a disk that
    ignores case.
    """
    found: dict[str, str] = {}
    seen = set()
    spellings = defaultdict[str, set[str]](set)
    for name in names:
        if name in seen:
            found[name] = "another object has the same name"
        seen.add(name)
        if fault := next(filter(None, (_component_fault(part, platform) for part in name.split("/"))), None):
            found[name] = fault
            continue
        for use in _uses(name):
            spellings[_folded(use.rstrip("/"))].add(use)
    for name in seen - found.keys():
        for use in _uses(name):
            if other := next((s for s in spellings[_folded(use.rstrip("/"))] if s != use), None):
                found[name] = f"{use!r} collides with {other!r}"
    return found
