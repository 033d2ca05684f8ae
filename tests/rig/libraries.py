"""Builds the shared libraries that tests preload into the programs."""
import pathlib
import subprocess


def build(source, folder, *flags):
    """Compiles the C file @source, and returns the path of the library in @folder, which has the same stem."""
    library = str(pathlib.Path(folder, pathlib.Path(source).with_suffix(".so").name))
    subprocess.run(["gcc", "-std=c23", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", library, source, *flags], check=True)
    return library
