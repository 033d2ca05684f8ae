"""Replays the slow histories of servers, their drives and their restores."""
from model import replay


class TestHistories(replay.Replays):
    histories = replay.slow_histories("servers")
