"""Goal: no variable of the product has the shape that gcc 12 miscompiles when it zeroes local variables.

With -ftrivial-auto-var-init=zero, gcc clears the padding of a variable after it has initialized it. For a large
array it uses a loop. If that array is a member of a struct, gcc 12.2 clears the struct's later padding at offsets
that leave the array out, and so zeroes live bytes. Leave a member out of its initializer, or assign to the members.

Method: gcc's dump shows each of those loops, and whether more is cleared after it.
"""
import concurrent.futures
import glob
import os
import re
import subprocess

from rig import ROOT
from rig.server import GODWIT

from reference import read

LOOP_START = r" +(D\.\d+) = \S+ \+ \d+;\n +\S+ = \{} \+ \d+;\n +goto <D\.\d+>;\n"
LOOP_END = r" +if \(\1 != \S+\) goto <D\.\d+>; else goto <D\.\d+>;\n +<D\.\d+>:\n"
MORE_PADDING = rf" +MEM [^\n]* = (?:{{}}|0);\n|{LOOP_START.format(2)}"
SUSPECT = re.compile(rf"(?={LOOP_START.format(1)}(?:(?!{LOOP_END})[^\n]*\n)*{LOOP_END}(?:{MORE_PADDING}))")

SAMPLE = """
struct padded { void *first; char middle; void *last; };
void use(void *);
void in_a_struct(struct padded p) { struct { struct padded all[4]; char c; void *end; } v = {{p, p, p, p}, 1, 0}; use(&v); }
void twice_in_a_struct(struct padded p) { struct { struct padded a[4], b[4]; } v = {{p, p, p, p}, {p, p, p, p}}; use(&v); }
void alone(struct padded p) { struct padded v[] = {p, p, p, p}; use(v); }
void assigned(struct padded p) { struct { struct padded all[4]; char c; void *end; } v; v.all[0] = p; use(&v); }
"""


def suspect_functions(source):
    dump = subprocess.run(
        ["gcc", "-std=c2x", "-w", "-I.", f"-I{os.path.dirname(GODWIT)}", "-D_GNU_SOURCE", "-D_FILE_OFFSET_BITS=64",
         '-DGODWIT_VERSION="0"', '-DGODWIT_COMMIT="0"',
         "-ftrivial-auto-var-init=zero", "-fdump-tree-lower=stdout", "-S", "-o", os.devnull, source],
        cwd=ROOT, check=True, capture_output=True, text=True).stdout
    return [function.split()[0] for function in dump.split(";; Function ")[1:] if SUSPECT.search(function)]


def test_the_search_finds_an_array_within_a_struct(tmp_path):
    (tmp_path / "sample.c").write_text(SAMPLE)
    assert suspect_functions(tmp_path / "sample.c") == ["in_a_struct", "twice_in_a_struct"]


def test_the_product_has_no_such_variable():
    sources = [path for folder in re.search(r"^FOLDERS := (.*)", read("Makefile"), re.M)[1].split()
               for path in glob.glob(f"{folder}/**/*.c", root_dir=ROOT, recursive=True)]
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        found = dict(zip(sources, pool.map(suspect_functions, sources)))
    assert len(found) > 500
    assert {source: functions for source, functions in found.items() if functions} == {}
