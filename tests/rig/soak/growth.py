"""Decides whether a measured quantity grows by itself. Pure functions.

Most quantities rise and fall: a log fills and is cut, garbage gathers and is collected. What
is never given back lifts their lowest points. So a run is cut into quarters, and each is
judged by its lowest value, its floor. The first quarter is left to caches and pools. A
quantity grows if its floor rises from the second quarter to the third, and again to the
fourth. A quarter must therefore be longer than the slowest cycle.
"""
from collections.abc import Iterable
from typing import NamedTuple

QUARTERS = 4


class Reading(NamedTuple):
    name: str
    value: int
    grain: int = 0  # by so much a floor may differ by chance
    explained: int = 0  # the part of the value that has a known cause, such as receipts


class Sample(NamedTuple):
    seconds: float  # since the load began
    readings: list[Reading]


class Course(NamedTuple):
    floors: list[int]  # of what is not explained, in each quarter but the first
    grain: int

    @property
    def grows(self) -> bool:
        return all(b - a > self.grain for a, b in zip(self.floors, self.floors[1:]))


def courses(samples: Iterable[Sample], seconds: float) -> dict[str, Course]:
    """Returns the course of each quantity in a run of @seconds. One that is missing in a
    whole quarter, such as a folder that is made later, has the floor 0 there."""
    quarters: list[dict[str, int]] = [{} for _ in range(QUARTERS)]
    grains: dict[str, int] = {}
    for sample in samples:
        floors = quarters[min(int(sample.seconds / seconds * QUARTERS), QUARTERS - 1)]
        for reading in sample.readings:
            rest = reading.value - reading.explained
            floors[reading.name] = min(rest, floors.get(reading.name, rest))
            grains[reading.name] = reading.grain
    if not all(quarters[1:]):
        raise ValueError("a quarter of the run has no samples")
    return {name: Course([floors.get(name, 0) for floors in quarters[1:]], grain)
            for name, grain in sorted(grains.items())}
