"""Calls every S3 operation that botocore knows, and prints a line of JSON for each.

usage: every_operation.py ENDPOINT REGION ACCESS_KEY SECRET_KEY

It is a program of its own, so that it can use a newer botocore than the tests do. Each call has
a new bucket with an object and an upload, and only its required arguments.
"""
import json
import sys

import botocore.config
import botocore.session


class Answered(Exception):
    """Ends a call before botocore parses what may be another operation's answer."""


def sample(shape):
    if shape.type_name == "structure":
        return {name: sample(shape.members[name]) for name in shape.required_members}
    if shape.type_name == "string":
        return (shape.enum or ["sample"])[0]
    return {"list": [], "integer": 1, "long": 1, "boolean": True, "blob": b"x"}[shape.type_name]


def stop(response_dict, **_):
    raise Answered(response_dict["status_code"], response_dict["headers"]["x-amz-request-id"])


def main(endpoint, region, access, secret):
    session = botocore.session.get_session()
    config = botocore.config.Config(inject_host_prefix=False, parameter_validation=False,
                                    s3={"addressing_style": "path"})
    plain, probing = (session.create_client(
        "s3", region, endpoint_url=endpoint, aws_access_key_id=access,
        aws_secret_access_key=secret, config=config) for _ in range(2))
    probing.meta.events.register_first("before-parse.s3", stop)
    for number, (method, name) in enumerate(probing.meta.method_to_api_mapping.items()):
        real = {"Bucket": f"bucket-{number}", "Key": "k"}
        plain.create_bucket(Bucket=real["Bucket"])
        plain.put_object(**real)
        real.update(UploadId=plain.create_multipart_upload(**real)["UploadId"],
                    CopySource=real["Bucket"] + "/k")
        required = sample(probing.meta.service_model.operation_model(name).input_shape)
        try:
            getattr(probing, method)(**{key: real.get(key, value) for key, value in required.items()})
        except Answered as answer:
            print(json.dumps([name, *answer.args]))
        else:
            sys.exit(f"{name}: the answer was not seen")


if __name__ == "__main__":
    main(*sys.argv[1:])
