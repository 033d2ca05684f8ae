"""Goal: the judge of histories accepts what a register can do and refuses
what it cannot. Method: small histories by hand, each with its name; random
histories of a simulated register, of which each is good by its making; and
the same ones broken in one place."""
import itertools
import random
import time

import pytest

from rig.cluster.linear import (ABSENT, FAILED, OK, REFUSED, UNKNOWN, Op, Undecided,
                                check, check_key, shrink, window)


def put(value, start, end=None, outcome=OK):
    return Op(0, "put", "k", value, start, end, outcome)


def get(value, start, end):
    return Op(1, "get", "k", value, start, end)


def delete(start, end=None, outcome=OK):
    return Op(2, "delete", "k", ABSENT, start, end, outcome)


def cas(expect, value, start, end=None, outcome=OK, seen=()):
    return Op(3, "cas", "k", value, start, end, outcome, expect, seen)


GOOD = {
    "nothing at all": [],
    "a read of nothing": [get(ABSENT, 0, 1)],
    "read your write": [put("a", 0, 1), get("a", 2, 3)],
    "two reads on both sides of a long write": [
        put("a", 0, 1), put("b", 2, 9), get("a", 3, 4), get("b", 5, 6),
        get("b", 7, 8)],
    "writes at once in either order": [
        put("a", 0, 5), put("b", 0, 5), get("b", 6, 7)],
    "a value seen before its write is answered": [
        put("a", 0, 9), get("a", 1, 2)],
    "a delete and nothing after it": [
        put("a", 0, 1), delete(2, 3), get(ABSENT, 4, 5)],
    "a read at once with a delete sees either": [
        put("a", 0, 1), delete(2, 9), get("a", 3, 4), get(ABSENT, 5, 6)],
    "an unknown write that happened": [
        put("a", 0, 1), put("b", 2, outcome=UNKNOWN), get("b", 3, 4)],
    "an unknown write that did not": [
        put("a", 0, 1), put("b", 2, outcome=UNKNOWN), get("a", 3, 4)],
    "an unknown write that comes late": [
        put("a", 0, 1), put("b", 2, outcome=UNKNOWN), get("a", 3, 4),
        get("a", 50, 51), get("b", 60, 61)],
    "an unknown delete that comes late": [
        put("a", 0, 1), delete(2, outcome=UNKNOWN), get("a", 3, 4),
        get(ABSENT, 60, 61)],
    "two unknown deletes, each of them needed": [
        put("a", 0, 1), delete(2, outcome=UNKNOWN),
        delete(2, outcome=UNKNOWN), get(ABSENT, 3, 4), put("b", 5, 6),
        get("b", 7, 8), get(ABSENT, 9, 10)],
    "a chain of compare-and-sets": [
        cas(ABSENT, "a", 0, 1), cas("a", "b", 2, 3), cas("b", "c", 4, 5),
        get("c", 6, 7)],
    "of two racing compare-and-sets one is refused": [
        put("a", 0, 1), cas("a", "b", 2, 5),
        cas("a", "c", 2, 5, outcome=REFUSED), get("b", 6, 7)],
    "a refused one explains itself by an unseen write": [
        put("a", 0, 1), put("b", 2, 9), cas("a", "c", 3, 4, REFUSED),
        get("b", 10, 11)],
    "a refused one explains itself by an unknown write": [
        put("a", 0, 1), put("b", 2, outcome=UNKNOWN),
        cas("a", "c", 3, 4, REFUSED)],
    "a refused one that found nothing": [
        put("a", 0, 1), delete(2, 3), cas("a", "c", 4, 5, REFUSED, ABSENT)],
    "an unknown compare-and-set on an unknown write": [
        put("a", 0, outcome=UNKNOWN), cas("a", "b", 1, outcome=UNKNOWN),
        get("b", 2, 3)],
    "a create after an unknown delete": [
        put("a", 0, 1), delete(2, outcome=UNKNOWN),
        cas(ABSENT, "b", 3, 4), get("b", 5, 6)],
    "failed ones say nothing": [
        put("a", 0, 1), put("b", 2, 3, FAILED), get("a", 4, 5)],
}

BAD = {
    "a value never written": [put("a", 0, 1), get("b", 2, 3)],
    "a stale read": [put("a", 0, 1), put("b", 2, 3), get("a", 4, 5)],
    "nothing after a write": [put("a", 0, 1), get(ABSENT, 2, 3)],
    "a read of the future": [get("a", 0, 1), put("a", 2, 3)],
    "a read of the future of an unknown write": [
        get("a", 0, 1), put("a", 2, outcome=UNKNOWN)],
    "a value of a failed write": [put("a", 0, 1, FAILED), get("a", 2, 3)],
    "a lost update": [
        put("a", 0, 1), cas("a", "b", 2, 3), cas("a", "c", 4, 5)],
    "two winners of one compare-and-set": [
        put("a", 0, 1), cas("a", "b", 2, 5), cas("a", "c", 2, 5)],
    "two creators": [cas(ABSENT, "a", 0, 5), cas(ABSENT, "b", 0, 5)],
    "a value back after its delete": [
        put("a", 0, 1), delete(2, 3), get(ABSENT, 4, 5), get("a", 6, 7)],
    "a delete undone": [put("a", 0, 1), delete(2, 3), get("a", 4, 5)],
    "new then old": [
        put("a", 0, 1), put("b", 2, 9), get("b", 3, 4), get("a", 5, 6)],
    "readers who disagree on the order": [
        put("a", 0, 9), put("b", 0, 9), get("a", 10, 11), get("b", 12, 13)],
    "an unknown write twice": [
        put("a", 0, 1), put("b", 2, outcome=UNKNOWN), get("b", 3, 4),
        put("c", 5, 6), get("b", 7, 8)],
    "one unknown delete used twice": [
        put("a", 0, 1), delete(2, outcome=UNKNOWN), get(ABSENT, 3, 4),
        put("b", 5, 6), get("b", 7, 8), get(ABSENT, 9, 10)],
    "a refusal without a reason": [
        put("a", 0, 1), cas("a", "b", 2, 3, REFUSED)],
    "a refused create on nothing": [cas(ABSENT, "b", 2, 3, REFUSED)],
    "a refused one whose value is seen": [
        put("a", 0, 1), cas("x", "b", 2, 3, REFUSED), get("b", 4, 5)],
    "nothing found where something stood": [
        put("a", 0, 1), cas("a", "b", 2, 3, REFUSED, ABSENT)],
    "a compare-and-set on a replaced value": [
        put("a", 0, 1), put("b", 2, 3), cas("a", "c", 4, 5)],
    "an acknowledged write lost to an unknown one": [
        put("a", 0, outcome=UNKNOWN), get("a", 1, 2), put("b", 3, 4),
        get("a", 5, 6)],
}


@pytest.mark.parametrize("name", GOOD)
def test_accepts(name):
    assert check_key(GOOD[name]) is None, check_key(GOOD[name])


@pytest.mark.parametrize("name", BAD)
def test_refuses(name):
    violation = check_key(BAD[name])
    assert violation is not None
    assert str(violation).startswith("k: ")
    assert violation.ops, "the reader is shown no operation"


def test_each_key_is_judged_by_itself():
    history = [op.copy(key=key) for key, ops in (
        ("good", GOOD["read your write"]), ("bad", BAD["a stale read"]),
        ("worse", BAD["two creators"])) for op in ops]
    assert [v.key for v in check(history)] == ["bad", "worse"]


def test_gives_up_loudly_and_never_says_good():
    ops = [put(i, 0, 9) for i in range(14)]
    ops += [cas("z", i, 0, 9, REFUSED) for i in range(100, 103)]
    ops += [get(0, 10, 11), get(1, 12, 13)]
    with pytest.raises(Undecided):
        check_key(ops, limit=50)
    assert check_key(ops) is not None


# Random histories.

def simulate(seed, operations, clients, keys, unknown=0.02, mix=None,
             gap=0.2):
    """What @clients see of true registers: each operation takes effect at a
    random moment between its start and its end, an unknown one at any
    moment after its start or never."""
    rng = random.Random(seed)
    ids = itertools.count(1)
    clock = [rng.random() for _ in range(clients)]
    plan = []
    for _ in range(operations):
        client = min(range(clients), key=clock.__getitem__)
        start = clock[client]
        end = start + rng.expovariate(1)
        kind = rng.choices(("get", "put", "delete", "cas"),
                           mix or (45, 30, 8, 17))[0]
        lost = kind != "get" and rng.random() < unknown
        at = rng.uniform(start, end)
        if lost:
            at = start + rng.expovariate(1 / 5)
        op = Op(client, kind, f"k{rng.randrange(keys)}", start=start,
                end=None if lost else end,
                outcome=UNKNOWN if lost else OK)
        clock[client] = end + rng.expovariate(1 / gap)
        plan.append((at, lost and rng.random() < 0.5, op))
    state = {}
    for _, never, op in sorted(plan, key=lambda p: p[0]):
        now = state.get(op.key, ABSENT)
        if op.kind == "get":
            op.value = now
            continue
        if op.kind == "delete":
            if not never:
                state[op.key] = ABSENT
            continue
        op.value = next(ids)
        if op.kind == "cas":
            stale = rng.random() < 0.3
            op.expect = max(1, op.value - 5) if stale else now
            if op.expect != now:
                if op.outcome == OK:
                    op.outcome = REFUSED
                    op.seen = ABSENT if now is ABSENT else ()
                continue
        if not never:
            state[op.key] = op.value
    return [op for _, _, op in plan]


def test_accepts_what_a_register_did():
    for seed in range(150):
        history = simulate(seed, 120, 2 + seed % 12, 1 + seed % 3)
        assert check(history) == [], f"seed {seed}"


def test_accepts_a_hot_key():
    for seed in range(6):
        history = simulate(seed, 600, 20, 1, unknown=0.05)
        assert check(history) == [], f"seed {seed}"


def test_long_histories_are_judged_soon():
    """The size that a run of the cluster gives: half a minute would be too
    long, seconds are usual; the bound here is the number of steps."""
    began = time.monotonic()
    history = simulate(1, 100_000, 20, 50)
    made = time.monotonic()
    assert check(history, limit=200_000) == []
    print(f"\n100,000 operations: simulated in {made - began:.1f} s, "
          f"judged in {time.monotonic() - made:.1f} s")


# The same judged by trying every order, for the smallest histories.

def every_order(ops):
    ops = [op for op in ops if op.outcome != FAILED
           and not (op.kind == "get" and op.outcome == UNKNOWN)]

    def go(left, value):
        if all(op.outcome == UNKNOWN for op in left):
            return True
        first_end = min(op.end for op in left)
        for op in left:
            if op.start > first_end:
                continue
            then = value
            if op.kind == "get":
                allowed = op.value == value
            elif op.kind in ("put", "delete"):
                allowed, then = True, op.value
            elif op.outcome == REFUSED:
                allowed = value != op.expect and op.seen in ((), value)
            else:
                allowed, then = op.expect == value, op.value
            if allowed and go([o for o in left if o is not op], then):
                return True
        return False

    return go(ops, ABSENT)


def broken(history, rng):
    """@history with one answer changed, or None when this try cannot."""
    out = [op.copy() for op in history]
    op = rng.choice(out)
    written = [o.value for o in out if o.key == op.key
               and o.kind in ("put", "cas") and o.outcome == OK]
    if op.kind == "get":
        others = [v for v in written + [ABSENT] if v != op.value]
        if not others:
            return None
        op.value = rng.choice(others)
    elif op.kind == "cas" and op.outcome == REFUSED:
        op.outcome, op.seen = OK, ()
    elif op.kind == "cas" and op.outcome == OK:
        op.outcome = REFUSED
    elif op.kind == "put" and op.outcome == OK and any(
            o.kind == "get" and o.value == op.value for o in out):
        op.outcome = FAILED
    else:
        return None
    return out


def test_agrees_with_trying_every_order():
    rng = random.Random(5)
    verdicts = {True: 0, False: 0}
    for seed in range(3000):
        history = simulate(seed, 7, 4, 1, unknown=0.25, gap=0.05)
        if seed % 4:
            history = broken(history, rng) or history
        want = every_order(history)
        assert (check(history) == []) == want, "\n".join(
            map(repr, history))
        verdicts[want] += 1
    assert min(verdicts.values()) > 500, verdicts


def test_most_histories_broken_in_one_place_are_refused():
    """Not all: a changed answer is at times as good as the true one."""
    rng = random.Random(7)
    tried = refused = 0
    for seed in range(300):
        history = simulate(seed, 80, 4, 1, unknown=0.02)
        wrong = broken(history, rng)
        if wrong is None:
            continue
        tried += 1
        refused += check(wrong) != []
    assert tried > 200
    assert refused > 0.8 * tried, f"{refused} of {tried}"


def test_long_broken_histories_are_refused_soon():
    rng = random.Random(9)
    refused = 0
    for seed in range(8):
        history = simulate(seed, 4000, 16, 2)
        wrong = None
        while wrong is None:
            wrong = broken(history, rng)
        changed = next(b for a, b in zip(history, wrong)
                       if (a.value, a.outcome) != (b.value, b.outcome))
        found = check(wrong)
        assert all(v.key == changed.key for v in found)
        refused += len(found)
    assert refused >= 4


def test_a_window_of_a_good_history_is_good():
    rng = random.Random(13)
    for seed in range(300):
        history = simulate(seed, 60, 5, 1, unknown=0.05)
        since, until = sorted(rng.uniform(-1, 20) for _ in range(2))
        part = window(history, since, until)
        assert check_key(part) is None, f"seed {seed}"


def test_shrink_keeps_what_matters():
    rng = random.Random(3)
    sizes = []
    for seed in range(60):
        history = simulate(seed, 300, 4, 1)
        wrong = broken(history, rng)
        if wrong is None or not check(wrong):
            continue
        small = shrink(wrong)
        sizes.append(len(small))
        if len(small) > 2:
            assert check_key(small) is not None
    assert len(sizes) > 20
    assert sorted(sizes)[len(sizes) // 2] < 12, sizes


def test_a_history_that_is_too_hard_to_shrink_stays_whole():
    wrong = [put("a", 0, 1), put("b", 2, 3), get("a", 4, 5)]
    assert shrink(wrong, limit=1) == wrong


def test_what_is_shrunk_is_truly_wrong():
    """Small enough to try every order; the shrunk one too."""
    rng = random.Random(17)
    done = 0
    for seed in range(1500):
        wrong = broken(simulate(seed, 7, 3, 1, unknown=0.15), rng)
        if wrong is None or check_key(wrong) is None:
            continue
        assert not every_order(wrong)
        small = shrink(wrong)
        assert not every_order(small), small
        done += 1
    assert done > 500
