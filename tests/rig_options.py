#!/usr/bin/env python3
"""Refuse options with which shared rigs would hide the defaults. usage: rig_options.py [ROOT]

Most users run the defaults, and an option in a rig changes hundreds of tests at once. So the rigs give
servers and agents only the options of ALLOWED, and a test of another option passes it itself. A random
test may draw any option, if it also draws the default. Such a statement has the comment `# drawn`.

The check reads string literals, so it does not see the lines of a settings file or an assembled name.
"""
import ast
import pathlib
import re
import sys

SHARED = ("tests/rig/**/*.py", "tests/model/**/*.py", "tests/journey/**/*.py", "tests/**/conftest.py")
ALLOWED = {
    "addresses": "listen cluster advertise join peer zone name domain website-domain gateway s3-endpoint "
                 "bucket prefix mqtt mqtt-topic",
    "what it takes to connect to them": "tls tls-name tls-cert tls-key token code recipient access-key-file "
                                        "update-key",
    "where data and keys are": "data drive drives watch tail receive master-key master-key-command",
    "shorter waits": "gc-interval gc-delay orphan-age lifecycle-interval log-interval repair-after "
                     "master-key-check header-timeout body-timeout report idle-report lines-wait",
    "sizes for small disks": "segment-bytes reserve max-bytes",
}
# In these functions and constants, the option is the very thing that a test asks for by their name.
ON_REQUEST = {
    "tests/model/subjects/drives.py:accept_drive_at_new_path": "accept-new-drives",
    "tests/model/subjects/stalls.py:stall_log_reader": "log-level",
    "tests/rig/edge/edge_agent.py:answer_about_files": "watch-leave",
    "tests/rig/edge/edge_at_store.py:offline": "hours",
    "tests/rig/remotes/site_copies.py:restored": "accept-new-drives",
    "tests/rig/server.py:LISTS": "trusted-proxy",
    "tests/rig/server.py:partitions_of_this_run": "partitions",
    "tests/rig/setups/stores.py:SetUp": "admin-listen trusted-proxy",
    "tests/rig/setups/stores.py:Proxy": "admin-listen trusted-proxy region",
    "tests/rig/setups/stores.py:Three": "ec region",
    "tests/rig/setups/stores.py:Cluster": "trusted-proxy",
    "tests/rig/storage/mirrored.py:NO_MIRROR": "catalogue-mirror",
}
# These start the releases' archived stores, which need the options that they were made with.
ARCHIVES = ("tests/rig/releases/released.py", "tests/rig/releases/states.py", "tests/rig/releases/stored.py")
OPTION = re.compile(r"(?<![\w-])--([a-z][a-z0-9-]*)")
REPOSITORY = pathlib.Path(__file__).resolve().parent.parent


def reference(page):
    return (REPOSITORY / "docs/reference" / page).read_text()


def refused_options():
    known = re.findall(r"^- `--([a-z0-9-]+)", reference("CONFIG.md") + reference("AGENT.md"), re.M)
    return set(known) - set(" ".join(ALLOWED.values()).split())


def client_options():
    """Returns the options of each client command. Some share a name with the server's, such as --ec."""
    sections = (text.partition("\n") for page in REPOSITORY.glob("docs/reference/COMMANDS*.md")
                for text in page.read_text().split("\n## ")[1:])
    return {command: set(OPTION.findall(" ".join(re.findall(r"^- (`--.*?): ", text, re.M))))
            for command, _, text in sections}


def literals(node):
    """Yields the strings of one statement, except those of its body and those that `in` searches for."""
    for child in ast.iter_child_nodes(node):
        if isinstance(child, ast.stmt):
            continue
        if isinstance(child, ast.Constant) and isinstance(child.value, str):
            if not isinstance(node, (ast.Expr, ast.Compare)):
                yield child
        elif not (isinstance(node, ast.Compare) and isinstance(child, ast.Tuple)):
            yield from literals(child)


def assigned_keys(statement):
    """The model keeps a server's options in a dictionary, without their dashes."""
    if not isinstance(statement, (ast.Assign, ast.AugAssign, ast.Expr)):
        return []
    nodes = list(ast.walk(statement))
    if not any("options" in (getattr(node, "attr", ""), getattr(node, "id", "").lower()) for node in nodes):
        return []
    keys = [key for node in nodes if isinstance(node, ast.Dict) for key in node.keys]
    return keys + [node.slice for node in nodes if isinstance(node, ast.Subscript) and isinstance(node.ctx, ast.Store)]


def defined_name(statement):
    if isinstance(statement, ast.Assign):
        return ast.unparse(statement.targets[0])
    return getattr(statement, "name", "")


def passed_options(source, clients):
    """Yields the line, the top-level definition and the name of each option that is not drawn or a client's."""
    lines = source.split("\n")
    for definition in ast.parse(source).body:
        for statement in ast.walk(definition):
            strings = list(literals(statement)) if isinstance(statement, ast.stmt) else []
            if not strings:
                continue
            last = max(s.end_lineno for s in strings) if hasattr(statement, "body") else statement.end_lineno
            if any(re.search(r"# drawn\b", line) for line in lines[statement.lineno - 1:last]):
                continue
            commands = {s.value.removeprefix("godwit ").partition(" ")[0] for s in strings}
            keys = assigned_keys(statement)
            for string in strings:
                for option in [string.value] if string in keys else OPTION.findall(string.value):
                    if not any(option in clients.get(command, ()) for command in commands):
                        yield string.lineno, defined_name(definition), option


def findings(root):
    refused, clients = refused_options(), client_options()
    for path in sorted({path for pattern in SHARED for path in root.glob(pattern)}):
        name = str(path.relative_to(root))
        if name in ARCHIVES or path.name.startswith("test_"):
            continue
        for line, definition, option in passed_options(path.read_text(), clients):
            if option in refused and option not in ON_REQUEST.get(f"{name}:{definition}", "").split():
                yield f"{name}:{line}: a shared rig may not pass --{option}; let the test that needs it pass it"


if __name__ == "__main__":
    sys.exit("\n".join(findings(pathlib.Path(sys.argv[1]) if sys.argv[1:] else REPOSITORY)) or 0)
