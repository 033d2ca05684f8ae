"""The model test: random histories of the whole product, checked against what users expect.

    search.py      the program: draws, replays, shrinks and reports histories
    scenes.py      which subjects and which setting a seed gets
    history.py     runs one history
    rules.py       the six rules, and how subjects declare their steps and checks
    ledger.py      what was acknowledged
    promise.py     which failures the store has promised to serve through
    world.py       the state of one history
    machines.py    processes and clients, with a transcript of what they were told
    lines.py       relays that can be cut
    peers.py       MinIO, Garage, SeaweedFS and rclone
    clients.py     how real programs write and read
    costs.py       what a job may ask of a remote
    subjects/      the steps and checks
    commands.py    the commands that no step draws, and why
    expected.py    the faults that are known, and not yet mended
    replay.py      how the tests replay histories, and which test program takes which
    histories/     what CI replays, except those in slow/
"""
