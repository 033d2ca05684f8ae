"""Every call of IAM and STS, with the resources and keys that ACCESS.md gives it.

The store has one entity of each kind, in the path /apps/ and with the tag team=red. No
call changes what a later one is judged by, whether it is allowed or not."""
import re
from fnmatch import fnmatchcase

from botocore import xform_name

from botocore.exceptions import ClientError

from rig.access import access_model
from rig.access.issuer import Issuer
from rig.access.key_table import ROOT
from rig.access.people import document, made, root_of, statement
from rig.access.signin import PATIENT
from rig.access.users import code

NAMES = re.findall(r'\{"(\w+)", (?:ON_|CHANGE)', (ROOT / "gateway/access/iam/iam_api.c").read_text())
OF_STS = ["sts:AssumeRole", "sts:AssumeRoleWithWebIdentity", "sts:TagSession"]
ACTIONS = ["iam:" + name for name in NAMES] + OF_STS
UNNAMED = re.compile(r"List(Users|Roles|Groups|Policies|OpenIDConnectProviders|Virtual.*)"
                     r"|GetAccountSummary")
NOTHING = document(statement("Allow", "s3:GetObject", "arn:aws:s3:::none/*"))
READER = "arn:aws:iam::aws:policy/IAMReadOnlyAccess"
# The value that each key has wherever it occurs.
VALUES = {"aws:ResourceTag/team": "red", "iam:ResourceTag/team": "red",
          "aws:RequestTag/asked": "yes", "aws:TagKeys": "asked", "iam:PolicyARN": READER,
          "sts:RoleSessionName": "night", "sts:ExternalId": "secret"}


def tags(**pairs):
    return [{"Key": key, "Value": value} for key, value in pairs.items()]


def kind_of(name: str) -> str:
    """AddUserToGroup is about a group, and PutUserPolicy about a user."""
    found = re.findall("Provider|User|Role|Group", name)
    return found[-1] if found else "Policy" if "Polic" in name else "User"


class Stage:
    def __init__(self, store):
        self.root, self.issuer = root_of(store), Issuer(algorithm="ES256")
        self.caller = made(store, "user", "add", "caller", "--account", "root")
        self.account = self.root.identity()["Account"]
        self.arns = {kind: f"arn:aws:iam::{self.account}:{kind.lower()}/apps/it"
                     for kind in ("User", "Role", "Group", "Policy")}
        self.arns["Provider"] = f"arn:aws:iam::{self.account}:oidc-provider/other.invalid"
        self.key = None
        self.trusted = {"AWS": self.account, "Federated":
                        f"arn:aws:iam::{self.account}:oidc-provider/{self.issuer.address}"}
        store.cli("provider", "add", "corp", "--oidc", self.issuer.url, "--client-id", "godwit",
                  *PATIENT)
        iam = self.root.iam
        for name in "User", "Role", "Group", "Policy", "OpenIDConnectProvider":
            self.send(iam, "Create" + name)
        for kind in "User", "Role", "Group":  # so that none of them can be deleted
            getattr(iam, f"attach_{kind.lower()}_policy")(
                **{kind + "Name": "it"}, PolicyArn=self.arns["Policy"])
        self.key = iam.create_access_key(UserName="it")["AccessKey"]["AccessKeyId"]

    def send(self, iam, name):
        creates, trust = name.startswith("Create"), document(
            statement("Allow", "sts:*", None, Principal=self.trusted))
        values = {
            "UserName": "it", "RoleName": "it", "GroupName": "it", "Path": "/apps/",
            "PolicyName": "it", "Url": "https://other.invalid", "ClientID": "app",
            "PolicyDocument": trust if "AssumeRole" in name else NOTHING,
            "AssumeRolePolicyDocument": trust, "Description": "a", "VersionId": "v1",
            "OpenIDConnectProviderArn": self.arns["Provider"], "ThumbprintList": ["a" * 40],
            "PolicyArn": READER if "tach" in name else self.arns["Policy"], "Status": "Active",
            "AccessKeyId": self.key if "LastUsed" in name else "A" * 20, "TagKeys": ["asked"],
            "Tags": tags(asked="yes", **{"team": "red"} if creates else {})}
        members = iam.meta.service_model.operation_model(name).input_shape
        return getattr(iam, xform_name(name))(
            **{k: v for k, v in values.items() if members and k in members.members})

    def give(self, action, statements):
        """A Deny that the store refuses is left out, so the caller checks that it could not have matched."""
        try:
            self.put(action, statements)
        except ClientError as refusal:
            assert "never occurs with" in str(refusal)
            self.put(action, [s for s in statements if s["Effect"] != "Deny"])

    def put(self, action, statements):
        """A token is judged by the trust policy alone."""
        if action in OF_STS:
            self.root.iam.update_assume_role_policy(RoleName="it", PolicyDocument=document(*(
                {**{k: v for k, v in s.items() if k != "Resource"}, "Principal": self.trusted}
                for s in statements)))
            statements = [statement("Allow", "sts:*")]
        self.root.iam.put_user_policy(UserName="caller", PolicyName="p",
                                      PolicyDocument=document(*statements))

    def allows(self, action) -> bool:
        asked = {"RoleArn": self.arns["Role"], "RoleSessionName": "night"}
        if action == "sts:AssumeRole":
            answer = code(self.caller.sts.assume_role, **asked, ExternalId="secret")
        elif action in OF_STS:
            answer = code(self.caller.sts.assume_role_with_web_identity, **asked,
                          WebIdentityToken=self.issuer.token(**{
                              "https://aws.amazon.com/tags": {"principal_tags": {"asked": "yes"}}}))
        else:
            answer = code(self.send, self.caller.iam, action[4:])
        if action == "iam:DeleteOpenIDConnectProvider" and answer == "OK":
            self.send(self.root.iam, "CreateOpenIDConnectProvider")
        assert answer in ("OK", "AccessDenied", "NoSuchEntity", "DeleteConflict",
                          "EntityAlreadyExists", "LimitExceeded"), (action, answer)
        return answer != "AccessDenied"

    # ---- The model ----

    def context(self, action) -> dict[str, list[str]]:
        name = action[4:]
        kind = None if UNNAMED.fullmatch(name) else "Role" if action in OF_STS else kind_of(name)
        creates = re.fullmatch("Create(User|Role|Policy|OpenIDConnectProvider)", name)
        sets = creates or name.startswith("Tag") or "WebIdentity" in name
        has = {"aws:ResourceTag/team": kind not in (None, "Group"),
               "iam:ResourceTag/team": kind in ("User", "Role"),
               "aws:RequestTag/asked": sets, "aws:TagKeys": sets or name.startswith("Untag"),
               "iam:PolicyARN": re.match("Attach|Detach", name),
               "sts:RoleSessionName": action in OF_STS, "sts:ExternalId": name == "AssumeRole"}
        found = {key: [VALUES[key]] for key in VALUES if has[key]}
        if creates:
            found["aws:TagKeys"].append("team")
        return {**found, "aws:ResourceAccount": [self.account]}

    def needs(self, action) -> list[str]:
        if action.startswith("iam:Create") and "aws:TagKeys" in self.context(action):
            return [action, action.replace("Create", "Tag")]
        return OF_STS[1:] if action in OF_STS[1:] else [action]

    def expects(self, action, statements) -> bool:
        name, context = action[4:], self.context(action)
        resource = "" if UNNAMED.fullmatch(name) else self.arns[kind_of(name)]

        def holds(operator, key, wanted):
            each, _, test = operator.rpartition(":")
            values = context.get(key, [] if each else [None])
            return (all if each == "ForAllValues" else any)(
                access_model.holds(test, wanted, value) for value in values)

        def effects(action):
            return {s["Effect"] for s in statements if fnmatchcase(action, s["Action"])
                    and (action in OF_STS or fnmatchcase(resource, s["Resource"]))
                    and all(holds(*c) for c in access_model.conditions(s))}

        return all(effects(action) == {"Allow"} for action in self.needs(action))

    def draw(self, rng, action):
        kind = self.arns[kind_of(action[4:])].split("/")[0]

        def one(effect):
            key = rng.choice([*VALUES, *self.context(action)])
            operator = rng.choice(["StringEquals", "StringNotEquals", "StringLikeIfExists", "Null"])
            if key == "aws:TagKeys" and operator != "Null":
                operator = rng.choice(["ForAnyValue:", "ForAllValues:"]) + operator
            wanted = ["true", "false"] if operator == "Null" else [VALUES.get(key, self.account), "x"]
            return statement(effect, rng.choice([action, action[:4] + "*", action[:4] + "Tag*"]),
                             rng.choice(["*", "*", kind + "/apps/*", kind + "/ops/*"]),
                             Condition={operator: {key: rng.choice(wanted)}})

        return rng.choice([[statement("Allow", "*"), one("Deny")], [one("Allow"), one("Allow")]])
