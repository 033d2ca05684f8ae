#!/usr/bin/python3
"""Draws text at random, to be read by somebody who is new to the code: does any
of it need a second reading?

usage: tests/sample_words.py SEED

Prints 20 messages (errors, log lines, help), 20 comments of headers that another
folder includes, and 40 paragraphs of the README and the manual.
"""
import glob
import os
import random
import re
import sys

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), ".."))
FORMATS = ("DISK.md", "WIRE.md", "SEAL.md")
TOKEN = re.compile(r"""/\*.*?\*/|'(?:\\.|[^'\\])'|(?:"(?:\\.|[^"\\\n])*"\s*)+""", re.S)
COMMENT = re.compile(r"^([^\n]*?)/\* (?!----)(.*?)\*/(?=[^\n]*\n([^\n]*))", re.S | re.M)


def read(path):
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read()


def sources():
    return sorted(path for path in glob.glob("**/*.[ch]", root_dir=ROOT, recursive=True)
                  if not path.startswith(("build", "tests", "bench", "packaging")))


def manual():
    """The pages of docs/ that describe no format."""
    return sorted(path for path in glob.glob("docs/*.md", root_dir=ROOT)
                  if os.path.basename(path) not in FORMATS)


def messages():
    """String literals of four words or more that are not SQL, XML, JSON or a key's label."""
    for path in sources():
        code = read(path).replace("\\\n", "\n")  # a literal may go on in a macro's next line
        for token in TOKEN.findall(re.sub(r"_Static_assert\(.*?\);", "", code, flags=re.S)):
            text = re.sub(r'"\s+"', "", token.strip())[1:-1]
            if token[0] == '"' and len(re.findall(r"\b[a-z]+ ", text)) >= 3 and \
                    not re.search(r'SELECT|INSERT|UPDATE|DELETE F|CREATE|WHERE| FROM |</|\\":', text) \
                    and not re.fullmatch(r"godwit [a-z ]+ 1(\\n)?", text):
                yield path, text


def header_comments():
    """Comments on lines of their own, and those of five words or more after code."""
    shared = {header for path in sources()
              for header in re.findall(r'#include "(\w+/[\w/]+\.h)"', read(path))
              if header.split("/")[0] != path.split("/")[0]}
    for path in sorted(shared):
        for before, comment, below in COMMENT.findall(read(path)):
            text = " ".join(re.sub(r"\n +\*", " ", comment).split())
            if not before.strip() or len(text.split()) >= 5:
                yield path, text + "\n    " + (before.strip() or below.strip())


def paragraphs():
    """Items of lists and rows of tables count as paragraphs; code does not."""
    for path in ["README.md", *manual()]:
        for block in re.split(r"\n\n+|\n(?=- |\| |\d\. )", read(path)):
            if not block.startswith(("    ", "#", "<!--")) and \
                    len(re.findall(r"\b[a-z]{2,} ", block)) >= 12:
                yield path, " ".join(block.split())


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    chance = random.Random(sys.argv[1])
    for kind, count in (messages, 20), (header_comments, 20), (paragraphs, 40):
        found = list(kind())
        print(f"\n{kind.__name__}: {count} of {len(found)}")
        for number, (path, text) in enumerate(chance.sample(found, count), 1):
            print(f"{number}. {path}: {text}")


if __name__ == "__main__":
    main()
