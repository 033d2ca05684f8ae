"""Cuts the power of a mounted file system. It works for ext4, XFS and F2FS, and needs root."""
import fcntl
import os
import struct

SHUTDOWN, WITHOUT_LOG = 0x8004587D, 2  # FS_IOC_SHUTDOWN and FS_SHUTDOWN_FLAGS_NOLOGFLUSH


def stop_writing(path):
    """From now on, the file system of @path has only what the kernel has written to its disk."""
    fd = os.open(path, os.O_RDONLY)
    try:
        fcntl.ioctl(fd, SHUTDOWN, struct.pack("I", WITHOUT_LOG))
    finally:
        os.close(fd)
