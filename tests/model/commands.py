"""The commands of `godwit` that no step draws. test_model.py fails for one that is not listed here."""

# They change nothing in a store. Nor does any subcommand in READING_VERBS.
READING_VERBS = {"ls", "show", "verify"}
READING = {
    "access can", "access who", "audit export", "cat", "clock", "completion bash", "completion fish",
    "completion zsh", "diagnose", "du", "edge fetches", "edge groups", "edge keygen", "edge rollouts", "edge sign",
    "event refused", "explain", "find", "identity add", "move status", "open", "policy check", "policy diff", "policy dry-run",
    "policy explain", "policy template encrypted", "policy template expiring", "policy template personal",
    "policy template records", "provider test", "proxy", "readings", "receipt get", "receipt key", "seal", "share",
    "simulate", "stat", "status", "support", "trace", "usage", "help", "man", "version",
}

# They change something, and are not drawn for these reasons.
EXCUSED = {
    "Every history runs it.": {"server"},
    "It sends only the requests that steps send, into a bucket of its own.": {
        "bench put", "bench get", "bench list", "bench delete", "bench mixed", "bench warp"},
    "It may lose acknowledged writes by design. tests/cluster/test_recovery.py has it.": {"catalogue recover"},
    "It needs all clocks to have been ahead. tests/e2e/server/test_clock.py has it.": {"clock set-back"},
    "It only takes the steps of a move, which are drawn. tests/e2e/remotes/test_move_all.py has it.": {"move all"},
    "It is meant for the accounts of old releases.": {"account kind"},
    "No history has an identity provider.": {
        "provider add", "provider set", "provider map", "provider unmap", "provider sign-out", "provider rm"},
    "No history has a remote with HTTPS.": {"remote trust"},
    "No history has a target that refuses events.": {"event retry", "event drop"},
    "No history reflashes a device. tests/e2e/fleet/test_names.py has it.": {"edge approve"},
    "No history has signed programs.": {"edge update"},
}
