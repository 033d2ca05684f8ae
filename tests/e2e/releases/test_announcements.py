"""Goal: the test of the interface excuses a missing line only if the changelog names it.

Method: small interfaces, from which one thing is taken at a time."""
import pytest

from rig.releases.changelog import names_in, unannounced

PROMISED = {
    "command godwit key", "command godwit key ls", "flag godwit key --watch", "flag godwit key --no-watch",
    "json one: help: .options", "json one: help: .options.watch string",
    "route GET /-/keys", "parameter GET /-/keys user", "json GET /-/keys: .count",
    "metric godwit_wait histogram", "series godwit_wait_sum", "label godwit_wait_sum drive",
    "json one: key ls: .keys", "json one: key ls: .keys[].age", "json one: key ls: .keys[].age number"}


@pytest.mark.parametrize("gone, enough, too_little", [
    (["watch"], "`godwit key ls --watch`", "--watch, `--watch-leave` and `godwit key`"),
    (["no-watch"], "`--no-watch`", "`--watch`"),
    (["key ls"], "`godwit key ls`", "`godwit key`, `ls` and `godwit user ls`"),
    (["godwit key", "key ls"], "`godwit key`", "`key`"),
    (["/-/keys"], "`GET /-/keys`", "`GET /-/keys/old`"),
    (["user"], "`GET /-/keys?user`", "`GET /-/keys` and a user"),
    (["godwit_wait"], "`godwit_wait`", "`godwit_waits`"),
    (["drive"], "`drive`", "`godwit_wait`"),
    (["age"], "`keys[].age`", "`keys`, `--age` and `godwit key ls`"),
    (["age number"], "`age`", "`number`"),
    ([".keys"], "`keys`", "`keys[].age`"),
])
def test_only_its_own_name_announces_a_change(gone, enough, too_little):
    present = {line for line in PROMISED if not any(part in line for part in gone)}
    assert unannounced(PROMISED, present, names_in(enough)) == set()
    assert unannounced(PROMISED, present, names_in(too_little)) == PROMISED - present != set()
