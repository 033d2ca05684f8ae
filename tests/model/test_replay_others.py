"""Replays the slow histories that no other test program takes."""
from model import replay


class TestHistories(replay.Replays):
    histories = replay.slow_histories("others")
