"""Replays the slow histories that have a second store."""
from model import replay


class TestHistories(replay.Replays):
    histories = replay.slow_histories("stores")
