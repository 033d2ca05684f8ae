"""Which subjects and which setting a seed gets.

A trait is a subject, such as "links", or a value of a setting, such as "peer=minio". A scene is the
traits of one history. It has few subjects, so that their steps meet often. A plan is a list of
scenes in which every pair of traits occurs, unless a subject's Scope excuses that pair.
"""
import itertools
import random

from model import subjects

ALWAYS = ("health", "objects")
WIDTH = 5  # the most subjects of a scene, beside those
SEEDS_PER_PLAN = 1000

SCOPES = subjects.load()
VALUES = {name: [f"{name}={value}" for value in values]
          for scope in SCOPES.values() for name, values in scope.settings.items()}
DEFAULTS = {name: values[0] for scope in SCOPES.values() for name, values in scope.settings.items()}
NEEDS = {trait: set(words.split()) for scope in SCOPES.values() for trait, words in scope.needs.items()}
# A value requires the subject that declares its setting.
REQUIRES = {subject: scope.requires.split() for subject, scope in SCOPES.items()} | {
    trait: [subject] for subject, scope in SCOPES.items() for name in scope.settings for trait in VALUES[name]}
TRAITS = list(REQUIRES)
EXCUSED = {frozenset(pair): why for scope in SCOPES.values() for names, why in scope.excused.items()
           for pair in itertools.product(*(side.split() for side in names.split(" with ")))}


def pairs_of(traits):
    return set(map(frozenset, itertools.combinations(traits, 2)))


CLASHES = set(EXCUSED).union(*map(pairs_of, VALUES.values()))


def needs(traits):
    return set().union(*(NEEDS.get(trait, ()) for trait in traits))


def with_required(traits):
    """Each trait comes after those that it requires, which is also the order in which hooks run."""
    return list(dict.fromkeys(each for trait in traits for each in [*with_required(REQUIRES[trait]), trait]))


def spell(scene):
    """Returns the first line of a history."""
    names = with_required([*ALWAYS, *sorted(SCOPES.keys() & scene)])
    return " ".join(names + [trait for trait in TRAITS if trait in scene and trait not in names])


class Planner:
    """Every scene has the traits @wanted and at most @width subjects, and needs nothing @lacking."""

    def __init__(self, wanted=(), lacking=(), width=WIDTH):
        self.base, self.lacking = with_required([*ALWAYS, *wanted]), set(lacking)
        self.most_subjects = max(len(ALWAYS) + width, len(SCOPES.keys() & self.base))
        if not (self.extend([], *self.base) and self.fill_settings(self.base)):
            raise ValueError(f"no history with {' and '.join(wanted)} can run here")
        self.pairs = {pair for pair in pairs_of(TRAITS) if self.extend(self.base, *pair)}

    def extend(self, scene, *traits):
        """Returns @scene with the @traits, or None if they do not fit."""
        new = [trait for trait in with_required(traits) if trait not in scene]
        larger = scene + new
        if needs(new) & self.lacking or len(SCOPES.keys() & larger) > self.most_subjects:
            return None
        return None if CLASHES.intersection(map(frozenset, itertools.product(new, larger))) else larger

    def fill_settings(self, scene, prefer=list):
        """Returns @scene with a value for each of its settings, or None if no values fit."""
        unset = (VALUES[name] for subject in scene if subject in SCOPES for name in SCOPES[subject].settings
                 if set(VALUES[name]).isdisjoint(scene))
        if not (values := next(unset, None)):
            return scene
        choices = prefer(filter(None, (self.extend(scene, value) for value in values)))
        return next(filter(None, (self.fill_settings(choice, prefer) for choice in choices)), None)

    def scene_around(self, pair, unmet, dice):
        """Adds to @pair whatever makes the most @unmet pairs meet."""
        def best_first(choices):
            return sorted(choices, key=lambda scene: (-len(pairs_of(scene) & unmet), dice.random()))

        scene = self.extend(self.base, *pair)
        while True:
            choices = best_first(filter(None, (self.extend(scene, name) for name in SCOPES if name not in scene)))
            if not (larger := next(filter(self.fill_settings, choices), None)):
                return self.fill_settings(scene, best_first)
            scene = larger

    def plan(self, number):
        dice, unmet, plan = random.Random(number), set(self.pairs), []
        for pair in dice.sample(sorted(map(sorted, unmet)), len(unmet)):
            if frozenset(pair) in unmet and (scene := self.scene_around(pair, unmet, dice)):
                plan.append(scene)
                unmet -= pairs_of(scene)
        return plan

    def heads(self, first):
        """Yields each seed from @first on, with the first line of its history."""
        for seed in itertools.count(first):
            number, place = divmod(seed, SEEDS_PER_PLAN)
            if seed == first or place == 0:
                plan = self.plan(number)
            yield seed, spell(plan[place % len(plan)])


def describe(pairs):
    """Yields lines in the form of an excuse, which name each of the @pairs once."""
    for place, trait in enumerate(TRAITS):
        if others := [other for other in TRAITS[place + 1:] if frozenset((trait, other)) in pairs]:
            yield f"{trait} with {' '.join(others)}"
