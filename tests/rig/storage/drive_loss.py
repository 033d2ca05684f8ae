"""The loss of a drive under a running server."""
import os
import shutil


def destroy(folder):
    """Removes the folder at one stroke. The server writes its marks and its mirror unasked,
    and would put files back into a folder that is being emptied."""
    os.rename(folder, folder + ".lost")
    shutil.rmtree(folder + ".lost")
