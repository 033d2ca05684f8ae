"""Programs that go on with their work while root's keys are replaced."""
import itertools
import json
import threading
import urllib.error
import urllib.request

import boto3
import botocore.config
import botocore.exceptions

from rig.setups import REGION

NEW = ("GWNEWROOTKEYOFTHETEST", "a-new-secret-key-of-the-test")
LATER = ("GWLATERROOTKEYOFTEST", "a-later-secret-key-of-the-test")
BUCKET = "work"


def client(kind, endpoint, access, secret, token=None):
    return boto3.session.Session().client(
        kind, endpoint_url=endpoint, aws_access_key_id=access,
        aws_secret_access_key=secret, aws_session_token=token,
        region_name=REGION, config=botocore.config.Config(
            signature_version="s3v4" if kind == "s3" else None,
            retries={"total_max_attempts": 1}, connect_timeout=2,
            read_timeout=10))


def account(endpoint, keys):
    """What root is called: its account and ARN, and the owner of its bucket."""
    who = client("sts", endpoint, *keys).get_caller_identity()
    owner = client("s3", endpoint, *keys).get_bucket_acl(Bucket=BUCKET)["Owner"]
    return who["Account"], who["Arn"], owner


def credentials_file(*pairs):
    """Text of DATA/credentials: the newest pair first."""
    return "\n".join(
        f"[{section}]\naws_access_key_id = {access}\n"
        f"aws_secret_access_key = {secret}\n"
        for section, (access, secret) in zip(("default", "previous"), pairs))


def variables(new, old=None):
    """The same, as a server's environment."""
    return {f"GODWIT_{which}{name}": value
            for which, pair in (("", new), ("PREVIOUS_", old)) if pair
            for name, value in zip(("ACCESS_KEY_ID", "SECRET_ACCESS_KEY"),
                                   pair)}


class Programs(threading.Thread):
    """Each asks one server after the other with credentials that root's key
    gave or made. One that does not answer, or is starting, is passed by, as a
    load balancer does; a refusal is noted."""

    def __init__(self, endpoints, root):
        super().__init__(daemon=True)
        self.endpoints = endpoints
        self.refused, self.asked = [], 0
        self.going = True
        s3 = client("s3", endpoints[0], *root)
        s3.create_bucket(Bucket=BUCKET)
        s3.put_object(Bucket=BUCKET, Key="k", Body=b"body")
        self.who = {"root": root, "user": self.make_user(root),
                    "session": self.make_session(root)}
        self.presigned = [
            client("s3", e, *root).generate_presigned_url(
                "get_object", Params={"Bucket": BUCKET, "Key": "k"})
            for e in endpoints]
        self.start()

    def make_user(self, root):
        """Let in by the bucket, which names the user by root's account."""
        iam = client("iam", self.endpoints[0], *root)
        user = iam.create_user(UserName="ann")["User"]
        key = iam.create_access_key(UserName="ann")["AccessKey"]
        client("s3", self.endpoints[0], *root).put_bucket_policy(
            Bucket=BUCKET, Policy=json.dumps({
                "Version": "2012-10-17", "Statement": [{
                    "Effect": "Allow", "Principal": {"AWS": user["Arn"]},
                    "Action": "s3:GetObject",
                    "Resource": f"arn:aws:s3:::{BUCKET}/*"}]}))
        return key["AccessKeyId"], key["SecretAccessKey"]

    def make_session(self, root):
        made = client("sts", self.endpoints[0], *root).get_session_token()
        made = made["Credentials"]
        return (made["AccessKeyId"], made["SecretAccessKey"],
                made["SessionToken"])

    def ask(self, name, clients, number):
        try:
            if name == "presigned":
                with urllib.request.urlopen(self.presigned[number],
                                            timeout=10) as reply:
                    body = reply.read()
            else:
                got = clients[name][number].get_object(Bucket=BUCKET, Key="k")
                body = got["Body"].read()
            assert body == b"body"
            self.asked += 1
        except urllib.error.HTTPError as error:
            if error.code < 500:
                self.refused.append((name, error.code, error.read()))
        except botocore.exceptions.ClientError as error:
            if error.response["ResponseMetadata"]["HTTPStatusCode"] < 500:
                self.refused.append((name, str(error)))
        except (OSError, botocore.exceptions.BotoCoreError):
            pass  # the next one

    def run(self):
        clients = {name: [client("s3", e, *keys) for e in self.endpoints]
                   for name, keys in self.who.items()}
        for number in itertools.cycle(range(len(self.endpoints))):
            for name in (*self.who, "presigned"):
                if not self.going:
                    return
                self.ask(name, clients, number)

    def go_on(self):
        """Each has asked some more, and nothing was refused yet."""
        until = self.asked + 8 * len(self.endpoints)
        while self.asked < until and not self.refused:
            assert self.is_alive()
            self.join(0.01)
        assert not self.refused, self.refused[:3]

    def end(self):
        self.go_on()
        self.going = False
        self.join()
