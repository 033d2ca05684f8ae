"""Ends the children of a test that is killed. Each function here serves Popen's preexec_fn."""
import ctypes
import signal
import threading

PR_SET_PDEATHSIG = 1
_prctl = ctypes.CDLL(None).prctl  # looked up here, because a forked child must take no lock


def die_with_thread():
    """The child is killed when the thread that started it ends."""
    _prctl(PR_SET_PDEATHSIG, signal.SIGKILL)


def with_this_process():
    """Only the main thread lasts as long as its process, so the children of others get None."""
    return die_with_thread if threading.current_thread() is threading.main_thread() else None
