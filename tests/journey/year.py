#!/usr/bin/env python3
"""A year in a small company, with default settings and real programs. usage: year.py

chapters.py says what happens, and stocktaking.py what must hold in the end. It needs root.
A failed run keeps each computer's folder, with its log.
"""
import pathlib
import shutil
import sys
import tempfile
import time

sys.path[0] = str(pathlib.Path(__file__).resolve().parent.parent)
from journey import chapters, stocktaking  # noqa: E402
from journey.company import Company  # noqa: E402
from model import peers  # noqa: E402
from rig.cluster import netlab  # noqa: E402
from rig.releases.release import LAST  # noqa: E402


def live_through(c, month, chapter):
    print(f"{time.strftime('%T')} Month {month}: {chapter.__doc__}", flush=True)
    if month != c.month:
        c.go_to(month)
        c.do_paperwork()
    chapter(c)
    c.await_deliveries()
    if c.release == chapters.THIS_BUILD:  # what the previous release gets wrong must end with the upgrade
        c.await_sites()
        c.await_health()


def main():
    if obstacle := netlab.why_not() or LAST.why_not():
        sys.exit(obstacle)
    if not peers.find("minio"):
        peers.install()
    minio = peers.find("minio") or sys.exit("minio is missing; conda-forge has it in minio-server")
    programs = {name: LAST.program(name) for name in chapters.THIS_BUILD}
    folder = pathlib.Path(tempfile.mkdtemp(prefix="godwit-journey."))
    print(f"The year begins with release {LAST.name}, in {folder}.", flush=True)
    with netlab.Lab() as lab:
        c = Company(lab, folder, programs, minio)
        for month, chapter in chapters.YEAR:
            live_through(c, month, chapter)
        stocktaking.take_stock(c)
        for computer in c.computers:
            computer.shut_down()
    shutil.rmtree(folder)


if __name__ == "__main__":
    main()
