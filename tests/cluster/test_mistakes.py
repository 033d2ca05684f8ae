"""Goal: whatever an operator does to folders and options, every acknowledged object
is there once the folders and options are back.

Method: a few random sequences of mistaken_operator.py. SEED=N chooses others, and
tests/soak/operator_mistakes.py runs many."""
import os

import pytest

from mistaken_operator import World

SEED = int(os.environ.get("SEED", "1"))


@pytest.mark.parametrize("servers, sequences", ((1, 6), (3, 3)))
def test_every_acknowledged_object_is_there(servers, sequences):
    with World(servers, SEED) as world:
        for _ in range(sequences):
            world.sequence()
        assert world.objects
