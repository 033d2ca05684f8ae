#!/usr/bin/env python3
"""Compares a server's decisions with those of Cloud Copilot's simulator of AWS IAM.

Each round gives a user random policies, sends one request to S3 or IAM, and asks the
simulator the same. GODWIT names the program."""
import argparse
import json
import os
import random
import subprocess
import sys
from urllib.parse import urlencode

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))

from rig.access.iam_conditions import ACTIONS, OF_STS, UNNAMED, Stage, kind_of, tags  # noqa: E402
from rig.access.people import arn, document, statement  # noqa: E402
from rig.access.users import code  # noqa: E402
from rig.server import Server  # noqa: E402

ASKER = """
const { runSimulation } = require("@cloud-copilot/iam-simulate");
(async () => {
  for await (const line of require("readline").createInterface({ input: process.stdin })) {
    const answer = await runSimulation(JSON.parse(line), {});
    console.log(answer.overallResult ?? JSON.stringify(answer.errors));
  }
})();
"""
WORDS = ["red", "Red", "rød", "RØD", "blue"]
# No request here has the last of these variables, and no operator is compared on it where
# it is negated: the simulator then finds no match, and AWS's "Policy variables with no value"
# says that there is one.
PATTERNS = [*WORDS, "r?d", "r*", "${aws:PrincipalTag/team}", "${aws:PrincipalTag/none, 'blue'}",
            "${aws:PrincipalTag/none}"]


def of_s3(rng, stage):
    """Returns the statements, whether the server allowed it, and the actions with the rest."""
    def one(effect):
        key = rng.choice(["s3:RequestObjectTag/a", "s3:RequestObjectTagKeys", "aws:PrincipalTag/team"])
        test = rng.choice(["Equals", "Like", "EqualsIgnoreCase"])
        negated, element = rng.choice(["", "Not"]), rng.choice(["Resource", "Resource", "NotResource"])
        each = rng.choice(["ForAnyValue:", "ForAllValues:"]) if key.endswith("Keys") else ""
        values = ["a", "b", "c"] if each else PATTERNS[:-1] if negated else PATTERNS
        return {"Effect": effect, "Action": "s3:Put*",
                element: arn("data/" + rng.choice(["*", rng.choice(
                    PATTERNS if element == "Resource" else PATTERNS[:-1])])),
                "Condition": {f"{each}String{negated}{test}{rng.choice(['', 'IfExists'])}": {
                    key: rng.sample(values, 2)}}}

    rules = rng.choice([[statement("Allow", "*"), one("Deny")], [one("Allow"), one("Allow")]])
    key, given = rng.choice(WORDS), {k: rng.choice(WORDS) for k in rng.sample("ab", rng.randrange(3))}
    context = {"aws:PrincipalTag/team": "red",
               **{f"s3:RequestObjectTag/{k}": v for k, v in given.items()},
               **({"s3:RequestObjectTagKeys": list(given)} if given else {})}
    stage.give("s3:", rules)
    answer = code(stage.caller.s3.put_object, Bucket="data", Key=key,
                  **{"Tagging": urlencode(given)} if given else {})
    assert answer in ("OK", "AccessDenied"), answer
    return rules, answer == "OK", ["s3:PutObject"], arn("data/" + key), context


def of_iam(rng, stage):
    action = rng.choice([a for a in ACTIONS if a not in OF_STS and not UNNAMED.fullmatch(a[4:])])
    rules, context = stage.draw(rng, action), stage.context(action)
    stage.give(action, rules)
    return (rules, stage.allows(action), stage.needs(action), stage.arns[kind_of(action[4:])],
            {k: v if k == "aws:TagKeys" else v[0] for k, v in context.items()})


def compare(stage, simulator, rng, rounds) -> int:
    def ask(rules, action, resource, context):
        print(json.dumps({
            "request": {"principal": f"arn:aws:iam::{stage.account}:user/caller", "action": action,
                        "resource": {"resource": resource, "accountId": stage.account},
                        "contextVariables": context},
            "identityPolicies": [{"name": "p", "policy": json.loads(document(*rules))}],
            "serviceControlPolicies": [], "resourceControlPolicies": []}),
            file=simulator.stdin, flush=True)
        answer = simulator.stdout.readline().strip()
        assert answer in ("Allowed", "ImplicitlyDenied", "ExplicitlyDenied"), answer
        return answer == "Allowed"

    stage.root.make_bucket("data")
    stage.root.iam.tag_user(UserName="caller", Tags=tags(team="red"))
    allowed = differences = 0
    for _ in range(rounds):
        rules, ours, actions, resource, context = rng.choice([of_s3, of_iam])(rng, stage)
        allowed += ours
        if ours != all(ask(rules, action, resource, context) for action in actions):
            differences += 1
            print(f"{'allowed' if ours else 'refused'} only here: {actions} on {resource}\n"
                  f"  {context}\n  {rules}", flush=True)
    print(f"{rounds} requests, {allowed} allowed, {differences} differences")
    return 1 if differences else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--prefix", required=True, help="where npm has installed the simulator")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=2000)
    o = parser.parse_args()
    store = Server()
    try:
        with subprocess.Popen(["node", "-e", ASKER], cwd=o.prefix, text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as simulator:
            return compare(Stage(store), simulator, random.Random(o.seed), o.rounds)
    finally:
        store.close()


if __name__ == "__main__":
    sys.exit(main())
