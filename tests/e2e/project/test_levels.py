"""Goal: base/feature.h gives every command and every guide a level, and the page of maturity, the guides
and the help say what it says."""
import glob
import json
import os
import re
import subprocess

import pytest

from rig import ROOT
from rig.server import GODWIT, run_godwit

import reference
import reference_levels
import reference_reviews
import reference_trials
from reference import read
from reference_trials import Situation

FEATURES = reference_levels.features()
MEANINGS = reference_levels.meanings()
LEVELS = {entry: feature.level for feature in FEATURES for entry in feature.commands}


def verbs():
    return {command["name"]: [verb["name"] for verb in command["subcommands"]]
            for command in map(json.loads, run_godwit("help", "--json").stdout.splitlines())}


def stated(help_text):
    """Returns the level that a help gives, and the level of each exception that it names."""
    sentence, = re.findall(r"^Level: (.*?)\.$", help_text, re.M | re.S)
    own, *others = " ".join(sentence.split()).split("; ")
    return own.split()[0], [other.split(" for ", 1) for other in others]


def parts_below(name):
    return [(entry.partition(": ")[2] or entry.removeprefix(f"{name} "), level)
            for entry, level in LEVELS.items() if entry.startswith((f"{name} ", f"{name}:"))]


def test_every_row_is_read_and_has_a_known_level():
    assert list(MEANINGS) == ["stable", "beta", "experimental"]
    assert len(FEATURES) == len(re.findall(r"\bX\([A-Z]", read("base/feature.h")))
    assert {feature.level for feature in FEATURES} <= set(MEANINGS)


def test_every_command_has_one_level():
    entries = [entry for feature in FEATURES for entry in feature.commands]
    commands = {*re.findall(r"^  (\w+)  ", run_godwit("help").stdout, re.M), "godwit-edge"}
    assert len(entries) == len(set(entries))
    assert commands - set(entries) == set(), "give it a level in base/feature.h"
    with_verbs = {f"{command} {verb}" for command, names in verbs().items() for verb in names}
    assert {entry.partition(":")[0] for entry in entries} <= commands | with_verbs


def test_every_guide_has_one_level():
    listed = [guide for feature in FEATURES for guide in feature.guides]
    guides = {path for folder in ("start", "operate") for path in glob.glob(f"docs/{folder}/*.md", root_dir=ROOT)}
    assert len(listed) == len(set(listed))
    assert guides - set(listed) == set(), "give it a level in base/feature.h"


def test_the_page_of_maturity_lists_the_levels_of_the_table():
    assert reference.maturity_page() == read(reference_levels.PAGE), "run tests/reference.py"


def test_only_an_area_that_has_passed_its_trials_and_reviews_is_stable():
    assert set(reference_trials.AREAS.values()) <= {feature.name for feature in FEATURES}
    passed = {name for area, name in reference_trials.AREAS.items()
              if reference_trials.area_passes(reference_trials.rounds(area)) and reference_reviews.area_passes(area)}
    assert {feature.name for feature in FEATURES if feature.level == "stable"} <= passed


def test_the_table_of_trials_is_current():
    assert reference.trials_page() == read("bench/results/trials.md"), "run tests/reference.py"


def test_the_table_of_reviews_is_current():
    assert reference.reviews_page() == read("bench/results/reviews.md"), "run tests/reference.py"


def test_every_room_and_every_review_belongs_to_one_part():
    parts = reference_reviews.parts()
    folders = [*re.search(r"^FOLDERS := (.*)", read("Makefile"), re.M)[1].split(), "console", "python/godwit_sealed"]
    rooms = {os.path.dirname(path) for folder in folders for kind in ("[ch]", "js", "py")
             for path in glob.glob(f"{folder}/**/*.{kind}", root_dir=ROOT, recursive=True)}
    assert sorted(room for part in parts for room in part.rooms) == sorted(rooms), "see tests/reviews/parts.txt"
    assert {area for part in parts for area in part.areas} == set(reference_trials.AREAS)
    assert sum(len(reference_reviews.reviews(part)) for part in parts) == len(list(reference_reviews.FOLDER.rglob("*.*"))) - 1


@pytest.mark.parametrize("reviews, passes", [
    ([], False),
    ([[Situation("ordinary", "A")]], False),
    ([[Situation("ordinary", None)], [Situation("ordinary", "A")]], False),
    ([[Situation("ordinary", "A")], [Situation("ordinary", "B"), Situation("slip", "A")]], True)])
def test_the_gate_needs_a_last_review_without_a_fault_of_rank_a_in_ordinary_use(reviews, passes):
    assert reference_reviews.part_passes(reviews) == passes


CLEAN = [Situation("ordinary", None)] * 60 + [Situation("slip", None)] * 20


@pytest.mark.parametrize("last, passes", [
    (CLEAN, True), (CLEAN[1:], False), (CLEAN[:-1], False),
    ([*CLEAN, Situation("ordinary", "C"), Situation("slip", "B"), Situation("rare", "A")], True),
    ([*CLEAN, Situation("ordinary", "B")], False), ([*CLEAN, Situation("slip", "A")], False)])
def test_the_gate_needs_two_whole_rounds_in_a_row_without_a_serious_fault(last, passes):
    assert reference_trials.area_passes([[], CLEAN, last]) == reference_trials.area_passes([[], last, CLEAN]) == passes
    assert not reference_trials.area_passes([CLEAN, last])


def test_a_section_on_an_experimental_feature_says_so():
    for feature in FEATURES:
        for page, _, anchor in (guide.partition("#") for guide in feature.guides if "#" in guide):
            section, = (text for heading, _, text in (part.partition("\n") for part in re.split(r"\n#+ ", read(page)))
                        if reference.anchor(heading) == anchor)
            assert ("experimental" in section) == (feature.level == "experimental"), f"{page}#{anchor}"


def test_the_help_of_each_command_and_verb_gives_its_level():
    for command, names in verbs().items():
        for name in (command, *(f"{command} {verb}" for verb in names)):
            level, others = stated(run_godwit(*name.split(), "--help").stdout)
            assert level == LEVELS.get(name, LEVELS[command]), name
            expected = {}
            for part, its_level in parts_below(name):
                if its_level != level:
                    expected.setdefault(its_level, []).append(part)
            assert dict(others) == {key: " and ".join(parts) for key, parts in expected.items()}, name


def test_the_agents_help_gives_its_levels():
    edge = os.path.join(os.path.dirname(GODWIT), "godwit-edge")
    level, others = stated(subprocess.run([edge, "help"], check=True, text=True, capture_output=True).stdout)
    assert level == LEVELS["godwit-edge"]
    assert [(part, its_level) for its_level, part in others] == parts_below("godwit-edge")
