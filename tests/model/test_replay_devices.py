"""Replays the slow histories of devices."""
from model import replay


class TestHistories(replay.Replays):
    histories = replay.slow_histories("devices")
