"""Runs a command on a terminal, as a person or a script would start it."""
import os
import subprocess

from rig.server import environment

# A shell that a person types at has job control, which -m switches on.
TYPED = ("bash", "-mc", '"$@"; exit', "-")
# These have a terminal too, but perhaps nobody who answers.
UNATTENDED = {
    "in a script": ("bash", "-c", '"$@"; exit', "-"),
    "by ssh -t or docker run -t": ("env", "_=godwit"),
    "by sudo or an init process": ("bash", "-mc", 'env -u _ "$@"; exit', "-"),
    "in the background": ("bash", "-mc", '"$@" & wait $!', "-"),
    "with its errors in a file": ("bash", "-mc", '"$@" 2>/dev/null; exit', "-"),
}


def on_terminal(answer, command, how=TYPED, **variables):
    """Types @answer, and returns the exit status and what the terminal showed."""
    keyboard, terminal = os.openpty()
    try:
        os.write(keyboard, answer)
        done = subprocess.run(["setsid", "--ctty", "--wait", *how, *command], stdin=terminal,
                              stdout=terminal, stderr=terminal, timeout=120,
                              env=environment(**variables))
        os.write(terminal, b"\0")  # a terminal passes its output on in pieces
        shown = b""
        while not shown.endswith(b"\0"):
            shown += os.read(keyboard, 4096)
        return done.returncode, shown
    finally:
        os.close(keyboard)
        os.close(terminal)
