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
    (["user"], "The parameter `user`\n  of `GET /-/keys`", "- `GET /-/keys`\n- `user` of `GET /-/site`"),
    (["count"], "`count` of `GET /-/keys`", "`GET /-/keys`\n\n`count` of `godwit key ls`"),
    (["godwit_wait"], "`godwit_wait`", "`godwit_waits`"),
    (["drive"], "`drive` of `godwit_wait`", "`drive` of `godwit_up`"),
    (["age"], "`keys[].age` of `godwit key ls`", "`keys`, `--age` and `godwit key ls`"),
    (["age"], "`age` of `godwit key ls --json`", "`age` of `godwit user ls`"),
    (["age number"], "`age` of `godwit key ls`", "`number` of `godwit key ls`"),
    ([".keys"], "`keys` of `godwit key ls`", "`keys[].age` of `godwit key ls`"),
])
def test_only_its_own_name_announces_a_change(gone, enough, too_little):
    present = {line for line in PROMISED if not any(part in line for part in gone)}
    assert unannounced(PROMISED, present, names_in(enough)) == set()
    assert unannounced(PROMISED, present, names_in(too_little)) == PROMISED - present != set()
